import ClusterModel
import FailoverCore

/// PR8: keeps refusals from filling the decision record.
struct RefusalThrottle: Sendable {
    /// Limit: a policy refusal is recorded once it has not changed for this long.
    private static let settleTime: Duration = .seconds(3)
    /// Limit: at most one refused request is recorded in this time.
    private static let requestInterval: Duration = .seconds(1)

    private var current: String = ""
    private var currentSince: ClockStamp?
    private var recorded: String = ""
    private var requestRecordedAt: ClockStamp?

    /// - Returns: Whether to record the refusal now.
    mutating func admitPolicyRefusal(_ text: String, now: ClockStamp) -> Bool {
        if current != text {
            current = text
            currentSince = now
        }
        guard let since = currentSince, now.since(since) >= Self.settleTime, recorded != current else { return false }
        recorded = current
        return true
    }

    mutating func clearPolicyRefusal() { (current, recorded) = ("", "") }

    /// - Returns: Whether to record the refusal.
    mutating func admitRequestRefusal(now: ClockStamp) -> Bool {
        if let requestRecordedAt, now.since(requestRecordedAt) < Self.requestInterval { return false }
        requestRecordedAt = now
        return true
    }
}
