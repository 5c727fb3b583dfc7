import ClusterModel
import DataCore
import Host

/// D46: keeps the segments in the WAL archive unbroken across changes of the primary, and records a gap where it cannot.
///
/// A promoted standby archives only what it wrote itself. So a new primary marks its predecessor's unarchived segments as ready, and
/// PostgreSQL retains, retries and reports them like its own. `ArchiveProgress` decides. No promotion waits for this.
actor ArchiveKeeper: ServerComponent {
    /// Limit: a change of roles needs the processor more.
    private static let respite: Duration = .seconds(2)
    /// Limit: between two attempts to fill a gap, or to find it filled.
    private static let gapInterval: Duration = .seconds(20)
    /// Limit: for one round, because each lookup fetches a segment.
    private static let maximumLookups: Int = 64

    let server: LocalServer
    private let archiver: WALArchiver
    private let ledger: ArchiveLedger
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.archive")
    private var nextGapAttempt: Deadline?
    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(server: LocalServer, archiver: WALArchiver) {
        self.server = server
        self.archiver = archiver
        ledger = ArchiveLedger(input: server.input)
    }

    // MARK: - On the primary

    /// One round of background work. `facts` were read before it, so a segment that is complete in them has its mark.
    func lead(server facts: ServerFacts, archive: ArchiveFacts) async throws(BastionError) {
        guard archive.isEnabled else {
            var kept: ArchiveProgress? = archive.isOffByMistake == true ? ledger.read() : nil
            kept?.wasInterrupted = true
            return try ledger.write(kept)
        }
        guard facts.flushLSN != nil, let bytes = await reader.controlData()?.segmentBytes else { return }
        let known: ArchiveProgress? = ledger.read()
        var progress: ArchiveProgress = ArchiveProgress(primary: input.nodeName, server: facts, segmentBytes: bytes)
        progress.listsBackups = archive.dataBackup?.newest == nil ? nil : true
        let inherited: Range<UInt64>? = progress.succeed(known)
        if inherited?.isEmpty != true, progress.forkSegment > 0 {
            await pause(Self.respite)
            try await inherit(segments: inherited, progress: &progress)
        }
        let files: [String] = try Files.list(input.walDirectory) ?? []
        let backlog: ArchiveBacklog = ArchiveBacklog(files: files, statusFiles: try Files.list(statusDirectory) ?? [])
        progress.note(waiting: backlog.ready + (try Files.list(input.unarchivedWAL) ?? []))
        for name in files where progress.problem != nil && name.hasSuffix(".backup") && Files.exists("\(statusDirectory)/\(name).done") {
            progress.note(backupFile: name, text: Files.text(of: input.walDirectory + "/" + name) ?? "")
        }
        try ledger.write(progress)
        if let gap = progress.gap, isGapAttemptDue() {
            let rest: Range<UInt64> = try await dropArchived(from: gap, of: progress, shell: try await shell())
            progress.gap = rest.isEmpty ? nil : rest
            try ledger.write(progress)
        }
        guard !ArchiverHold(input: input).isActive else { return }
        try await ArchiverUnblocker(server: server, archiver: archiver, progress: progress).unblock(ready: backlog.ready)
    }

    /// - Parameter segments: nil if nobody has said how far the predecessor came. Then only the archive can tell.
    private func inherit(segments: Range<UInt64>?, progress: inout ArchiveProgress) async throws(BastionError) {
        let shell: ArchiveShell = try await shell()
        var names: [String] = []
        if let segments {
            let missing: Range<UInt64> = try await dropArchived(from: segments, of: progress, shell: shell)
            names = progress.take(missing: missing, files: try Files.list(input.walDirectory) ?? [])
        } else if shell.restoreCommand != nil, let parent = progress.history.last?.timeline {
            let fork: String = WALSegment(timeline: parent, number: progress.forkSegment).name(segmentBytes: progress.segmentBytes)
            var search: InheritedWAL = InheritedWAL(files: try Files.list(input.walDirectory) ?? [], forkSegment: fork)
            while let name = search.nextLookup { search.record(lookup: try await look(for: name, shell: shell)) }
            names = search.missing
        }
        // The server may have been demoted during the lookups.
        guard !Files.exists(input.standbySignal) else { throw BastionError(.unavailable, "this node's server is not the primary") }
        guard !names.isEmpty else { return }
        for name in names {
            try DurableFiles.write("", to: "\(statusDirectory)/\(name).ready", lasting: false)
            try DurableFiles.remove("\(statusDirectory)/\(name).done", flushes: false)
        }
        try DurableFiles.flushDirectory(statusDirectory)
        try await query("SELECT pg_reload_conf()", "wake the archiver")
    }

    // MARK: - On any other node

    /// Stores the primary's progress, after archiving what this node has of a new gap. Until then the node's slots retain that WAL.
    func follow(progress: ArchiveProgress?) async throws(BastionError) {
        if let progress, let gap = progress.gap, ledger.read()?.gap?.upperBound != gap.upperBound {
            guard isGapAttemptDue(), try await fill(gap: gap, of: progress) else { return }
        }
        try ledger.write(progress)
    }

    /// - Returns: false if it has to be tried again.
    private func fill(gap: Range<UInt64>, of progress: ArchiveProgress) async throws(BastionError) -> Bool {
        guard let control = await reader.controlData() else { return false }
        let held: [WALSegment] = try WALDirectory(dataDirectory: input.dataDirectory, control: control).segments
        // Safety: the newest one may be incomplete, and the archive keeps the first file of a name.
        let names: [String] = held.filter { $0.number < held.last?.number ?? 0 }.map { $0.name(segmentBytes: control.segmentBytes) }
            .filter { name in progress.segment(named: name).map { gap.contains($0) } ?? false }
        guard !names.isEmpty else { return true }
        let policy: ArchivePolicy = try await archiver.policy()
        guard case .command(let command) = policy.route else { return true }
        let shell: ArchiveShell = try await archiver.archiveShell(policy: policy)
        var hasAll: Bool = true
        for name in names {
            if try await look(for: name, shell: shell).isPresent { continue }
            if try await !shell.archive(name, at: "pg_wal/" + name, command).succeeded {
                // Without lookups, a refusal may only mean that another node was faster with this file.
                guard shell.restoreCommand == nil else { return false }
                hasAll = false
            }
        }
        // Once the primary has archived WAL of its own, the archive works, and has refused a duplicate.
        return hasAll || progress.nextSegment > progress.forkSegment
    }

    // MARK: - Parts

    private var statusDirectory: String { input.walDirectory + "/archive_status" }

    private func shell() async throws(BastionError) -> ArchiveShell { try await archiver.archiveShell(policy: try await archiver.policy()) }

    private func isGapAttemptDue() -> Bool {
        guard nextGapAttempt?.isOver ?? true else { return false }
        nextGapAttempt = .after(Self.gapInterval)
        return true
    }

    private func look(for name: String, shell: ArchiveShell) async throws(BastionError) -> ArchiveLookupResult {
        try await shell.look(for: name, like: input.walDirectory + "/" + name, copyName: "inherited-file")
    }

    /// Without the first segments that the archive is seen to have.
    private func dropArchived(
        from segments: Range<UInt64>, of progress: ArchiveProgress, shell: ArchiveShell
    ) async throws(BastionError) -> Range<UInt64> {
        var rest: Range<UInt64> = segments
        for segment in segments.prefix(Self.maximumLookups) {
            guard try await look(for: progress.name(segment: segment), shell: shell).isPresent else { break }
            rest = rest.dropFirst()
        }
        return rest
    }
}
