import ClusterModel
import DataCore
import Glibc
import Host

/// Replays archived WAL into a restored data directory and leaves it cleanly shut down, or says what is missing.
///
/// - Invariant: `recovery.signal` exists until recovery is complete, so an interrupted or failed recovery is resumed.
struct ArchiveRecovery: Sendable {
    struct Query: Sendable {
        var text: String
        var database: String
        /// Runs after the query, with the settings of the private server.
        var afterwards: (@Sendable (PostgresSettingsInput) async -> Void)?
    }

    let input: PostgresSettingsInput
    let directory: String
    let settings: RecoverySettings
    let reporter: JobReporter
    var isScratch: Bool = false
    var query: Query?
    /// WAL that is used if the archive lacks it. A drill has none: it tests the archive.
    var setAside: SetAsideWAL = SetAsideWAL()
    /// As in `RecoveryRequest`.
    var servedTimelines: [WALPosition] = []
    /// As in `DataRestore`.
    var archivedEnd: WALPosition?
    /// false: the rest of the WAL comes by streaming, or an operator has given it up.
    var requiresWholeArchive: Bool = true

    /// Limit: server restarts for raised parameters, and for an archive that grows meanwhile.
    private static let maximumRuns: Int = 20
    /// The only settings taken from `postgresql.conf`, which may name files that this machine lacks.
    private static let inheritedSettings: Set<String> = [
        "timezone", "datestyle", "shared_preload_libraries", "dynamic_library_path", "track_commit_timestamp", "max_wal_size",
    ]

    func run() async throws(BastionError) -> (point: RecoveredPoint, rows: [[String?]]) {
        reporter.enter("recovering")
        // Short enough for a socket, whatever the data directory is called.
        let work = try DurableFiles.makeTemporaryDirectory(named: "recovery")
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
        let segmentBytes: UInt64 = try await control().segmentBytes
        let lines: [String] = inherited.map { "\($0.name) = \(SettingsText.quoted($0.value))\n" }
        let files = [
            "postgresql.conf": lines.joined() + RecoverySettings.walSizes(segmentBytes: segmentBytes),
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
            restoreCommand: settings.restoreCommand ?? "false", segmentBytes: segmentBytes, major: major,
            binDirectory: input.binDirectory, allowsNewTablespaces: !isScratch)
        try setAside.link(in: work, segmentBytes: script.segmentBytes)
        return RecoveryServer(
            input: own, programs: ProgramRunner(binDirectory: input.binDirectory, environment: environment),
            archive: try WALArchive(script: script, workDirectory: work, dataDirectory: directory, environment: environment),
            reporter: reporter, query: query)
    }

    private func recover(with server: RecoveryServer) async throws(BastionError) -> (point: RecoveredPoint, rows: [[String?]]) {
        let signal = directory + "/recovery.signal"
        if !Files.exists(signal) { try DurableFiles.write(settings.startsTimeline ? "" : RecoverySettings.ownSignal, to: signal) }
        let lastStart = try Files.read(directory + "/postmaster.opts")
        let firstTimeline: TimelineID = try await control().file.timeline
        try await server.archive.bridgeTimelineGaps(after: firstTimeline)
        var segments: Set<UInt64> = []
        let end = settings.target == nil ? try await replayAll(server, &segments) : try await replayToTarget(server, &segments)
        if settings.target == nil, settings.startsTimeline { try await promoteAtEnd(server) }

        let control = try await control()
        let lsn = end.lsn ?? control.file.minimumRecoveryLSN
        let local = try setAside.used(in: server.input.socketDirectory, segmentBytes: control.segmentBytes)
        try requireEvidence(lsn: lsn, segments: segments, server: server, control: control)
        let timeline = try TimelineLookup(directory: directory + "/pg_wal", segmentBytes: control.segmentBytes)
            .timeline(at: lsn, reached: max(control.file.timeline, control.file.minimumRecoveryTimeline))
        try await requireNoRival(
            end: WALPosition(timeline: timeline, lsn: lsn), firstTimeline: firstTimeline, server: server, control: control)
        try requireLiveHistory(timeline: control.file.timeline, firstTimeline: firstTimeline, lastCommitAt: end.lastCommitAt)
        try requireKnownEnd(end: WALPosition(timeline: timeline, lsn: lsn), segments: segments, control: control)
        try setAside.queueForArchive(local, end: lsn, segmentBytes: control.segmentBytes, input: input)
        segments.subtract(local.map(\.number))
        var point = RecoveredPoint(lsn: lsn, timeline: timeline, target: settings.targetText, archivedSegments: segments.count)
        point.localSegments = local.isEmpty ? nil : local.count
        point.lastCommitAt = end.lastCommitAt
        point.backupStartedAt = try backupStart()
        // `ConfigurationLayout` finds the operator's configuration through this file.
        try DurableFiles.remove(directory + "/postmaster.opts")
        if let lastStart { try DurableFiles.write(lastStart, to: directory + "/postmaster.opts") }
        try DurableFiles.remove(signal)
        try AutoConfiguration.delete(RecoverySettings.names, in: directory)
        return (point, end.rows)
    }

    /// Success needs a position, and for `latest` a sign that `restore_command` reads the archive of this backup.
    private func requireEvidence(lsn: LSN, segments: Set<UInt64>, server: RecoveryServer, control: ControlData) throws(BastionError) {
        let segment = try server.archive.requests().first?.segment.name(segmentBytes: control.segmentBytes)
        guard lsn > .zero else { throw failure.inconsistent(segment: segment) }
        // A method's cold copy may precede all archived WAL. An operator who asks for the recovery of one expects some.
        guard requiresWholeArchive, settings.target == nil, settings.restoreCommand != nil, segments.isEmpty,
            failure.isInPlace || Files.exists(directory + "/backup_label.old")
        else { return }
        throw try doubt(failure.emptyArchive(lsn: lsn, segment: segment))
    }

    /// `latest` must not leave out a history that the archive shows to be the cluster's.
    private func requireNoRival(
        end: WALPosition, firstTimeline: TimelineID, server: RecoveryServer, control: ControlData
    ) async throws(BastionError) {
        guard requiresWholeArchive, !settings.startsTimeline else { return }
        // A repeated recovery begins where the last one ended.
        let label: String = try Files.read(directory + "/backup_label.old") ?? ""
        let labeled: TimelineID? = label.firstMatch(of: /START TIMELINE: (\d+)/).flatMap { UInt32($0.1) }.map { TimelineID($0) }
        let probes: [WALPosition] = RivalHistory.probes(
            end: end, history: try TimelineHistoryFile.read(end.timeline, in: directory + "/pg_wal"),
            backupTimeline: labeled ?? firstTimeline, served: servedTimelines, segmentBytes: control.segmentBytes)
        for probe in probes {
            let name: String = WALSegment(timeline: probe.timeline, number: probe.lsn.rawValue / control.segmentBytes)
                .name(segmentBytes: control.segmentBytes)
            guard try await server.archive.contains(name) else { continue }
            throw try doubt(failure.rival(timeline: probe.timeline, segment: name, end: end))
        }
    }

    /// Only pgBackRest tells when a timeline began. With another tool, a recovery to a time must not end in the span that an earlier
    /// one abandoned. PostgreSQL notes in the history file the time of the first commit that each left out.
    private func requireLiveHistory(timeline: TimelineID, firstTimeline: TimelineID, lastCommitAt: String?) throws(BastionError) {
        guard !settings.isTimelineChosen, !failure.isInPlace, settings.timeline == "latest", let target = settings.target,
            target.name == "recovery_target_time", let time = WallTime(parsing: target.value)
        else { return }
        let history: String = try Files.read(directory + "/pg_wal/" + TimelineHistoryFile.name(timeline)) ?? ""
        let reached: WallTime? = lastCommitAt.flatMap { WallTime(parsing: $0) }
        for line in history.split(separator: "\n").dropLast() {
            guard let match = line.wholeMatch(of: /(\d+)\s\S+\sbefore (\d{4}-.*)/), let left = UInt32(match.1),
                left >= firstTimeline.rawValue, let omitted = WallTime(parsing: String(match.2)),
                omitted < time, reached.map({ $0 < omitted }) ?? true
            else { continue }
            let newest: TimelineID? = TimelineHistoryFile.parse(history).last?.timeline
            throw failure.abandonedSpan(timeline: TimelineID(left), from: omitted, newest: newest)
        }
    }

    /// `latest` must reach what the state backup, or this node, knows to be archived. No probe finds the loss of the newest segments.
    private func requireKnownEnd(end: WALPosition, segments: Set<UInt64>, control: ControlData) throws(BastionError) {
        guard requiresWholeArchive, !settings.startsTimeline, settings.restoreCommand != nil else { return }
        var known: [WALPosition] = archivedEnd.map { [$0] } ?? []
        // Beside a drill, the node's own position keeps moving.
        if !isScratch, let stored = ArchiveLedger(input: input).read(), stored.systemIdentifier == control.file.systemIdentifier {
            known.append(WALPosition(timeline: stored.timeline, lsn: stored.firstUnarchived))
        }
        let missed: WALPosition? = known.first {
            RivalHistory.isCutShort(end: end, lastSegment: segments.max(), archivedEnd: $0, segmentBytes: control.segmentBytes)
        }
        if let missed { throw try doubt(failure.cutShort(end: end, archivedEnd: missed)) }
    }

    /// An operator can accept data that are recovered in place as they are.
    private func doubt(_ error: BastionError) throws(BastionError) -> BastionError {
        if failure.isInPlace { try DurableFiles.write("", to: input.doubtMark, lasting: false) }
        return error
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
            throw failure.gap(gap, lsn: end.lsn ?? consistent, lastCommitAt: end.lastCommitAt)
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
            guard let end, log.succeeded else { throw failure.explain(log) }
            if end.lsn != nil { return end }
            // PostgreSQL renames the label when it has read the backup's checkpoint.
            guard try await control().awaitsBackupEnd || Files.exists(directory + "/backup_label") else {
                // Consistent, but open subtransactions keep a hot standby closed.
                if query == nil { return end }
                return try await promoteAtEnd(server)
            }
            let name = try server.archive.requests().last?.segment.name(segmentBytes: try await control().segmentBytes)
            throw failure.inconsistent(segment: name)
        }
        throw BastionError(.failed, "could not recover the backup: its WAL raises settings too often", hint: "use a newer backup")
    }

    private func replayToTarget(_ server: RecoveryServer, _ segments: inout Set<UInt64>) async throws(BastionError) -> RecoveryServer.End {
        let (end, log) = try await server.run(settings, control: try await control(), promotes: true)
        segments.formUnion(try server.archive.requests().filter(\.isRestored).map(\.segment.number))
        if let end, log.succeeded { return end }
        guard log.lines.contains(where: { $0.contains("recovery ended before") }) else { throw failure.explain(log) }
        if let target = settings.target, target.name == "recovery_target_lsn", let wanted = LSN(target.value) {
            // PostgreSQL needs a record behind the target, so it never reaches the very end of the available WAL.
            let end = try await replayAsStandby(server, &segments)
            if end.lsn ?? wanted >= wanted {
                try await promoteAtEnd(server)
                return end
            }
        }
        throw failure.unreachedTarget(log, gap: try await server.archive.findGap(followsLatest: settings.timeline == "latest"))
    }

    @discardableResult
    private func promoteAtEnd(_ server: RecoveryServer) async throws(BastionError) -> RecoveryServer.End {
        let (end, log) = try await server.run(withoutTarget, control: try await control(), promotes: true)
        guard let end, log.succeeded else { throw failure.explain(log) }
        return end
    }

    private var failure: RecoveryFailure {
        RecoveryFailure(settings: settings, isInPlace: directory == input.dataDirectory, node: input.nodeName)
    }
    private var withoutTarget: RecoverySettings { RecoverySettings(timeline: settings.timeline) }

    private func control() async throws(BastionError) -> ControlData { try await ControlData(directory: directory, input: input) }

    private func backupStart() throws(BastionError) -> String? {
        let label = try Files.read(directory + "/backup_label.old") ?? ""
        return label.firstMatch(of: /START TIME: (\S+ \S+) (?:UTC|GMT|([+-]\d+))/)
            .flatMap { WallTime(parsing: "\($0.1)\($0.2 ?? "")")?.preciseText }
    }
}
