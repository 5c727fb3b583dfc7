import ClusterModel
import FailoverCore
import RaftCore

/// The conditions on the cluster under which a node is calm, and evaluates agent, policy and routing only rarely.
enum CalmCheck {
    /// A calm node has heard of everybody within this time. An evaluation later it still is before reports count as old (DE7).
    private static let freshness: Duration = .milliseconds(800)

    static func isSettled(state: ClusterState) -> Bool {
        guard state.cluster != nil, state.operation == nil, state.hold == nil, state.barrier == nil, state.synchronous.isSettled,
            state.leases.waitMilliseconds == state.leases.durationMilliseconds, state.postgresUpgrade?.isRunning != true
        else { return false }
        return !state.directives.contains(where: \.isOpen) && (state.primary?.phase == .serving || state.isStandby)
    }

    /// Every server answers, and all but the primary's stream.
    static func isServing(state: ClusterState, reports: ReportStore, isLeader: Bool, now: ClockStamp) -> Bool {
        let oldest = isLeader ? freshness : freshness + EvaluationScheduler.calmInterval
        return state.dataNodes.allSatisfy { node in
            guard node.standing == .ready, let timed = reports[node.name], now.since(timed.at) <= oldest,
                let facts = timed.report.facts, facts.server != nil, facts.storage == .healthy, !facts.refusesSessions
            else { return false }
            return timed.report.isFollowing || node.name == state.primary?.node
        }
    }

    static func isLeaderCalm(reports: ReportStore, term: Term, now: ClockStamp) -> Bool {
        guard let report = reports.freshLeaderReport(term: term, now: now), let leaderReportAt = reports.leaderReportAt else {
            return false
        }
        return now.since(leaderReportAt) <= freshness && report.orders.isEmpty && !report.splitBrain
    }

    /// A primary that renews in time has more than half of its lease left (DE2).
    static func isLeaseRenewed(state: ClusterState, ledger: LeaseLedger?, now: ClockStamp) -> Bool {
        guard let primary = state.primary, let expiry = ledger?.expiry(of: primary.token, state: state) else { return true }
        return expiry.since(now) > .milliseconds(state.leases.waitMilliseconds / 2)
    }
}
