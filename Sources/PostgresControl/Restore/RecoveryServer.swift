import ClusterModel
import Glibc
import Host

/// One run of a private PostgreSQL server that replays WAL. It listens only on a socket in a private directory, and never archives.
struct RecoveryServer: Sendable {
    /// `dataDirectory` is the directory to recover, `socketDirectory` the private one.
    let input: PostgresSettingsInput
    let programs: ProgramRunner
    let archive: WALArchive
    let reporter: JobReporter
    let query: ArchiveRecovery.Query?

    /// A standby that accepts no connection has run out of WAL when it requests the same segment this often.
    private static let stalledRequests: Int = 6

    /// What the server said at the end of replay.
    struct End: Sendable {
        /// nil: it accepted no connection.
        var lsn: LSN?
        var lastCommitAt: String?
        var rows: [[String?]] = []
    }

    /// - Parameter promotes: false runs a standby, which stays on its timeline and can resume recovery later.
    /// - Returns: `end` is nil if the server exited before the end of replay.
    func run(
        _ settings: RecoverySettings, control: ControlData, promotes: Bool
    ) async throws(BastionError) -> (end: End?, log: ProgramResult) {
        if promotes { try DurableFiles.remove(input.standbySignal) } else { try DurableFiles.update("", at: input.standbySignal) }
        try PostmasterLock.disownOrDeleteStale(dataDirectory: input.dataDirectory)
        try archive.deleteRequestLog()
        let arguments = try arguments(settings, control: control, promotes: promotes)
        let hasExited = LiveValue(false)
        async let watched = watch(promotes: promotes, hasExited: hasExited)
        defer { hasExited.value = true }
        let log = try await programs.run("postgres", arguments) { line throws(BastionError) in
            reporter.read(line)
            // Replay pauses here until a restart with the values that pg_control has by now.
            if line.contains(RecoveryServer.parameterChange) { shutDown() }
        }
        hasExited.value = true
        let end = await watched
        try archive.checkErrors()
        return (try end.get(), log)
    }

    static let parameterChange: String = "hot standby is not possible because"

    private func arguments(_ settings: RecoverySettings, control: ControlData, promotes: Bool) throws(BastionError) -> [String] {
        var settings = settings
        // A number needs its history file, which an archive that began on that timeline may lack.
        if settings.timeline == "\(max(control.file.timeline, control.file.minimumRecoveryTimeline))" { settings.timeline = "current" }
        let hasLogicalSlots = try SlotFile.all(in: input.dataDirectory).contains { $0.file?.isLogical == true }
        let version: PostgresVersion = DataDirectory.version(input.dataDirectory) ?? .oldest
        let command = PostmasterCommand(
            input: input, version: version, layout: ConfigurationLayout(input, major: 0), control: control,
            hasLogicalSlots: hasLogicalSlots)
        var fixed = [
            "restore_command=\(archive.command)", "hot_standby=\(promotes ? "off" : "on")", "recovery_target_action=promote",
            "recovery_min_apply_delay=0", "recovery_end_command=", "archive_cleanup_command=", "wal_retrieve_retry_interval=3s",
            "primary_conninfo=", "primary_slot_name=", "synchronous_standby_names=", "archive_mode=off", "ssl=off",
            // Nothing may act on the restored data: a subscription would consume changes that belong to the live cluster.
            "max_logical_replication_workers=0", "autovacuum=off", "default_transaction_read_only=on",
            "logging_collector=off", "log_destination=stderr", "log_min_messages=warning", "lc_messages=C", "log_line_prefix=",
        ]
        // Reading ahead would fail on a damaged segment behind the target.
        if promotes, version.hasRecoveryPrefetch { fixed.append("recovery_prefetch=off") }
        return command.arguments + (fixed + settings.commandLine.map { "\($0.name)=\($0.value)" }).flatMap { ["-c", $0] }
    }

    /// Waits for the end of replay, then shuts the server down.
    private func watch(promotes: Bool, hasExited: LiveValue<Bool>) async -> Result<End?, BastionError> {
        let session = SQLSession(label: "recovery") { LocalConnection.parameters(input) }
        defer { if !hasExited.value { shutDown() } }
        do throws(BastionError) {
            while !hasExited.value {
                if let end = try await end(session, promotes: promotes) { return .success(end) }
                do { try await Task.sleep(for: .milliseconds(100)) } catch { break }
            }
            return .success(nil)
        } catch {
            return .failure(error)
        }
    }

    private func end(_ session: SQLSession, promotes: Bool) async throws(BastionError) -> End? {
        let requests = promotes ? [] : try archive.requests(lastBytes: 4096)
        let isStalled = requests.count { $0.segment == requests.last?.segment } >= RecoveryServer.stalledRequests
        guard DataDirectory.acceptsConnections(input.dataDirectory) else { return isStalled ? End() : nil }
        let row: [String?]
        do {
            row = try await session.run(RecoveryServer.position, within: .seconds(60)).last?.rows.first ?? []
        } catch {
            // A recovery conflict or the server's own exit may end the session.
            guard promotes || isStalled, DataDirectory.acceptsConnections(input.dataDirectory) else { return nil }
            throw error.error("could not read the recovered position as role \"\(input.superuser)\"")
        }
        guard row.count == 3, promotes || isStalled || row[0] == "t" else { return nil }
        let rows: [[String?]] = try await runQuery()
        await query?.afterwards?(input)
        return End(lsn: row[1].flatMap { LSN($0) }, lastCommitAt: row[2], rows: rows)
    }

    /// The startup process sleeps in this wait event only after both the archive and `pg_wal` have run out.
    private static let position: String = """
        SELECT EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup' AND wait_event = 'RecoveryRetrieveRetryInterval'),
          pg_last_wal_replay_lsn(), to_char(pg_last_xact_replay_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.MS"Z"')
        """

    private func runQuery() async throws(BastionError) -> [[String?]] {
        guard let query else { return [] }
        let options = SessionOptions.text(["default_transaction_isolation": "read committed"])
        let session = SQLSession(label: "query", database: query.database == input.database ? .withFallback : .exact) {
            LocalConnection.parameters(input).merging(["dbname": query.database, "options": options]) { _, own in own }
        }
        do {
            // WAL that a live cluster archives meanwhile must not cancel the query.
            _ = try await session.run("SELECT pg_wal_replay_pause() WHERE pg_is_in_recovery()", within: .seconds(60))
            return try await session.run(query.text, within: .seconds(3600)).last?.rows ?? []
        } catch {
            throw error.error("the query failed on the restored data")
        }
    }

    private func shutDown() {
        if RecoveryServer.runs(in: input.dataDirectory), let pid = DataDirectory.postmasterPID(input.dataDirectory) {
            HostProcess(pid: pid).signal(SIGINT)
        }
    }

    static func runs(in directory: String) -> Bool {
        DataDirectory.port(directory) == PendingRecovery.serverPort && DataDirectory.hasPostmaster(directory)
    }
}
