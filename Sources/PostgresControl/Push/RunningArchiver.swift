import ClusterModel
import DataCore
import Host

/// Lets a running primary archive its own WAL, and waits for it.
struct RunningArchiver: Sendable {
    private let input: PostgresSettingsInput
    private let session: SQLSession
    private let note: @Sendable (String) -> Void

    /// PostgreSQL's archiver gives up for a minute after this many failures.
    private static let attempts: Int = 3

    init(input: PostgresSettingsInput, note: @escaping @Sendable (String) -> Void) {
        self.input = input
        self.note = note
        session = SQLSession(label: "archive") { LocalConnection.parameters(input) }
    }

    /// By the running settings: `archive_mode` in the files may wait for a restart.
    func policy() async throws(BastionError) -> ArchivePolicy {
        let values = try await row(
            "SELECT current_setting('archive_mode'), current_setting('archive_command'), current_setting('archive_library', true)")
        return ArchivePolicy(mode: values[0], command: HeldArchiveCommand.original(of: values[1]), library: values[2])
    }

    /// Recovery recognizes a time target only by a later commit. It does not wait for a replica, and does nothing on one.
    func commitEmptyTransaction() async throws(BastionError) {
        _ = try await row("SELECT set_config('synchronous_commit', 'local', true), txid_current() WHERE NOT pg_is_in_recovery()")
    }

    /// - Returns: The position up to which everything is archived, and the files that were waited for; nil on a standby.
    func switchSegment(timeout: Duration, segmentBytes: UInt64) async throws(BastionError) -> (end: WALPosition, archived: [String])? {
        let before = try await row("SELECT pg_is_in_recovery(), failed_count FROM pg_stat_archiver")
        guard before[0] == "f" else { return nil }
        try await commitEmptyTransaction()
        var archived = Set(try ready())
        let switched = try await row("SELECT lsn, pg_walfile_name(lsn - 1) FROM pg_switch_wal() lsn")
        guard let lsn = LSN(switched[0]), let last = WALSegment(name: switched[1], segmentBytes: segmentBytes) else {
            throw BastionError(.internal, "could not read the result of pg_switch_wal()", detail: switched.joined(separator: " "))
        }
        // If another switch came first, the position is the start of the next segment.
        if lsn.rawValue % segmentBytes != 0 { archived.insert(switched[1]) }
        archived.formUnion(try ready())
        var (count, deadline, failures) = (Int.max, Deadline.after(timeout), Int(before[1]) ?? 0)
        while case let waiting = try ready().filter(archived.contains), let next = waiting.first {
            let failed = Int(try await row("SELECT failed_count FROM pg_stat_archiver")[0]) ?? 0
            if waiting.count < count {
                note("waiting for PostgreSQL to archive \(next)" + (waiting.count > 1 ? " and \(waiting.count - 1) more" : ""))
                if count != .max { failures = failed }
                (count, deadline) = (waiting.count, .after(timeout))
            }
            let hasFailed = failed >= failures + RunningArchiver.attempts
            guard !hasFailed, !deadline.isOver else {
                throw BastionError(
                    hasFailed ? .io : .timeout, "could not archive \(next): PostgreSQL's archiver \(hasFailed ? "fails" : "is stalled")",
                    detail: "\(waiting.count) WAL files are not archived",
                    hint: "\"\(input.logFile)\" has the error; repair the archive or the access to it, and run the command again")
            }
            do { try await Task.sleep(for: .milliseconds(200)) } catch { throw BastionError(.interrupted, "the wait was interrupted") }
        }
        return (WALPosition(timeline: last.timeline, lsn: LSN((last.number + 1) * segmentBytes)), archived.sorted())
    }

    private func ready() throws(BastionError) -> [String] {
        let marks = try Files.list(input.walDirectory + "/archive_status") ?? []
        return ArchiveBacklog(files: try Files.list(input.walDirectory) ?? [], statusFiles: marks).ready
    }

    /// At least three columns; a missing one or NULL is empty.
    private func row(_ query: String) async throws(BastionError) -> [String] {
        do {
            let table = try await session.query(query, purpose: "ask PostgreSQL about its archive", within: .seconds(60))
            return (table.rows.first ?? []).map { $0 ?? "" } + ["", "", ""]
        } catch {
            var failure = error
            failure.hint = "wait until it accepts connections, or stop pgbastion and run `pgbastion archive push --stop`"
            throw failure
        }
    }
}
