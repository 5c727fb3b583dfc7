import ClusterModel

/// Consecutive failures of one action. The agent keeps retrying, but a command that waits for the action ends with its error.
struct FailureStreak: Sendable {
    private static let attempts: Int = 3
    /// Outlasts a restart of the source.
    private static let minimumDuration: Duration = .seconds(10)

    private var action: PostgresAction?
    private var count: Int = 0
    private var since: ClockStamp?
    /// The latest error, once the action has failed often and long enough.
    private(set) var persistentError: String?
    /// Why the latest clone or rewind failed; nil if it succeeded.
    private(set) var copyError: String?

    mutating func record(action finished: PostgresAction, outcome: PostgresOutcome, now: ClockStamp) {
        var text: String?
        if case .failed(let error) = outcome { text = error.message + (error.detail.map { ": \($0)" } ?? "") }
        switch finished {
        case .clone, .rewind: copyError = text
        default: break
        }
        guard let text else {
            if finished == action { (action, persistentError) = (nil, nil) }
            return
        }
        if finished != action { (action, count, since) = (finished, 0, now) }
        count += 1
        let isPersistent: Bool = count >= Self.attempts && now.since(since ?? now) >= Self.minimumDuration
        persistentError = isPersistent ? text : nil
    }
}
