import ClusterModel
import FailoverCore
import RaftCore

/// Decides when the daemon may exit.
///
/// PR6: when only the daemon stops, a primary takes a restart hold, so that its server keeps running. GU5, LE10: when the machine goes
/// down, PostgreSQL is stopped while network and disks still work, and then the lease is released.
struct ShutdownCoordinator: Sendable {
    private struct Stopping: Sendable {
        var since: ClockStamp
        var holdID: UInt64
        /// LE3: the first request with this id; the hold counts from it.
        var firstAskedAt: ClockStamp?
        var askedAt: ClockStamp?
        /// As asked first: a reload in between changes nothing.
        var milliseconds: Int64
        /// The machine goes down.
        var endsServer = false
        var serverEndedAt: ClockStamp?
        /// AG28: the primary's stop is not recorded or complete yet, so this member must still vote.
        var isNeeded: Bool = false
        /// AG28: the primary starts again in place, so its lease is not released.
        var keepsToken: Bool = false
        var isGranted = false
        var isDone = false
    }

    /// Limit: what PostgreSQL gets for its last checkpoint before the guard ends its sessions one by one.
    private static let serverBudget: Int64 = 20_000
    private static let serverLimit: Duration = .seconds(40)
    /// Limit: how long the node stays to report its WAL position, so that a successor can be proven to have reached it.
    private static let successorLimit: Duration = .seconds(10)

    private let member: MemberID
    private var stopping: Stopping?

    init(member: MemberID) { self.member = member }

    var isStopping: Bool { stopping != nil }
    var isDone: Bool { stopping?.isDone == true }

    /// - Returns: false if a stop has begun already.
    mutating func beginDaemonStop(holdID: UInt64, holdMilliseconds: Int64, now: ClockStamp) -> Bool {
        guard stopping == nil else { return false }
        stopping = Stopping(since: now, holdID: holdID, milliseconds: holdMilliseconds)
        return true
    }

    /// Replaces a stop of the daemon alone.
    ///
    /// - Returns: false if it has begun already.
    mutating func beginMachineStop(holdID: UInt64, now: ClockStamp) -> Bool {
        guard stopping?.endsServer != true else { return false }
        stopping = Stopping(since: now, holdID: holdID, milliseconds: 0, endsServer: true)
        return true
    }

    /// While the machine goes down, the agent may only report what this node has and release its lease.
    func allows(_ step: AgentStep) -> Bool {
        switch step {
        case .release, .persistPledge, .answerPledge, .act(.inspectStopped), .watchClosely: true
        default: stopping?.endsServer != true
        }
    }

    /// - Returns: The hold to ask the leader for.
    mutating func advance(
        observed: ClusterObservation, guardStatus: GuardStatus?, effects: inout [NodeEffect]
    ) -> HoldRequest? {
        guard var stop = stopping, !stop.isDone else { return nil }
        defer { stopping = stop }
        let (state, now, isLeader): (ClusterState, ClockStamp, Bool) = (observed.state, observed.now, observed.raft.role == .leader)
        let unlogged: UnloggedStop = UnloggedStop(
            state: state, reports: observed.reports.byNode, maximumAge: observed.settings.reportMaxAge + .seconds(1), now: now)
        let limit: Duration = state.primary?.memberID == member ? Self.successorLimit : Self.serverLimit
        let isNeeded: Bool = now.since(stop.since) < limit && unlogged.needs(member: member, after: now.since(stop.since))
        if stop.endsServer {
            (stop.isNeeded, stop.keepsToken) = (isNeeded, unlogged.applies)
            stopServer(&stop, observed: observed, guardStatus: guardStatus, effects: &effects)
            return nil
        }
        let holds = guardStatus?.state == .primary && guardStatus?.token == state.primary?.token && state.leases.mode == .timed
        if isNeeded, !holds || stop.isGranted {
            return nil
        } else if !holds && now.since(stop.since) >= .milliseconds(isLeader ? 1500 : 0) {
            stop.isDone = true
            effects.append(.mayStop("this node holds no lease"))
        } else if stop.isGranted, guardStatus?.holdID == stop.holdID {
            stop.isDone = true
            effects.append(.mayStop("a restart hold is in force"))
        } else if now.since(stop.since) >= .seconds(5) {
            stop.isDone = true
            // LE15: no daemon will ask for a lease, and the offline recovery commands need a server that has ended.
            if guardStatus?.isSuspended == true { effects.append(.orderGuard(.stop(budgetMilliseconds: 0))) }
            effects.append(.mayStop("no restart hold within 5 s"))
        } else if holds, stop.askedAt.map({ now.since($0) >= .milliseconds(300) }) ?? true {
            stop.askedAt = now
            stop.firstAskedAt = stop.firstAskedAt ?? now
            return HoldRequest(id: stop.holdID, milliseconds: stop.milliseconds, isOrdered: false)
        }
        return nil
    }

    /// - Returns: nil if the hold is not the one of this stop.
    mutating func recordHoldGranted(id: UInt64, token: FencingToken) -> GuardOrder? {
        guard let current = stopping, current.holdID == id, let askedAt = current.firstAskedAt else { return nil }
        stopping?.isGranted = true
        return .hold(id: id, token: token, requestedAt: askedAt, durationMilliseconds: current.milliseconds)
    }

    private func stopServer(_ stop: inout Stopping, observed: ClusterObservation, guardStatus: GuardStatus?, effects: inout [NodeEffect]) {
        let (state, now, node): (ClusterState, ClockStamp, NodeName) = (observed.state, observed.now, observed.identity.name)
        let report: NodeReport? = observed.reports[node]?.report
        let knowsEndOfWAL: Bool = report?.stopped != nil
        func leave(_ why: String) {
            guard !stop.isNeeded else { return }
            stop.isDone = true
            effects.append(.mayStop(why))
        }
        guard let status = guardStatus else { return leave("no guard answers") }
        guard status.postmasterPID == nil, status.allProcessesGone else {
            if status.checkpointBytes != nil { stop.since = now }
            if now.since(stop.since) >= Self.serverLimit { return leave("the shutdown of PostgreSQL made no progress for 40 s") }
            var plan: ShutdownPlan? = ShutdownPlan(state: state, node: node, server: report?.facts?.server) { observed.reports[$0]?.report }
            // The other machines may be going down too.
            plan?.hurriesArchiver = false
            return order(.stop(budgetMilliseconds: Self.serverBudget, plan: plan), &stop, now: now, effects: &effects)
        }
        let endedAt = stop.serverEndedAt ?? now
        stop.serverEndedAt = endedAt
        guard let primary = state.primary, primary.memberID == member, state.leases.mode == .timed, state.paused == nil,
            now.since(endedAt) < Self.successorLimit
        else { return leave("PostgreSQL has ended") }
        if stop.keepsToken { return knowsEndOfWAL ? leave("PostgreSQL has ended, and will start again in place") : () }
        guard status.state == .armed, status.token == primary.token else { return }
        // The end of its WAL is read first: it proves what a successor needs.
        guard knowsEndOfWAL || now.since(endedAt) >= .seconds(2) else { return }
        order(.fence(token: primary.token, reason: "LE10: the machine goes down"), &stop, now: now, effects: &effects)
    }

    private func order(_ order: GuardOrder, _ stop: inout Stopping, now: ClockStamp, effects: inout [NodeEffect]) {
        guard stop.askedAt.map({ now.since($0) >= .milliseconds(300) }) ?? true else { return }
        stop.askedAt = now
        effects.append(.orderGuard(order))
    }
}
