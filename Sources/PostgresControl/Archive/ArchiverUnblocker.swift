import ClusterModel
import DataCore
import Host

/// D46: skips files of earlier timelines that `archive_command` refuses because another server has archived them. PostgreSQL would
/// retry the first one forever, and archive nothing behind it.
struct ArchiverUnblocker: Sendable {
    let server: LocalServer
    let archiver: WALArchiver
    let progress: ArchiveProgress

    /// - Parameter ready: The files that wait for the primary's archiver, oldest first.
    func unblock(ready: [String]) async throws(BastionError) {
        let inherited: [String] = ready.filter { ArchiveBacklog.isInherited(name: $0, byTimeline: progress.timeline) }
        let question: String =
            "SELECT last_failed_wal FROM pg_stat_archiver WHERE last_failed_time > coalesce(last_archived_time, '-infinity')"
        guard !inherited.isEmpty, let failed = try await query(question, "read the state of the archiver"), inherited.contains(failed)
        else { return }
        let policy: ArchivePolicy = try await archiver.policy()
        let shell: ArchiveShell = try await archiver.archiveShell(policy: policy)
        var archived: [String] = []
        for name in inherited.drop(while: { $0 != failed }) {
            let lookup: ArchiveLookupResult = try await shell.look(
                for: name, like: server.input.walDirectory + "/" + name, copyName: "refused-file")
            guard lookup.countsAsArchived(refusedFile: name), name == failed || lookup == .same else { break }
            archived.append(name)
        }
        if archived.isEmpty, shell.restoreCommand == nil, case .command(let command) = policy.route {
            archived = try await duplicates(among: inherited, ready: ready, shell: shell, command: command)
        }
        guard !archived.isEmpty else { return }
        for name in archived { try await archiver.markDone(name) }
        try await query("SELECT pg_reload_conf()", "wake the archiver")
    }

    /// Without `restore_command`, only `archive_command` can tell. A refused segment is in the archive if the command accepts new
    /// segments just before and after it, and refuses one of those the second time.
    private func duplicates(
        among inherited: [String], ready: [String], shell: ArchiveShell, command: String
    ) async throws(BastionError) -> [String] {
        let own: [String] = ready.filter { progress.segment(named: $0).map { $0 >= progress.forkSegment } ?? false }
        guard own.count >= 2 else {
            for _ in own.count..<2 {
                try await query("SELECT pg_logical_emit_message(false, 'pgbastion', ''); SELECT pg_switch_wal()", "switch the WAL segment")
            }
            return []
        }
        guard try await archive(own[0], shell: shell, command: command) else { return [] }
        var refused: [String] = []
        for name in inherited where progress.segment(named: name) != nil {
            if try await archive(name, shell: shell, command: command) { break }
            refused.append(name)
        }
        guard try await archive(own[1], shell: shell, command: command) else { return [] }
        return try await archive(own[1], shell: shell, command: command) ? [] : refused
    }

    private func archive(_ name: String, shell: ArchiveShell, command: String) async throws(BastionError) -> Bool {
        guard try await shell.archive(name, at: "pg_wal/" + name, command).succeeded else { return false }
        try await archiver.markDone(name)
        return true
    }

    @discardableResult
    private func query(_ text: String, _ purpose: String) async throws(BastionError) -> String? {
        try await server.session.query(text, purpose: purpose, within: .seconds(5)).value
    }
}
