import AccessRules
import NIOCore

/// The logins that wait for roles of one server. Each role is asked for once, in order of arrival.
struct RoleLookupQueue: Sendable {
    struct Waiter: Sendable {
        var deadline: ContinuousClock.Instant
        let reply: @Sendable (RoleCredentials?) -> Void
    }

    /// Limit: questions under way. They fit into the socket of a stalled daemon, and take half of the requests that a member serves at a
    /// time.
    static let window: Int = 32
    /// Limit: after a failed lookup. A login that waits may hold the very connection slot that the server's daemon needs to answer.
    static let patience: Duration = .seconds(20)

    private var waiters: [RoleQuestion: [Waiter]] = [:]
    private var unasked: CircularBuffer<RoleQuestion> = CircularBuffer()
    private var waiterCount: Int = 0

    /// - Returns: false if `limit` others wait.
    mutating func add(waiter: Waiter, for question: RoleQuestion, limit: Int) -> Bool {
        guard waiterCount < limit else { return false }
        if waiters[question] == nil { unasked.append(question) }
        waiters[question, default: []].append(waiter)
        waiterCount += 1
        return true
    }

    /// The caller owes a `noteAnswer` or a `noteFailure` for each question.
    mutating func takeDue(at now: ContinuousClock.Instant) -> (questions: [RoleQuestion], expired: [Waiter]) {
        var (questions, expired): ([RoleQuestion], [Waiter]) = ([], [])
        while waiters.count - unasked.count < Self.window, let question = unasked.popFirst() {
            let all: [Waiter] = waiters[question] ?? []
            let remaining: [Waiter] = all.filter { $0.deadline > now }
            expired += all.filter { $0.deadline <= now }
            waiters[question] = remaining.isEmpty ? nil : remaining
            if !remaining.isEmpty { questions.append(question) }
        }
        waiterCount -= expired.count
        return (questions, expired)
    }

    /// - Returns: Those who waited for it.
    mutating func noteAnswer(to question: RoleQuestion) -> [Waiter] {
        let answered: [Waiter] = waiters.removeValue(forKey: question) ?? []
        waiterCount -= answered.count
        return answered
    }

    /// It is asked again after the others.
    mutating func noteFailure(of question: RoleQuestion, at now: ContinuousClock.Instant) {
        waiters[question] = waiters[question, default: []].map { Waiter(deadline: min($0.deadline, now + Self.patience), reply: $0.reply) }
        unasked.append(question)
    }
}
