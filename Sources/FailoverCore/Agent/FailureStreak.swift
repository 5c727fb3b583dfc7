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
    /// Another attempt at the latest clone or rewind may succeed: it was not refused, and `pg_rewind` did not reject the data.
    private(set) var isCopyErrorTransient: Bool = false

    mutating func record(action finished: PostgresAction, outcome: PostgresOutcome, now: ClockStamp) {
        var text: String?
        var code: ErrorCode?
        if case .failed(let error) = outcome { (text, code) = (error.message + (error.detail.map { ": \($0)" } ?? ""), error.code) }
        switch finished {
        case .clone:
            (copyError, isCopyErrorTransient) = (text, code.map { $0 != .preconditionFailed && $0 != .invalidConfiguration } ?? false)
        case .rewind: (copyError, isCopyErrorTransient) = (text, code == .unavailable)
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
