import ClusterModel
import Glibc

/// Replays archived WAL into a restored data directory and leaves it cleanly shut down, or says what is missing.
///
/// - Invariant: `recovery.signal` exists until recovery is complete, so an interrupted or failed recovery is resumed.
struct ArchiveRecovery: Sendable {
    struct Query: Sendable {
        var text: String
        var database: String
    }

    let input: PostgresSettingsInput
    let directory: String
    let settings: RecoverySettings
    let reporter: JobReporter
    var isScratch: Bool = false
    var query: Query?

    /// Limit: server restarts for raised parameters, and for an archive that grows meanwhile.
    private static let maximumRuns: Int = 20
    /// The only settings taken from `postgresql.conf`, which may name files that this machine lacks.
    private static let inheritedSettings: Set<String> = [
        "timezone", "datestyle", "shared_preload_libraries", "dynamic_library_path", "track_commit_timestamp", "max_wal_size",
    ]

    func run() async throws(BastionError) -> (point: RecoveredPoint, rows: [[String?]]) {
        reporter.enter("recovering")
        // Short enough for a socket, whatever the data directory is called.
        var template = Array("/tmp/pgbastion-recovery-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw DurableFiles.failure("could not create a directory in", "/tmp") }
        let work = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        do {
            let result = try await recover(with: try await makeServer(in: work))
            try TreeDeleter(input).delete(generated: work, reason: "the temporary files of an archive recovery")
            return result
        } catch {
            try TreeDeleter(input).delete(generated: work, reason: "the temporary files of an archive recovery")
            throw error
        }
    }

    private func makeServer(in work: String) async throws(BastionError) -> RecoveryServer {
        let major = DataDirectory.version(directory)?.major ?? 0
        let names = ArchiveRecovery.inheritedSettings.union(isScratch ? [] : ["shared_buffers"])
        let inherited = OperatorSettings.entries(of: names, in: ConfigurationLayout(input, major: major, copy: directory).configFile)
        let files = [
            "postgresql.conf": inherited.map { "\($0.name) = \(SettingsFile.quoted($0.value))\n" }.joined(),
            "pg_hba.conf": "local all all trust\n", "pg_ident.conf": "",
        ]
        for (name, text) in files { try DurableFiles.write(text, to: work + "/" + name, lasting: false) }
        var own = input
        (own.dataDirectory, own.socketDirectory, own.port, own.listenAddresses) = (directory, work, PendingRecovery.serverPort, [])
        (own.configFile, own.hbaFile, own.identFile) = (work + "/postgresql.conf", work + "/pg_hba.conf", work + "/pg_ident.conf")
        for name in PostgresVersion(major: major).replicationStateLimits { own.commandLineSettings[name] = "1000" }
        if isScratch { own.commandLineSettings.merge(["shared_buffers": "128MB", "huge_pages": "off"]) { _, small in small } }
        let environment = try ServerEnvironment.forCopy(input, major: major, owner: isScratch ? directory : input.dataDirectory)
        let script = FetchScript(
            restoreCommand: settings.restoreCommand ?? "false", segmentBytes: try await control().segmentBytes, major: major,
            binDirectory: input.binDirectory, allowsNewTablespaces: !isScratch)
        return RecoveryServer(
            input: own, programs: ProgramRunner(binDirectory: input.binDirectory, environment: environment),
            archive: try WALArchive(script: script, workDirectory: work, dataDirectory: directory, environment: environment),
            reporter: reporter, query: query)
    }

    private func recover(with server: RecoveryServer) async throws(BastionError) -> (point: RecoveredPoint, rows: [[String?]]) {
        let signal = directory + "/recovery.signal"
        if !DurableFiles.exists(signal) { try DurableFiles.write(settings.startsTimeline ? "" : RecoverySettings.ownSignal, to: signal) }
        let lastStart = try DurableFiles.read(directory + "/postmaster.opts")
        try await server.archive.bridgeTimelineGaps(after: try await control().file.timeline)
        var segments: Set<UInt64> = []
        let end = settings.target == nil ? try await replayAll(server, &segments) : try await replayToTarget(server, &segments)
        if settings.target == nil, settings.startsTimeline { try await promoteAtEnd(server) }

        let control = try await control()
        let lsn = end.lsn ?? control.file.minimumRecoveryLSN
        let timeline = try TimelineLookup(directory: directory + "/pg_wal", segmentBytes: control.segmentBytes)
            .timeline(at: lsn, reached: max(control.file.timeline, control.file.minimumRecoveryTimeline))
        var point = RecoveredPoint(lsn: lsn, timeline: timeline, target: settings.targetText, archivedSegments: segments.count)
        point.lastCommitAt = end.lastCommitAt
        point.backupStartedAt = try backupStart()
        // `ConfigurationLayout` finds the operator's configuration through this file.
        try DurableFiles.remove(directory + "/postmaster.opts")
        if let lastStart { try DurableFiles.write(lastStart, to: directory + "/postmaster.opts") }
        try DurableFiles.remove(signal)
        try AutoConfiguration.delete(RecoverySettings.names, in: directory)
        return (point, end.rows)
    }

    /// A gap counts only if a second run stops at the same place: a live cluster may have archived more in between.
    private func replayAll(_ server: RecoveryServer, _ segments: inout Set<UInt64>) async throws(BastionError) -> RecoveryServer.End {
        var end = try await replayAsStandby(server, &segments)
        for _ in 0..<ArchiveRecovery.maximumRuns {
            guard let gap = try await server.archive.findGap(followsLatest: settings.timeline == "latest") else { break }
            let next = try await replayAsStandby(server, &segments)
            guard next.lsn == end.lsn else {
                end = next
                continue
            }
            let consistent = try await control().file.minimumRecoveryLSN
            let lsn = end.lsn ?? consistent
            throw BastionError(
                .corrupt, "could not recover the backup completely: the WAL archive has a gap",
                detail: "\(gap); recovery stopped at LSN \(lsn)" + (end.lastCommitAt.map { ", last commit at \($0)" } ?? ""),
                hint: "put the segment back, or accept the loss of everything later with "
                    + (directory == input.dataDirectory
                        ? "recovery_target_lsn = '\(lsn)' in postgresql.auto.conf" : "the recovery target lsn=\(lsn)"))
        }
        return end
    }

    private func replayAsStandby(_ server: RecoveryServer, _ segments: inout Set<UInt64>) async throws(BastionError) -> RecoveryServer.End {
        for _ in 0..<ArchiveRecovery.maximumRuns {
            let (end, log) = try await server.run(withoutTarget, control: try await control(), promotes: false)
            segments.formUnion(try server.archive.requests().filter(\.isRestored).map(\.segment.number))
            if log.lines.contains(where: { $0.contains(RecoveryServer.parameterChange) || $0.contains("insufficient parameter") }) {
                continue
            }
            guard let end, log.succeeded else { throw explain(log) }
            if end.lsn != nil { return end }
            guard try await control().awaitsBackupEnd else {
                // Consistent, but open subtransactions keep a hot standby closed.
                if query == nil { return end }
                return try await promoteAtEnd(server)
            }
            let name = try server.archive.requests().last?.segment.name(segmentBytes: try await control().segmentBytes)
            throw BastionError(
                .corrupt, "could not recover the backup: WAL ends before the end of the backup",
                detail: name.map { "segment \($0) is missing or damaged" }, hint: ArchiveRecovery.missingWALHint)
        }
        throw BastionError(.failed, "could not recover the backup: its WAL raises settings too often", hint: "use a newer backup")
    }

    private func replayToTarget(_ server: RecoveryServer, _ segments: inout Set<UInt64>) async throws(BastionError) -> RecoveryServer.End {
        let (end, log) = try await server.run(settings, control: try await control(), promotes: true)
        segments.formUnion(try server.archive.requests().filter(\.isRestored).map(\.segment.number))
        if let end, log.succeeded { return end }
        var error = explain(log)
        guard log.lines.contains(where: { $0.contains("recovery ended before") }) else { throw error }
        if let target = settings.target, target.name == "recovery_target_lsn", let wanted = LSN(target.value) {
            // PostgreSQL needs a record behind the target, so it never reaches the very end of the available WAL.
            let end = try await replayAsStandby(server, &segments)
            if end.lsn ?? wanted >= wanted {
                try await promoteAtEnd(server)
                return end
            }
        }
        if let gap = try await server.archive.findGap(followsLatest: settings.timeline == "latest") {
            error.hint =
                "the WAL archive has a gap: \(gap); put the segment back (a node may still have it in pg_wal), "
                + "or choose an earlier target, which discards every later commit"
        }
        if directory == input.dataDirectory { error.hint?.append("; for an earlier target, restore the backup again") }
        throw error
    }

    @discardableResult
    private func promoteAtEnd(_ server: RecoveryServer) async throws(BastionError) -> RecoveryServer.End {
        let (end, log) = try await server.run(withoutTarget, control: try await control(), promotes: true)
        guard let end, log.succeeded else { throw explain(log) }
        return end
    }

    private var withoutTarget: RecoverySettings { RecoverySettings(timeline: settings.timeline) }

    private func control() async throws(BastionError) -> ControlData { try await ControlData(directory: directory, input: input) }

    private func backupStart() throws(BastionError) -> String? {
        let label = try DurableFiles.read(directory + "/backup_label.old") ?? ""
        return label.firstMatch(of: /START TIME: (\S+ \S+) (?:UTC|GMT|([+-]\d+))/)
            .flatMap { TypedTime.milliseconds("\($0.1)\($0.2 ?? "")") }.map { WallTime.text(milliseconds: $0) }
    }

    private static let missingWALHint: String = "WAL from the time of the backup is missing: check restore_command, or use another backup"
    /// Safety: the newest commits are in a segment that is not archived yet, so another target would discard commits that still exist.
    private static let unreachedTargetHint: String = """
        the archive ends before the target, but a node may still have the rest in pg_wal, so keep every old data directory. \
        Archive that WAL and try again: on a running primary with `SELECT pg_switch_wal()`, otherwise as in \
        "The target is not reached" of disaster-recovery.md. Only if no node has more WAL, choose an earlier recovery target, \
        or `latest`: both discard every commit that is not archived
        """
    private static let hints: KeyValuePairs<String, String> = [
        "recovery ended before": unreachedTargetHint,
        "before consistent recovery point":
            "the backup is newer than the target: restore an older one (postgresql.bootstrap.backup), or correct the target",
        "could not locate": missingWALHint, "WAL ends before": missingWALHint,
        "timeline": "the backup is not on that timeline: set recovery_target_timeline to `current`, or use another backup",
        "could not access file": "install the libraries that shared_preload_libraries names",
        "incompatible with server": "set postgresql.bin_dir to the PostgreSQL version of the backup",
    ]

    /// PostgreSQL's own reason, and what to do about it.
    private func explain(_ log: ProgramResult) -> BastionError {
        let marks = ["FATAL:", "PANIC:", "DETAIL:", "last completed transaction", "invalid value", "unrecognized", "syntax error"]
        let reasons = log.lines.filter { line in marks.contains { line.contains($0) } && !line.contains("terminating connection") }
        let detail = (reasons.isEmpty ? log.lines + [log.status] : reasons).suffix(4).joined(separator: "; ")
        return BastionError(
            .failed, "could not recover the backup to \(settings.targetText)", detail: detail,
            hint: ArchiveRecovery.hints.first { detail.contains($0.key) }?.value ?? "correct what PostgreSQL reports, or use another backup"
        )
    }
}
