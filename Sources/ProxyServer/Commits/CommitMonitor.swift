import ClusterModel

/// Asks about the primary's commits for the sessions of one event loop, with one question for all that wait (PX18, PX19).
final class CommitMonitor {
    /// Answers once, from any thread; nil if nobody could tell.
    typealias Source = @Sendable (CommitQuestion, _ answer: @escaping @Sendable (CommitAnswer?) -> Void) -> Void

    /// Limit: how often the server's sessions are read, while there are slow statements.
    private static let surveyInterval: Duration = .milliseconds(200)
    /// Limit: the same for the defaults of new sessions. A survey costs more CPU time than a login.
    private static let loginSurveyInterval: Duration = .seconds(2)

    /// As of the last survey.
    private(set) var quiet: [LoginScope] = []
    /// Timers and answers may outlast it.
    private weak var host: LoopSessions?
    /// Those who came after the question that is under way, whose answer may be too old for them.
    private var waiting: [CommitQuestion: [(CommitAnswer?) -> Void]] = [:]
    private var isSurveyScheduled: Bool = false
    private var surveyedAt: ContinuousClock.Instant?

    init(host: LoopSessions) { self.host = host }

    /// `then` gets an answer that was read after this call.
    func ask(_ question: CommitQuestion, then: @escaping (CommitAnswer?) -> Void) {
        if waiting[question] == nil { send(question, for: [then]) } else { waiting[question]?.append(then) }
    }

    private func send(_ question: CommitQuestion, for askers: [(CommitAnswer?) -> Void]) {
        guard let host else { return }
        waiting[question] = []
        let reply: @Sendable (CommitAnswer?) -> Void = host.loop.callback { [self] (answer: CommitAnswer?) in
            for asker in askers { asker(answer) }
            if let next = waiting.removeValue(forKey: question), !next.isEmpty { send(question, for: next) }
        }
        host.surroundings.commits(question, reply)
    }

    /// - Parameter isUrgent: A session is new, and its defaults are unknown.
    func scheduleSurvey(isUrgent: Bool = false) {
        guard !isSurveyScheduled else { return }
        isSurveyScheduled = true
        host?.loop.schedule(after: isUrgent && isLoginSurveyDue ? .zero : Self.surveyInterval, survey)
    }

    private var isLoginSurveyDue: Bool { surveyedAt.map { $0.duration(to: .now) >= Self.loginSurveyInterval } ?? true }

    private func survey() {
        guard let host else { return }
        isSurveyScheduled = false
        var servers: Set<NodeName> = []
        let includesLogins: Bool = isLoginSurveyDue
        for session in host.allSessions {
            guard let gate = session.gate, let server = gate.primary, session.startup?.replication == StartupMessage.Replication.none
            else { continue }
            if gate.takeSurveyWish(includesLogin: includesLogins) { servers.insert(server) }
            if session.relay.isInFlight || !gate.isSurveyed { scheduleSurvey() }
        }
        for server in servers {
            surveyedAt = .now
            let question: CommitQuestion = CommitQuestion(server: server, subject: .sessions)
            guard waiting[question]?.isEmpty != false else { continue }
            ask(question) { [self] answer in
                guard case .sessions(let processes, let quiet)? = answer else { return }
                self.quiet = quiet
                for session in host.allSessions where session.gate?.primary == server { session.gate?.note(waiting: processes) }
            }
        }
    }
}
