import ClusterModel
import Host

/// Runs the readiness check in a new session: when the server or one of its configuration files has changed, and otherwise seldom.
/// It has a queue of its own, so a hung tablespace delays no health check.
actor ReadinessInspector {
    /// Limit: between two checks, without and with a problem.
    private static let interval: Duration = .seconds(15)
    private static let problemInterval: Duration = .seconds(2)
    /// Limit: between two sessions while the server writes no WAL and no file changes. A session costs more than all else in that time.
    private static let idleSessionInterval: Duration = .seconds(120)

    private let input: PostgresSettingsInput
    private let programs: ProgramRunner
    private let session: SQLSession
    private let executor: QueueExecutor
    private var result: Readiness = Readiness()
    private var last: (at: ContinuousClock.Instant, start: String?, isSettled: Bool)?
    private var stamps: [String: FileStamp?] = [:]
    private var settings: (generation: String, value: ReadinessQuery.Settings)?
    /// PostgreSQL's verdict on the values that a reload could not apply; no error means that they only need a restart.
    private var verdict: (values: [String], error: String?) = ([], nil)
    /// Where PostgreSQL's log ended when replication last worked.
    private var logEnd: (file: String, size: Int)?
    /// Known while replication does not work.
    private var language: LogLanguage?
    /// What the last session found, and the server's state at that time.
    private var asked: (at: ContinuousClock.Instant, state: [String?], answer: ReadinessQuery.Answer, settings: ReadinessQuery.Settings)?

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput, programs: ProgramRunner) {
        self.input = input
        self.programs = programs
        executor = QueueExecutor(label: "pgbastion.readiness")
        session = SQLSession(label: "readiness", executor: executor) { LocalConnection.parameters(input, timeout: input.healthTimeout) }
    }

    /// - Parameter server: nil when it does not answer.
    func inspect(server: ServerFacts?) async -> Readiness {
        let haveFilesChanged: Bool = stamps.contains { FileStamp($0.key) != $0.value }
        if haveFilesChanged { settings = nil }
        guard let server else {
            // What keeps it from starting is still so, until somebody edits the files.
            result = Readiness(problems: haveFilesChanged ? [] : result.problems.filter(\.blocksRestart))
            last = nil
            return result
        }
        result.replicationError = replicationError(isWaitingForWAL: server.isInRecovery && server.receiver?.status != "streaming")
        let isDue: Bool =
            last.map {
                let interval: Duration = $0.isSettled ? ReadinessInspector.interval : ReadinessInspector.problemInterval
                return $0.start != server.postmasterStartedAt || ContinuousClock.now - $0.at >= interval
            } ?? true
        guard isDue || haveFilesChanged else { return result }
        if haveFilesChanged || last?.isSettled != true { asked = nil }
        let position: LSN? = server.flushLSN ?? server.replayedLSN
        let state: [String?] = [server.postmasterStartedAt, input.filesReadAt.value, position?.description, "\(server.connections)"]
        await check(state: state, haveFilesChanged: haveFilesChanged)
        // A reload usually follows an edit, and changes the running values.
        last = (.now, server.postmasterStartedAt, result.problems.isEmpty && !haveFilesChanged)
        return result
    }

    private func replicationError(isWaitingForWAL: Bool) -> String? {
        let log = ServerLog(input: input)
        let file: String = log.currentFile
        guard isWaitingForWAL, let logEnd else {
            (logEnd, language) = ((file, FileStatus(of: file)?.size ?? 0), nil)
            return nil
        }
        let text: String = ServerLog.text(of: file, after: file == logEnd.file ? logEnd.size : 0)
        if let english = ServerLog.replicationError(in: text) { return english }
        // Not in the first seconds, in which a failover may need the processor.
        if language == nil, text.count(where: \.isNewline) > 10 { language = log.language }
        return language.flatMap { ServerLog.replicationError(in: text, language: $0) }
    }

    /// - Parameter state: Changes with whatever a session would see, apart from the files.
    private func check(state: [String?], haveFilesChanged: Bool) async {
        guard let version = DataDirectory.version(input.dataDirectory) else { return }
        // Taken first, so that an edit during the check causes another one.
        stamps = Dictionary(uniqueKeysWithValues: stamps.keys.map { ($0, FileStamp($0)) })
        if asked.map({ $0.state != state || ContinuousClock.now - $0.at >= Self.idleSessionInterval }) ?? true {
            asked = nil
            do {
                asked = try await ask(version: version).map { (.now, state, $0.answer, $0.settings) }
            } catch {
                // DE12: a refused login must not hide that the server would not start again.
                let kept: [Readiness.Problem] = error.login == nil || haveFilesChanged ? [] : result.problems.filter(\.blocksRestart)
                if let problem = ReadinessInspector.problem(of: error) { result.problems = kept + [problem] }
            }
            await session.close()
        }
        guard let (_, _, answer, running) = asked else { return }
        for file in answer.files where stamps[file] == nil { stamps.updateValue(FileStamp(file), forKey: file) }
        let files: StartRequirements = StartRequirements(
            input: input, nextValues: answer.nextValues, libraryDirectory: running.libraryDirectory)
        let invalid: [Readiness.Problem] = await invalidValue(in: answer).map { [$0] } ?? []
        result.problems = (answer.problems + invalid + files.problems).prefix(10).map { (problem: Readiness.Problem) -> Readiness.Problem in
            var short: Readiness.Problem = problem
            short.message = String(problem.message.prefix(400)).trimmedLine
            return short
        }
        if answer.areFilesValid { result.settings = running.values }
    }

    /// The settings are a third of the cost, so they are read again only when they may have changed.
    private func ask(
        version: PostgresVersion
    ) async throws(SQLFailure) -> (answer: ReadinessQuery.Answer, settings: ReadinessQuery.Settings)? {
        let query: ReadinessQuery = ReadinessQuery(version: version, replicationUser: input.replicationUser)
        let tables: [SQLTable] = try await session.run(query.batch, within: input.healthTimeout)
        guard let answer = ReadinessQuery.read(tables: tables) else { return nil }
        if let known = settings, known.generation == answer.settingsGeneration { return (answer, known.value) }
        let settingsTables: [SQLTable] = try await session.run(ReadinessQuery.settingsBatch, within: input.healthTimeout)
        guard let fresh = ReadinessQuery.readSettings(tables: settingsTables) else { return nil }
        settings = answer.areFilesValid ? (answer.settingsGeneration, fresh) : nil
        return (answer, fresh)
    }

    /// A server that is slow, starting or stopping says nothing about its readiness.
    private static func problem(of failure: SQLFailure) -> Readiness.Problem? {
        if let (state, reason) = failure.login, !state.hasPrefix("57") {
            // A replica that is merely full of readers is as good a primary as any.
            return Readiness.Problem(message: LoginRefusal.prefix + reason, blocksRestart: false, blocksPromotion: state != "53300")
        }
        // Classes 58 and F0: a configuration file cannot be read at all. 42501: not by this user.
        guard let state = failure.state, state.hasPrefix("58") || state.hasPrefix("F0") || state == "42501" else { return nil }
        return Readiness.Problem(message: failure.message, blocksRestart: true, blocksPromotion: true)
    }

    /// `postgres -C` reads the files as a start does.
    private func invalidValue(in answer: ReadinessQuery.Answer) async -> Readiness.Problem? {
        if answer.unappliedValues.isEmpty { verdict = ([], nil) }
        if verdict.values != answer.unappliedValues {
            do {
                let run = try await programs.show(setting: "port", dataDirectory: input.dataDirectory, configFile: answer.configFile)
                let reason: String = ServerLog.failure(in: run.errors.joined(separator: "\n")) ?? run.status
                verdict = (answer.unappliedValues, run.succeeded ? nil : reason)
            } catch {
                // `StartRequirements` reports a missing program; after a timeout the next check tries again.
                return nil
            }
        }
        return verdict.error.map { Readiness.Problem(message: $0, blocksRestart: true, blocksPromotion: false) }
    }
}
