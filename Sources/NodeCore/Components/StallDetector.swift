import ClusterModel
import FailoverCore

/// RA18: detects a stalled disk and a paused process. DE3: and a health check that does not return.
struct StallDetector: Sendable {
    /// Limit: a slower write makes a leader hand over (ST9).
    private static let writeTimeout: Duration = .seconds(1)
    /// Limit: a later wake-up counts as a pause, as does a third of the lease. Hundreds of server processes that exit can cause a shorter
    /// delay just when writes wait for a decision, and neither a lease nor a report expires in it.
    private static let pauseThreshold: Duration = .milliseconds(900)
    /// Limit: the same while nobody can write. A wait then spares no primary, and the phases of an operation have longer timeouts.
    private static let pauseThresholdInOutage: Duration = .milliseconds(2500)
    /// Limit: a check that takes longer is overdue.
    private static let checkMargin: Duration = .seconds(1)

    /// Oldest first.
    private var pendingWrites: [(number: UInt64, since: ClockStamp)] = []
    private var policyNotBefore: ClockStamp?
    private var wasPauseLong: Bool = false
    private var checkedAt: ClockStamp?

    var hasPendingWrite: Bool { !pendingWrites.isEmpty }

    mutating func recordWrite(number: UInt64, now: ClockStamp) { pendingWrites.append((number, now)) }

    mutating func recordPersisted(through number: UInt64) { pendingWrites.removeAll { $0.number <= number } }

    func isDiskStalled(at now: ClockStamp) -> Bool { pendingWrites.first.map { now.since($0.since) > Self.writeTimeout } ?? false }

    /// After a pause the policy waits as long again, but at most one lease. The wait is not extended: a machine that is always slow must
    /// still decide.
    mutating func recordWakeUp(scheduledAt: ClockStamp, lease: Duration, now: ClockStamp) {
        let pause: Duration = now.since(scheduledAt)
        guard pause > min(Self.pauseThreshold, lease / 3) else { return }
        if allowsPolicy(at: now) { (policyNotBefore, wasPauseLong) = (now.advanced(by: min(pause, lease)), false) }
        if pause > Self.pauseThresholdInOutage { wasPauseLong = true }
    }

    mutating func recordCheck(now: ClockStamp) { checkedAt = now }

    /// A check says that a server hangs only at its timeout; this says so sooner, without proving it.
    func isCheckOverdue(interval: Duration, now: ClockStamp) -> Bool {
        checkedAt.map { now.since($0) > interval + Self.checkMargin } ?? false
    }

    /// - Parameter primary: The last report of the primary's node.
    func allowsPolicy(at now: ClockStamp, primary: NodeReport? = nil, isPromoting: Bool = false) -> Bool {
        let isDown: Bool = primary?.guardStatus.map { $0.postmasterPID == nil || !$0.mayBeWritable } ?? false
        if !wasPauseLong, isDown || isPromoting { return true }
        return policyNotBefore.map { now.raw >= $0.raw } ?? true
    }
}
