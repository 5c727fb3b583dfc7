import ClusterModel
import FailoverCore
import RaftCore

/// Who leads, as last seen by this node, and when it last heard from a leader or tried to transfer leadership.
struct LeadershipTracker: Sendable {
    /// Limit: a member that has not answered for so many Raft ticks may have failed.
    private static let silentTicks: Int = 50

    /// Limit: an ordinary election ends sooner.
    private static let leaderlessLimit: Duration = .milliseconds(1_500)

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

    /// No leader was heard for `leases.wait` (PX2).
    func isCutOff(leases: LeaseTerms, now: ClockStamp) -> Bool {
        lastContact.map { now.since($0) > .milliseconds(leases.waitMilliseconds) } ?? true
    }

    /// PX19: tells the proxy of a lost leader long before `isCutOff` does.
    func annotate(table: RoutingTable, now: ClockStamp) -> RoutingTable {
        var table: RoutingTable = table
        if !isLeading, let lastContact, now.since(lastContact) > Self.leaderlessLimit { table.lacksLeader = true }
        return table
    }

    /// RA17: the caught-up voter to which a leader on the primary's node or in its site hands over.
    func successorAwayFromPrimary(state: ClusterState, raft: RaftNode, reports: [NodeName: TimedReport], now: ClockStamp) -> ServerID? {
        guard state.operation == nil, state.hold == nil, hasLed(for: .seconds(10), now: now), mayTransfer(cooldown: .seconds(60), now: now)
        else { return nil }
        // The primary may have failed, and a transfer restarts the wait for its lease (LE8).
        let primary = state.primary.map { ServerID(rawValue: $0.memberID.rawValue) }
        if let primary, primary != raft.id, raft.progress[primary]?.ticksSinceContact ?? 0 >= Self.silentTicks { return nil }
        let placement: LeaderPlacement = LeaderPlacement(state: state, voters: Array(raft.membership.voters))
        return placement.successors(of: MemberID(rawValue: raft.id.rawValue)).first { server in
            guard let progress = raft.progress[server] else { return false }
            return !progress.isLearner && progress.ticksSinceContact < Self.silentTicks && progress.matchIndex == raft.lastIndex
                && state.node(MemberID(rawValue: server.rawValue)).flatMap { reports[$0.name] }
                    .map { now.since($0.at) < .seconds(1) } ?? false
        }
    }
}
