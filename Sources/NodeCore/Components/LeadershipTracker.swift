import ClusterModel
import FailoverCore
import RaftCore

/// Who leads, as last seen by this node, and when it last heard from a leader or tried to transfer leadership.
struct LeadershipTracker: Sendable {
    enum LeaderChange {
        case unchanged
        /// The leader was lost, is the first one seen, or came back.
        case availability
        case replaced
    }

    private(set) var isLeading: Bool = false
    private(set) var lastContact: ClockStamp?
    private var leader: ServerID?
    /// Outlasts periods without a leader.
    private var lastKnownLeader: ServerID?
    private var leadingSince: ClockStamp?
    private var transferAttemptedAt: ClockStamp?

    mutating func observe(leader current: ServerID?) -> LeaderChange {
        guard current != leader else { return .unchanged }
        leader = current
        guard let current, current != lastKnownLeader else { return .availability }
        let isFirst: Bool = lastKnownLeader == nil
        lastKnownLeader = current
        return isFirst ? .availability : .replaced
    }

    mutating func recordContact(now: ClockStamp) { lastContact = now }

    mutating func beginLeading(now: ClockStamp) {
        isLeading = true
        leadingSince = now
    }

    mutating func endLeading() { isLeading = false }

    func hasLed(for duration: Duration, now: ClockStamp) -> Bool { leadingSince.map { now.since($0) >= duration } ?? false }

    func mayTransfer(cooldown: Duration, now: ClockStamp) -> Bool { transferAttemptedAt.map { now.since($0) >= cooldown } ?? true }

    mutating func recordTransferAttempt(now: ClockStamp) { transferAttemptedAt = now }
}
