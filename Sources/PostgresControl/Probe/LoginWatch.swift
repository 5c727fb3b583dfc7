import ClusterModel
import Host
import Synchronization

/// DE12: tests whether the server accepts a new session, which the health check's open session cannot show. The health check never waits
/// for it.
final class LoginWatch: Sendable {
    /// Limit: between two logins, after one that worked and after one that failed. A login costs the server a few milliseconds.
    private static let interval: Duration = .seconds(10)
    private static let failureInterval: Duration = .milliseconds(900)

    private let tester: LoginTester
    private let dataDirectory: String
    private let check: BackgroundCheck = BackgroundCheck()
    private let refusal: Mutex<LoginRefusal?> = Mutex(nil)

    init(input: PostgresSettingsInput) {
        tester = LoginTester(input: input)
        dataDirectory = input.dataDirectory
    }

    func complete(facts: inout PostgresFacts) {
        let known: LoginRefusal? = refusal.withLock { $0 }
        if let known, known.postmasterPID == DataDirectory.postmasterPID(dataDirectory) { facts.loginRefusal = known }
        // DE3 has its own rule for a postmaster that a signal has stopped.
        let answersOpenSessions: Bool = facts.server != nil && facts.stoppedMilliseconds == nil
        check.startIfDue(interval: known == nil ? Self.interval : Self.failureInterval) { [self] in
            let next: LoginRefusal? = await tester.test(answersOpenSessions: answersOpenSessions)
            refusal.withLock { $0 = next }
        }
    }
}

/// Logs in, on a queue of its own, and counts the failures in a row.
private actor LoginTester {
    private let input: PostgresSettingsInput
    private let session: SQLSession
    private let executor: QueueExecutor
    private var streak: (postmasterPID: Int32, since: ContinuousClock.Instant, count: Int)?

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput) {
        self.input = input
        executor = QueueExecutor(label: "pgbastion.login")
        session = SQLSession(label: "login", executor: executor) {
            var parameters: [String: String] = LocalConnection.parameters(input)
            // A library that fails to load is a setting's fault, which the readiness check reports.
            parameters["options"] = (parameters["options"] ?? "") + " -c session_preload_libraries= -c local_preload_libraries="
            return parameters
        }
    }

    func test(answersOpenSessions: Bool) async -> LoginRefusal? {
        guard let pid = DataDirectory.postmasterPID(input.dataDirectory), let fault = await fault(answersOpenSessions: answersOpenSessions)
        else {
            streak = nil
            return nil
        }
        var next: (postmasterPID: Int32, since: ContinuousClock.Instant, count: Int) = (pid, .now, 1)
        if let streak, streak.postmasterPID == pid { next = (pid, streak.since, streak.count + 1) }
        streak = next
        return LoginRefusal(
            postmasterPID: pid, cause: fault.cause, reason: fault.reason, count: next.count,
            milliseconds: (ContinuousClock.now - next.since).inMilliseconds)
    }

    private func fault(answersOpenSessions: Bool) async -> LoginFault? {
        // A fast shutdown has ended the open sessions, and ends by itself. A smart one waits for them, and so for the health check's.
        let status: String? = PostmasterPIDFile(dataDirectory: input.dataDirectory)?.status
        let isStopping: Bool = status == "stopping" && answersOpenSessions
        guard status == "ready" || isStopping else { return nil }
        do throws(SQLFailure) {
            _ = try await session.run("", within: input.healthTimeout)
            await session.close()
            return nil
        } catch {
            await session.close()
            if error.login != nil { return LoginFault(failure: error, isStopping: isStopping) }
            // The cause may also be libpq's, a lock on a catalog, or a socket file that applications do not use.
            return Knock(input).flatMap { LoginFault(answer: $0.answer(by: .after(.seconds(1))), answersOpenSessions: answersOpenSessions) }
        }
    }
}
