import ClusterModel
import Host
import Synchronization

/// Adds the latest state of the archiver and of the data backups to the facts, without ever waiting for either.
final class ArchiveWatch: Sendable {
    /// Limit: between two queries of the same server.
    private static let queryInterval: Duration = .seconds(10)
    /// Limit: an older answer is dropped, because the server has not answered since.
    private static let maximumAge: Duration = .seconds(60)
    /// Limit: facts may be read many times a second.
    private static let minimumInterval: Duration = .milliseconds(900)
    /// Limit: how often the auditor is asked whether an audit is due.
    private static let auditInterval: Duration = .seconds(5)

    /// An answer holds for one start of the server, in one role.
    private struct Server: Sendable, Hashable {
        var startedAt: String?
        var isInRecovery: Bool
    }

    private struct State: Sendable {
        var queried: Server?
        var archiver: (server: Server, at: ContinuousClock.Instant, answer: ArchiverQuery.Answer)?
        var backups: (subject: DataBackupPoller.Subject, facts: DataBackupFacts)?
        /// `primary` is nil on a replica.
        var stanza: (subject: ArchiveAuditor.Subject, primary: RecoveryMap.Primary?)?
        var audit: (subject: ArchiveAuditor.Subject, finding: ArchiveAuditor.Finding)?
    }

    private let input: PostgresSettingsInput
    private let session: SQLSession
    private let poller: DataBackupPoller
    private let auditor: ArchiveAuditor
    private let auditCheck: BackgroundCheck = BackgroundCheck()
    private let archiverCheck: BackgroundCheck = BackgroundCheck()
    private let backupCheck: BackgroundCheck = BackgroundCheck()
    private let state: Mutex<State> = Mutex(State())

    init(input: PostgresSettingsInput) {
        self.input = input
        session = SQLSession(label: "archiver") { LocalConnection.parameters(input, timeout: input.healthTimeout) }
        poller = DataBackupPoller(input: input)
        auditor = ArchiveAuditor(input: input)
    }

    /// Reads the repositories now.
    func inventory(rereads: Bool) async throws(BastionError) -> DataInventory {
        guard let stanza = state.withLock({ $0.stanza }) else {
            throw BastionError(.unavailable, "this node's server does not archive with pgBackRest", hint: "see `pgbastion status`")
        }
        do throws(BastionError) { return try await auditor.read(stanza.subject, primary: stanza.primary, rereads: rereads).inventory } catch
        {
            throw BastionError(error.code, error.message, detail: error.detail.map(StanzaReader.shown))
        }
    }

    func complete(facts: inout PostgresFacts) {
        guard let running = facts.server else { return }
        let server = Server(startedAt: running.postmasterStartedAt, isInRecovery: running.isInRecovery)
        let known: State = state.withLock { $0 }
        let last = known.archiver?.server == server ? known.archiver : nil
        // Only a restart changes `archive_mode`.
        if let last, !last.answer.facts.isEnabled {
            facts.archive = last.answer.facts
            guard let progress = facts.archiveProgress, isOffByMistake(progress: progress, isReplica: running.isInRecovery) else { return }
            facts.archive?.isOffByMistake = true
            let obstacle: String? = facts.archive?.promotionObstacle
            if running.isInRecovery { facts.readiness?.archiveObstacle = obstacle }
            return
        }
        archiverCheck.startIfDue(interval: known.queried == server ? Self.queryInterval : Self.minimumInterval) { [self] in
            await query(server)
        }
        guard let last, ContinuousClock.now - last.at < Self.maximumAge else { return }
        facts.archive = last.answer.facts
        if !running.isInRecovery, let progress = facts.archiveProgress {
            facts.archive?.gap = last.answer.facts.gap ?? progress.problem
            facts.archive?.archivedEnd = progress.firstUnarchived
        }
        guard let archive = last.answer.pgBackRest else { return }
        let subject = DataBackupPoller.Subject(
            archive: archive, systemIdentifier: running.systemIdentifier, major: running.versionNumber / 10_000,
            isExpected: running.isInRecovery && facts.archiveProgress?.listsBackups == true)
        if known.backups?.subject == subject { facts.archive?.dataBackup = known.backups?.facts }
        if subject.isExpected, facts.archive?.dataBackup?.findsNothing == true { facts.archive?.lacksRepository = true }
        let obstacle: String? = facts.archive?.promotionObstacle
        facts.readiness?.archiveObstacle = obstacle
        let path = RecoveryPath(timeline: running.timeline, history: running.history, isReplica: running.isInRecovery)
        backupCheck.startIfDue(interval: Self.minimumInterval) { [self] in
            guard let found = await poller.pollIfDue(subject, on: path) else { return }
            state.withLock { $0.backups = (subject, found) }
        }
        audit(archive: archive, of: running, on: path, facts: &facts)
    }

    /// Only a primary knows which segments must be in the repositories.
    private func audit(archive: PgBackRestArchive, of server: ServerFacts, on path: RecoveryPath, facts: inout PostgresFacts) {
        let subject = ArchiveAuditor.Subject(
            archive: archive, systemIdentifier: server.systemIdentifier, major: server.versionNumber / 10_000, timeline: server.timeline,
            hasKnownGap: facts.archiveProgress?.problem != nil)
        // Until a new primary has taken over its predecessor's WAL, the progress is the predecessor's.
        guard !server.isInRecovery, let progress = facts.archiveProgress, progress.primary == input.nodeName,
            progress.timeline == server.timeline, progress.systemIdentifier == server.systemIdentifier
        else { return state.withLock { $0.stanza = (subject, nil) } }
        let waited: Int64? = facts.archive.flatMap { $0.waitingFiles > 0 ? $0.waitingSeconds : nil }
        let primary = RecoveryMap.Primary(
            path: path, segmentBytes: progress.segmentBytes, archivedEnd: progress.nextSegment,
            waitingSince: waited.map { WallTime.now.seconds - $0 })
        state.withLock { $0.stanza = (subject, primary) }
        auditCheck.startIfDue(interval: Self.auditInterval) { [self] in
            guard let finding = await auditor.auditIfDue(subject, primary: primary) else { return }
            state.withLock { $0.audit = (subject, finding) }
        }
        guard let audit = state.withLock({ $0.audit }), audit.subject == subject else { return }
        facts.archive?.recoverable = audit.finding.periods
        if facts.archive?.gap == nil { facts.archive?.gap = audit.finding.problem }
        if facts.archive?.dataBackup?.error == nil { facts.archive?.dataBackup?.error = audit.finding.error }
    }

    /// Files in `/etc/postgresql` are not cloned. A replica that only waits for its restart shows that already.
    private func isOffByMistake(progress: ArchiveProgress, isReplica: Bool) -> Bool {
        let managed: String? = SettingsText(Files.text(of: input.settingsFile) ?? "").value(of: "archive_mode")
        return isReplica ? managed == nil : progress.primary != input.nodeName && ["on", "always", nil].contains(managed?.lowercased())
    }

    private func query(_ server: Server) async {
        state.withLock { $0.queried = server }
        let row: [String?]?
        // The health check reports a server that does not answer.
        do { row = try await session.run(ArchiverQuery.text, within: Self.queryInterval).first?.rows.first } catch { row = nil }
        await session.close()
        guard let row, var answer = ArchiverQuery.read(row: row) else { return }
        if answer.facts.isEnabled {
            answer.facts.gap = ArchiveOverride.problem(running: row[1], managed: SettingsText(Files.text(of: input.settingsFile) ?? ""))
        }
        state.withLock { $0.archiver = (server, .now, answer) }
    }
}
