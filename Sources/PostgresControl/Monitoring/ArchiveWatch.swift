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

    /// An answer holds for one start of the server, in one role.
    private struct Server: Sendable, Hashable {
        var startedAt: String?
        var isInRecovery: Bool
    }

    private struct State: Sendable {
        var queried: Server?
        var archiver: (server: Server, at: ContinuousClock.Instant, answer: ArchiverQuery.Answer)?
        var backups: (subject: DataBackupPoller.Subject, facts: DataBackupFacts)?
    }

    private let input: PostgresSettingsInput
    private let session: SQLSession
    private let poller: DataBackupPoller
    private let archiverCheck: BackgroundCheck = BackgroundCheck()
    private let backupCheck: BackgroundCheck = BackgroundCheck()
    private let state: Mutex<State> = Mutex(State())

    init(input: PostgresSettingsInput) {
        self.input = input
        session = SQLSession(label: "archiver") { LocalConnection.parameters(input, timeout: input.healthTimeout) }
        poller = DataBackupPoller(input: input)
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
            facts.archive?.gap = progress.problem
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
        backupCheck.startIfDue(interval: Self.minimumInterval) { [self] in
            guard let found = await poller.pollIfDue(subject) else { return }
            state.withLock { $0.backups = (subject, found) }
        }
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
        guard let answer = row.flatMap(ArchiverQuery.read(row:)) else { return }
        state.withLock { $0.archiver = (server, .now, answer) }
    }
}
