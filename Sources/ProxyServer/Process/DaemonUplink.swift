import AccessRules
import ClusterModel
import Dispatch
import Synchronization

/// What the event loops of a proxy process tell and ask the daemon, which may be away.
final class DaemonUplink: Sendable {
    typealias Channel = ControlChannel<ProxyOrder, ProxyNews>

    private struct State {
        var channel: Channel?
        var events: [ProxyEvent: Int] = [:]
        var isFlushScheduled: Bool = false
        var questions: [Int: (question: RoleQuestion, answer: @Sendable (RoleCredentials?) -> Void)] = [:]
        var slotQuestions: [Int: @Sendable (SlotGrant?) -> Void] = [:]
        var commitQuestions: [Int: @Sendable (CommitAnswer?) -> Void] = [:]
        var lastQuestionID: Int = 0
    }

    /// Limit: different events that wait for the daemon.
    private static let eventLimit: Int = 4_096
    private static let flushDelay: DispatchTimeInterval = .milliseconds(200)
    /// Limit: a question outlasts a stall or a restart of the daemon for as long as a login does.
    private static let questionTimeout: DispatchTimeInterval = .seconds(60)
    /// Limit: new sessions wait for the answer.
    private static let slotTimeout: DispatchTimeInterval = .seconds(1)
    /// Limit: a question about commits is asked again after this time.
    private static let commitTimeout: DispatchTimeInterval = .seconds(3)

    private let state: Mutex<State> = Mutex(State())

    func setChannel(_ channel: Channel?) {
        state.withLock { state in
            state.channel = channel
            for (id, open) in state.questions { channel?.send(.askRole(id: id, open.question)) }
        }
        flush()
    }

    /// A message for each connection would cost more than the connection, so the common events wait until the daemon asks.
    func note(_ event: ProxyEvent) {
        switch event {
        // The daemon derives its gauges from `ProxyActivity`.
        case .closed, .joined, .parted, .held: return
        case .accepted: state.withLock { $0.events[event, default: 0] += 1 }
        case .reached: state.withLock { $0.channel }?.send(.events([event: 1]))
        case .routingFailed, .cut, .holdEnded, .refused, .moved, .notMoved, .queued, .certificateUnusable:
            let wasScheduled: Bool = state.withLock { state in
                if state.events.count < Self.eventLimit || state.events[event] != nil { state.events[event, default: 0] += 1 }
                return exchange(&state.isFlushScheduled, with: true)
            }
            if !wasScheduled { DispatchQueue.global().asyncAfter(deadline: .now() + Self.flushDelay) { self.flush() } }
        }
    }

    func flush() {
        state.withLock { state in
            state.isFlushScheduled = false
            if let channel = state.channel, !state.events.isEmpty { channel.send(.events(exchange(&state.events, with: [:]))) }
        }
    }

    func ask(_ question: RoleQuestion, answer: @escaping @Sendable (RoleCredentials?) -> Void) {
        let id: Int = state.withLock { state in
            state.lastQuestionID += 1
            state.questions[state.lastQuestionID] = (question, answer)
            state.channel?.send(.askRole(id: state.lastQuestionID, question))
            return state.lastQuestionID
        }
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.questionTimeout) { self.answer(id: id, with: nil) }
    }

    func askSlots(_ question: SlotQuestion, answer: @escaping @Sendable (SlotGrant?) -> Void) {
        let id: Int = state.withLock { state in
            state.lastQuestionID += 1
            state.slotQuestions[state.lastQuestionID] = answer
            state.channel?.send(.askSlots(id: state.lastQuestionID, question))
            return state.lastQuestionID
        }
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.slotTimeout) { self.answerSlots(id: id, with: nil) }
    }

    func answerSlots(id: Int, with grant: SlotGrant?) { state.withLock { $0.slotQuestions.removeValue(forKey: id) }?(grant) }

    func askCommits(_ question: CommitQuestion, answer: @escaping @Sendable (CommitAnswer?) -> Void) {
        let id: Int? = state.withLock { state in
            guard let channel = state.channel else { return nil }
            state.lastQuestionID += 1
            state.commitQuestions[state.lastQuestionID] = answer
            channel.send(.askCommits(id: state.lastQuestionID, question))
            return state.lastQuestionID
        }
        guard let id else { return answer(nil) }
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.commitTimeout) { self.answerCommits(id: id, with: nil) }
    }

    func answerCommits(id: Int, with answer: CommitAnswer?) { state.withLock { $0.commitQuestions.removeValue(forKey: id) }?(answer) }

    func answer(id: Int, with credentials: RoleCredentials?) {
        state.withLock { $0.questions.removeValue(forKey: id) }?.answer(credentials)
    }
}
