import CLinux
import ClusterModel
import DataCore
import Glibc
import Host

/// `archive push`: archives the WAL that this node has and the archive lacks, whether or not its server runs.
package struct ArchivePush: Sendable {
    package struct Outcome: Sendable {
        package var dataDirectory: String
        package var archived: [String] = []
        /// Files that the archive lacks and that must not be archived from here, and why.
        package var left: [String] = []
        package var reason: String?
        /// Where this node's WAL ends.
        package var end: WALPosition
        /// false: there is no `restore_command`, so only `archive_command` vouches for the archive.
        package var isVerified: Bool
    }

    /// No daemon of the cluster runs, so no server archives the same files, or starts meanwhile.
    package var isClusterStopped: Bool = false
    /// The timeline that the cluster assigned to this node as its primary.
    package var ownTimeline: TimelineID?
    /// The newest timeline on which the cluster is known to have served.
    package var servedTimeline: TimelineID?
    /// Looks for every segment in the archive, not only for those after the newest one that it has.
    package var checksAll: Bool = false
    /// For one file.
    package var timeout: Duration = .seconds(120)
    /// The `restore_command` that belongs to an `archive_command`, if the node has none.
    package var restoreCommand: @Sendable (_ archiveCommand: String) -> String? = { _ in nil }
    private let input: PostgresSettingsInput
    private let note: @Sendable (String) -> Void

    package init(_ input: PostgresSettingsInput, note: @escaping @Sendable (String) -> Void) {
        self.input = input
        self.note = note
    }

    /// A process started as root runs as `user` meanwhile.
    package func run(as user: String) async throws(BastionError) -> Outcome {
        let wasRoot = try DataRestore.switchUser(to: user, owning: [])
        defer { if wasRoot { pgb_resume_root() } }
        let work = try DurableFiles.makeTemporaryDirectory(named: "recovery")
        defer { TreeDeleter.deleteTemporary(directory: work) }
        var source = input
        source.dataDirectory = try sourceDirectory()
        return try await push(from: source, workDirectory: work)
    }

    /// Makes every time until now a valid recovery target, if the server still accepts a transaction.
    package func prepareStop(as user: String) async throws(BastionError) {
        guard DataDirectory.hasPostmaster(input.dataDirectory) else { return }
        let wasRoot = try DataRestore.switchUser(to: user, owning: [])
        defer { if wasRoot { pgb_resume_root() } }
        do { try await RunningArchiver(input: input, note: note).commitEmptyTransaction() } catch {
            note("PostgreSQL accepts no transaction; for a time after its last commit, use the recovery target `latest`")
        }
    }

    private func sourceDirectory() throws(BastionError) -> String {
        if SetAsideWAL.hasRun(input.dataDirectory) { return input.dataDirectory }
        guard let former = try SetAsideWAL.dataDirectories(input).first else {
            throw BastionError(
                .notFound, "cannot archive WAL: no server has run in \"\(input.dataDirectory)\", and no data were set aside",
                hint: "run it as root on a node that has data")
        }
        return former
    }

    private func push(from source: PostgresSettingsInput, workDirectory: String) async throws(BastionError) -> Outcome {
        let control = try await ControlData(directory: source.dataDirectory, input: source)
        let server = DataDirectory.hasPostmaster(source.dataDirectory) ? RunningArchiver(input: source, note: note) : nil
        let policy = if let server { try await server.policy() } else { try await PostgresServer(source).worker.archiver.policy() }
        guard policy.route != .nowhere else {
            throw BastionError(
                .preconditionFailed, "cannot archive WAL: archive_mode is off, or archive_command is empty",
                hint: "set up archiving as in backups-of-data.md")
        }
        let command: String? = if case .command(let text) = policy.route { text } else { nil }
        let archive = try ArchiveAccess(
            input: source, control: control, workDirectory: workDirectory, archiveCommand: command,
            restoreCommand: try source.restoreCommand()
                ?? command.flatMap(restoreCommand).map { ArchiveCommand.filled($0, [.dataDirectory: [source.dataDirectory]]) },
            timeout: timeout)

        let switched = try await server?.switchSegment(timeout: timeout, segmentBytes: control.segmentBytes)
        let end = if let switched { switched.end } else { try await PostgresServer(source).endOfWAL() }
        var outcome = Outcome(
            dataDirectory: source.dataDirectory, archived: switched?.archived ?? [], end: end, isVerified: archive.canRead)
        if switched != nil, end.lsn > .zero {
            let last = WALSegment(timeline: end.timeline, number: (end.lsn.rawValue - 1) / control.segmentBytes)
            try await archive.requirePresent(last.name(segmentBytes: control.segmentBytes))
        }
        let pending = PendingWAL(source: source, control: control, end: end, archive: archive)
        let files = try await pending.files(checksAll: checksAll, includesReceived: isClusterStopped, includesReady: switched == nil)
        for areHistories in [true, false] {
            for file in files.due where file.hasSuffix(".history") == areHistories {
                note("archiving \(Paths.name(of: file))")
                try await archive.push(file, mayBeRecycled: server != nil)
                outcome.archived.append(Paths.name(of: file))
            }
            if server == nil { try ArchiverHold(input: source).end() }
        }
        outcome.left = files.received
        outcome.reason = files.received.isEmpty ? nil : ArchivePush.primaryArchives
        if switched == nil, let last = try await pending.incompleteSegment() {
            if let reason = reasonToLeave(control: control, end: end, isRunning: server != nil) {
                outcome.left.append(last)
                outcome.reason = reason
            } else {
                // Safety: the archive keeps the first copy, so this segment must never be continued. A standby starts a new timeline.
                try DurableFiles.update("", at: source.standbySignal)
                try await archive.push(source.walDirectory + "/" + last, mayBeRecycled: false)
                outcome.archived.append(last)
            }
        }
        if outcome.archived.count > switched?.archived.count ?? 0, let last = outcome.archived.last {
            try await archive.requirePresent(last)
        }
        return outcome
    }

    private static let primaryArchives: String =
        "it is the primary's to archive, whose copy may be longer: run `pgbastion archive push` on the current or last primary"

    /// Safety: an incomplete segment in the archive hides a longer copy, and misleads a replica that should follow a later timeline.
    private func reasonToLeave(control: ControlData, end: WALPosition, isRunning: Bool) -> String? {
        guard !control.file.wasStandby || ownTimeline == end.timeline else { return ArchivePush.primaryArchives }
        if let servedTimeline, servedTimeline > end.timeline { return "the cluster has continued on timeline \(servedTimeline)" }
        guard isClusterStopped, !isRunning else {
            return "the cluster may still continue it: run `pgbastion archive push` on the next primary, "
                + "or stop pgbastion on every node and run `pgbastion archive push --stop` here"
        }
        return nil
    }
}
