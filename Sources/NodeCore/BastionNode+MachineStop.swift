import ClusterModel
import FailoverCore
import RaftCore

/// The machine goes down, so nobody comes back soon: no restart hold. PostgreSQL ends while its network and its disks are still
/// there, then the node gives its lease up, and another one serves in a moment (GU5, LE10).
extension BastionNode {
    /// Limit: what PostgreSQL gets for its last checkpoint before the guard ends its sessions one by one.
    private static let serverBudget: Int64 = 20_000
    private static let serverLimit = Duration.seconds(40)
    /// Limit: how long the node stays to say what it has, so that another one can be proven to have it as well.
    private static let successorLimit = Duration.seconds(10)

    mutating func beginMachineStop() {
        guard stopping?.endsServer != true else { return }
        stopping = Stopping(since: now, holdID: newHoldID, milliseconds: 0, endsServer: true)
        reportSchedule.requestReport()
        if raft.role == .leader { handOver(to: nil) }
    }

    /// What the agent may still do: say what this node has, and give up its lease.
    static func isLeaving(_ step: AgentStep) -> Bool {
        switch step {
        case .release, .persistPledge, .answerPledge, .act(.inspectStopped), .watchClosely: true
        default: false
        }
    }

    mutating func goOnEndingServer(_ s: inout Stopping) {
        func leave(_ why: String) {
            s.isDone = true
            effects.append(.mayStop(why))
        }
        guard let status = guardStatus else { return leave("no guard answers") }
        guard status.postmasterPID == nil, status.allProcessesGone else {
            if status.checkpointBytes != nil { s.since = now }
            if now.since(s.since) >= BastionNode.serverLimit { return leave("the shutdown of PostgreSQL made no progress for 40 s") }
            return order(.stop(budgetMilliseconds: BastionNode.serverBudget), &s)
        }
        let endedAt = s.serverEndedAt ?? now
        s.serverEndedAt = endedAt
        guard let primary = state.primary, primary.memberID == identity.memberID, state.leases.mode == .timed, state.paused == nil,
            now.since(endedAt) < BastionNode.successorLimit
        else { return leave("PostgreSQL has ended") }
        guard status.state == .armed, status.token == primary.token else { return }
        // The end of its WAL is read first: it proves what a successor needs.
        guard reports[identity.name]?.report.stopped != nil || now.since(endedAt) >= .seconds(2) else { return }
        order(.fence(token: primary.token, reason: "LE10: the machine goes down"), &s)
    }

    private mutating func order(_ order: GuardOrder, _ s: inout Stopping) {
        guard s.askedAt.map({ now.since($0) >= .milliseconds(300) }) ?? true else { return }
        s.askedAt = now
        effects.append(.orderGuard(order))
    }
}
