import BackupArchive
import ClusterModel
import ConfigFiles
import Glibc
import Host
import Operations

/// prune, keep, unkeep: under the lock of the repository (R17).
extension BackupCommands {
    func prune(_ input: BackupInput, dryRun: Bool) async throws(BastionError) -> BackupPruneOutput {
        let configuration = try configuration()
        let stores = try ArchiveStores(configuration: configuration, lockWait: input.lockWait?.duration, passed: passed).searched(
            for: input.dir)
        var output = BackupPruneOutput(archives: [], deleted: [], quarantined: [], warnings: [])
        for store in stores { try await prune(try store.locked(), configuration, input, dryRun: dryRun, into: &output) }
        return output
    }

    private func prune(
        _ store: any ArchiveStore, _ configuration: NodeConfiguration, _ input: BackupInput, dryRun: Bool,
        into output: inout BackupPruneOutput
    ) async throws(BastionError) {
        let policy = policy(configuration, keepWithin: input.retention?.duration)
        let entries = try await store.list()
        var failures: [String] = []
        var groups: [(cluster: String, series: String)] = []
        for manifest in entries.compactMap(\.manifest) where manifest.cluster.name == configuration.cluster.name {
            guard input.series.map({ $0 == manifest.series }) ?? true else { continue }
            if !groups.contains(where: { $0 == (manifest.cluster.id, manifest.series) }) {
                groups.append((manifest.cluster.id, manifest.series))
            }
        }
        var rows: [String: BackupPruneOutput.Row] = [:]
        for group in groups {
            let pruned = try await store.prune(policy, clusterID: group.cluster, series: group.series, dryRun: dryRun)
            for decision in pruned.plan.decisions where decision.verdict != .ignore || rows[decision.name] == nil {
                let id = entries.first { $0.name == decision.name }?.manifest?.id
                rows[decision.name] = .init(name: decision.name, id: id, decision: decision.verdict.rawValue, reasons: decision.reasons)
            }
            output.deleted += pruned.deleted
            output.quarantined += pruned.quarantined
            output.warnings += pruned.plan.warnings
            if let incomplete = pruned.incomplete { failures.append(incomplete.detail ?? incomplete.message) }
        }
        // R16: every archive is named, also those of other clusters.
        for entry in entries where rows[entry.name] == nil {
            let reason = entry.manifest == nil ? "R3: it cannot be read" : "R2: a backup of another cluster or series"
            rows[entry.name] = .init(name: entry.name, id: entry.manifest?.id, decision: "ignore", reasons: [reason])
        }
        for name in rows.keys { rows[name]?.location = store.location }
        output.archives += rows.values.sorted { $0.name < $1.name }
        guard failures.isEmpty else {
            throw BastionError(
                .incomplete, "could not delete all expired backups", detail: failures.joined(separator: "; "),
                hint: "see `pgbastion backup prune --dry-run\(try lookup(input).dirOption(for: [store]))`")
        }
    }

    /// R10, for every copy of the archive.
    func pin(_ input: BackupInput, _ keep: Bool, dryRun: Bool) async throws(BastionError) -> BackupKeepOutput {
        let found = try await lookup(input).find(input.archive?.words.first ?? "latest")
        guard found.copies[0].store != nil else { throw BastionError(.usage, "a backup on standard input cannot be pinned") }
        let id = try await found.copies[0].fetch().manifest(identityFile: nil).id
        for copy in found.copies where !dryRun {
            try await copy.store?.setPin(keep ? .init(at: .now, by: Self.user, note: input.note ?? "") : nil, on: copy.name)
        }
        if let failure = found.failures.first {
            throw BastionError(.incomplete, "not every location of \(id) could be reached", detail: failure.oneLine)
        }
        return BackupKeepOutput(id: id, keep: keep)
    }

    package static var user: String {
        if geteuid() == 0, let caller = getenv("SUDO_USER") { return String(cString: caller) }
        return UserAccount.current?.name ?? "uid \(geteuid())"
    }
}
