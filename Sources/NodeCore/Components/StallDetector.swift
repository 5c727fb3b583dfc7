import ClusterModel
import FailoverCore

/// RA18: detects a stalled disk and a paused process. DE3: and a health check that does not return.
struct StallDetector: Sendable {
    /// Limit: a slower write makes a leader hand over (ST9).
    private static let writeTimeout: Duration = .seconds(1)
    /// Limit: a later wake-up counts as a pause.
    private static let pauseThreshold: Duration = .milliseconds(200)
    /// Limit: a check that takes longer is overdue.
    private static let checkMargin: Duration = .seconds(1)

    /// Oldest first.
    private var pendingWrites: [(number: UInt64, since: ClockStamp)] = []
    private var policyNotBefore: ClockStamp?
    private var checkedAt: ClockStamp?

    var hasPendingWrite: Bool { !pendingWrites.isEmpty }

    mutating func recordWrite(number: UInt64, now: ClockStamp) { pendingWrites.append((number, now)) }

    mutating func recordPersisted(through number: UInt64) { pendingWrites.removeAll { $0.number <= number } }

    func isDiskStalled(at now: ClockStamp) -> Bool { pendingWrites.first.map { now.since($0.since) > Self.writeTimeout } ?? false }

    /// After a pause the policy waits one lease. The wait is not extended: a machine that is always slow must still decide.
    mutating func recordWakeUp(scheduledAt: ClockStamp, lease: Duration, now: ClockStamp) {
        if now.since(scheduledAt) > Self.pauseThreshold, allowsPolicy(at: now) { policyNotBefore = now.advanced(by: lease) }
    }

    mutating func recordCheck(now: ClockStamp) { checkedAt = now }

    /// A check says that a server hangs only at its timeout; this says so sooner, without proving it.
    func isCheckOverdue(interval: Duration, now: ClockStamp) -> Bool {
        checkedAt.map { now.since($0) > interval + Self.checkMargin } ?? false
    }

    func allowsPolicy(at now: ClockStamp) -> Bool { policyNotBefore.map { now.raw >= $0.raw } ?? true }
}
