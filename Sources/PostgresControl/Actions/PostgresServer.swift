import ClusterModel
import DataCore
import Host
import Synchronization

/// The PostgreSQL of this node: its facts, and the actions the core may ask for. Starting, stopping and promoting belong
/// to the guard.
///
/// Everything that can block runs on queues of its own; `facts()` keeps its deadline whatever the disk or the server do.
package final class PostgresServer: Sendable {
    private let input: PostgresSettingsInput
    let worker: ServerWorker
    package let access: ServerAccessControl
    private let keeper: QuarantineKeeper
    private let dryRunSurvey: ReseedSurvey
    private let reader: FactsReader
    private let probe: StorageProbe
    private let lookSession: SQLSession
    private let hangWatch: HangWatch
    private let encryption: EncryptionTrial
    private let readiness: ReadinessWatch
    private let logins: LoginWatch
    private let dependencies: DependencyWatch
    private let damage: DamageWatch
    private let verifications: VerificationJobs
    private let archiveWatch: ArchiveWatch
    private let timelines: TimelineWatch
    private let archiveRounds: ArchiveRounds
    private let reading = Mutex(Reading())

    private struct Reading: Sendable {
        var current: Task<PostgresFacts, Never>?
        var last: PostgresFacts?
    }

    package init(_ input: PostgresSettingsInput) {
        self.input = input
        let programs = ProgramRunner(following: input)
        probe = StorageProbe(walDirectory: input.walDirectory)
        let parameters = { @Sendable in LocalConnection.parameters(input, timeout: input.healthTimeout) }
        // A check goes through one thread, whatever it looks at.
        let executor = QueueExecutor(label: "pgbastion.facts")
        let look = ServerLook(
            input: input, executor: executor, session: SQLSession(label: "look", executor: executor, parameters: parameters))
        reader = FactsReader(
            input: input, executor: executor, session: SQLSession(label: "facts", executor: executor, parameters: parameters), look: look,
            programs: programs, probe: probe)
        lookSession = SQLSession(label: "doctor", parameters: parameters)
        hangWatch = HangWatch(input)
        encryption = EncryptionTrial(input)
        readiness = ReadinessWatch(inspector: ReadinessInspector(input: input, programs: programs))
        logins = LoginWatch(input: input)
        dependencies = DependencyWatch(input: input)
        damage = DamageWatch(input: input)
        verifications = VerificationJobs(input: input, damage: damage)
        archiveWatch = ArchiveWatch(input: input)
        keeper = QuarantineKeeper(input)
        dryRunSurvey = ReseedSurvey(input: input)
        worker = ServerWorker(input: input, programs: programs, reader: reader)
        timelines = TimelineWatch(keeper: worker.archivedTimelines)
        archiveRounds = ArchiveRounds(keeper: ArchiveKeeper(server: worker.server, archiver: worker.archiver))
        access = ServerAccessControl(input: input, worker: worker, watch: reader.access)
    }

    /// What is known now, never from before the call. Returns within `healthTimeout` plus 0.2 s; then without `server`, and
    /// `sqlError` says why.
    package func facts() async -> PostgresFacts {
        let deadline = Deadline.after(input.healthTimeout + .milliseconds(200))
        hangWatch.begin()
        if let earlier = reading.withLock({ $0.current }) { _ = await value(of: earlier, by: deadline) }
        var facts: PostgresFacts
        if let fresh = await value(of: startedReading(), by: deadline) {
            facts = fresh
        } else {
            facts = reading.withLock { $0.last } ?? PostgresFacts(dataDirectory: .present)
            facts.server = nil
            facts.startup = nil
            facts.progress = nil
            facts.stoppedMilliseconds = nil
            facts.sqlError = "the check of PostgreSQL did not end in time"
        }
        facts.storage = probe.health
        facts.stillMilliseconds = facts.server == nil ? hangWatch.stillness?.inMilliseconds : nil
        if facts.stillMilliseconds == nil { hangWatch.end() }
        return facts
    }

    /// Carries out one action; each is idempotent. A second action while a clone or rewind runs fails as `busy`.
    package func perform(
        _ action: PostgresAction, progress: @escaping @Sendable (JobReport) -> Void = { _ in }
    ) async -> PostgresOutcome {
        await worker.perform(action, progress: progress)
    }

    /// How the guard starts the server.
    ///
    /// - Parameter asStandby: Sizes such as `max_connections` are raised to what the WAL was written under (D58).
    package func postmasterCommand(asStandby: Bool) async throws(BastionError) -> PostmasterCommand {
        try DurableFiles.makeDirectory(input.socketDirectory, mode: 0o755)
        input.starts.begin(input: input)
        let command = try await worker.parameters.recordedCommand(asStandby: asStandby)
        let socketLocks = PostmasterLock.socketLocks(directories: command.value(of: "unix_socket_directories") ?? "", port: input.port)
        try PostmasterLock.disownOrDeleteStale(dataDirectory: input.dataDirectory, socketLocks: socketLocks)
        return command
    }

    /// The postmaster has ended, and nobody asked it to.
    package func noteUnexpectedExit(waitStatus: Int32) { input.starts.noteExit(waitStatus: waitStatus) }

    /// SE13: what a replica compares its own with.
    package func setPrimaryDependencies(_ primary: DataDependencies) { dependencies.set(primary: primary) }

    /// D46: stored in the background; the facts show it then.
    package func setPrimaryArchiveProgress(_ progress: ArchiveProgress?) { archiveRounds.store(primaryProgress: progress) }

    /// The server that somebody else started, to be adopted. Its configuration is learnt before anything is written to it:
    /// the files it runs with are those of its next start (AG17).
    package func runningServer() async throws(BastionError) -> RunningServer {
        guard let pid = DataDirectory.postmasterPID(input.dataDirectory) else {
            throw BastionError(.failed, "no server runs in \"\(input.dataDirectory)\"")
        }
        try await worker.adopter.learnRunning()
        return RunningServer(
            processID: pid, program: input.program("postgres"), dataDirectory: input.dataDirectory, port: input.port)
    }

    /// The end of the WAL in the data directory, whether or not the server runs. Changes nothing.
    package func endOfWAL() async throws(BastionError) -> WALPosition {
        try await worker.inspector.endOfWAL(try await ControlData(directory: input.dataDirectory, input: input))
    }

    /// The steps that a clone would take now, or why it would be refused. Changes nothing.
    package func planClone(source: PostgresEndpoint, slot: String?, keepOldSeconds: UInt64?) async throws(BastionError) -> [String] {
        let found: ReseedSurvey.Findings = try await dryRunSurvey.findings(
            source: source, slot: slot, keepOldSeconds: keepOldSeconds, id: DataIdentity.drawn().id.short)
        do { return try found.plan().lines } catch {
            let reasons: [String] = [error.message, error.detail, error.hint].compactMap(\.self)
            return ["refuse the clone and leave the data as it is: " + reasons.joined(separator: "; ")]
        }
    }

    /// What speaks against a major upgrade here, by check. Changes nothing.
    package func upgradeProblems(to: Int, mode: PostgresUpgrade.Mode) async throws(BastionError) -> [String: String] {
        try await worker.upgradeChecker.problems(to: to, mode: mode)
    }

    package func setUpgradePrograms(directory: String?) { input.upgradeBinDirectory = directory }

    /// From the next check on.
    package func setHealthTimeout(_ timeout: Duration) { input.healthTimeout = timeout }

    /// From the next copy on.
    package func setCopying(_ methods: [CopyMethod], restore plan: RestorePlan?) {
        input.copyMethods = methods
        input.restorePlan = plan
    }

    var rightsQuestion: String {
        ServiceRights.question(replicationUser: input.replicationUser, rewindUser: input.rewindUser)
    }

    /// The tables of a batch that only reads; nil when it failed.
    func read(_ batch: String) async -> [[[String?]]]? {
        do { return try await lookSession.run(batch, within: .seconds(2)).map(\.rows) } catch { return nil }
    }

    /// Whether PostgreSQL would accept these values: name -> what is wrong. Nothing is changed.
    package func problems(of values: [String: String]) async throws(BastionError) -> [String: String] {
        try await worker.parameters.problems(of: values)
    }

    /// The running values of these settings.
    package func settings(_ names: [String]) async throws(BastionError) -> [SettingFacts] {
        try await worker.parameters.settings(names)
    }

    /// Asks the WAL archive, for at most 4 s. nil if the server does not run or does not archive.
    package func inspectArchiveTimelines() async -> ArchiveTimelines? {
        guard let server = await facts().server else { return nil }
        return await worker.archivedTimelines.inspect(server: server, timeout: .seconds(4))
    }

    /// - Parameter rereads: Also the parts of the WAL archive that no longer grow.
    package func dataBackups(rereads: Bool) async throws(BastionError) -> DataInventory {
        try await archiveWatch.inventory(rereads: rereads)
    }

    /// - Returns: The history files that the WAL archive lacked.
    package func repairArchive(isDryRun: Bool) async throws(BastionError) -> [String] {
        guard let server = await facts().server, !server.isInRecovery else {
            throw BastionError(.unavailable, "this node's server is not the primary", hint: "see `pgbastion status`")
        }
        return try await worker.archivedTimelines.repair(server: server, isDryRun: isDryRun)
    }

    /// Starts it unless it is known. It stops unless this is repeated.
    package func verification(for order: VerificationOrder) throws(BastionError) -> Verification { try verifications.report(for: order) }

    package func cancelVerification() { verifications.cancel() }

    /// Refuses one that is in use.
    package func dropSlot(_ name: String) async throws(BastionError) { try await worker.slots.dropUnusedSlot(name) }

    /// nil until the roles were made here or the secrets were adopted.
    package func secrets() async throws(BastionError) -> PostgresSecrets? { try await worker.secrets() }

    /// A joining node takes the secrets over that it got on the peer link.
    package func adopt(secrets: PostgresSecrets) async throws(BastionError) { try await worker.adopt(secrets) }

    /// Who may open replication and rewind connections; written by `admitMembers`, or with the next settings.
    package func setMemberAddresses(_ addresses: [String]) { worker.members.set(addresses: addresses) }

    /// After the files of `PostgresSettingsInput.certificate` have changed.
    package func readCertificateAgain() async throws(BastionError) { try await worker.applier.readCertificateAgain() }

    /// Puts the latest addresses of `setMemberAddresses` in force.
    package func admitMembers() async throws(BastionError) { try await worker.admitMembers() }

    /// Removes quarantined directories older than `days` or whose own time is over, and the oldest while the disk has less room.
    ///
    /// - Returns: The removed paths, oldest first.
    package func pruneQuarantine(keepingDays days: Int = 7, freePercent: UInt64 = 10) async throws(BastionError) -> [String] {
        let deleted: [String] = try await keeper.prune(keepingDays: days, freePercent: freePercent)
        try await worker.upgradeChecker.deleteAbandonedCopies()
        return deleted
    }

    /// A new reading, or the one that another caller began since.
    private func startedReading() -> Task<PostgresFacts, Never> {
        reading.withLock { reading in
            if let current = reading.current { return current }
            let task = Task { await self.read() }
            reading.current = task
            return task
        }
    }

    private func read() async -> PostgresFacts {
        var facts = await reader.read()
        encryption.complete(&facts)
        readiness.complete(facts: &facts)
        logins.complete(facts: &facts)
        await dependencies.complete(facts: &facts)
        damage.complete(facts: &facts)
        verifications.sweep(facts: facts)
        if facts.server?.receiver != nil, let message = input.keptStream.value {
            facts.readiness?.problems.append(Readiness.Problem(message: message, blocksRestart: false, blocksPromotion: false))
        }
        archiveWatch.complete(facts: &facts)
        timelines.complete(facts: &facts)
        archiveRounds.startIfDue(facts: facts)
        facts.access = access.facts
        reading.withLock { reading in
            reading.current = nil
            reading.last = facts
        }
        return facts
    }

    private func value(of task: Task<PostgresFacts, Never>, by deadline: Deadline) async -> PostgresFacts? {
        await FirstResult.of(within: .milliseconds(Int64(deadline.remainingMilliseconds))) { await task.value }
    }
}

/// A race of one piece of work with a deadline, which the work may outlive.
enum FirstResult {
    static func of<Value: Sendable>(
        within limit: Duration, _ work: @escaping @Sendable () async -> Value
    ) async -> Value? {
        let once = Once<Value>()
        return await withCheckedContinuation { continuation in
            once.wait(continuation)
            let timer = Task {
                try await Task.sleep(for: limit)
                once.end(nil)
            }
            Task {
                let value = await work()
                timer.cancel()
                once.end(value)
            }
        }
    }

    private final class Once<Value: Sendable>: Sendable {
        private let waiting: Mutex<CheckedContinuation<Value?, Never>?> = Mutex(nil)

        func wait(_ continuation: CheckedContinuation<Value?, Never>) { waiting.withLock { $0 = continuation } }

        func end(_ value: Value?) {
            let continuation = waiting.withLock { waiting in
                defer { waiting = nil }
                return waiting
            }
            continuation?.resume(returning: value)
        }
    }
}
