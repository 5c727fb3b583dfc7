import ClusterModel
import FailoverCore
import RaftCore

/// Checks what must hold after every step, and halts the node otherwise. It is enabled in tests, simulations and debug builds.
struct InvariantChecker: Sendable {
    let isEnabled: Bool
    private var hasHalted: Bool = false

    init(isEnabled: Bool) { self.isEnabled = isEnabled }

    var isDue: Bool { isEnabled && !hasHalted }

    mutating func halt(broken: String) -> NodeEffect {
        hasHalted = true
        return .halt(.internal, "broken invariant: \(broken)")
    }

    static func brokenInvariant(raft: RaftNode, ledger: LeaseLedger?, state: ClusterState, unanswered: Int, membershipIndex: LogIndex)
        -> String?
    {
        if let broken = raft.brokenInvariant ?? ledger?.brokenInvariant(state) { return broken }
        let leads = raft.role == .leader
        guard ledger?.term == (leads ? raft.term.rawValue : nil) else {
            return "the ledger is of term \(ledger?.term ?? 0), the \(raft.role) of term \(raft.term) (LE8)"
        }
        guard leads || unanswered == 0 else { return "\(unanswered) proposals wait for an answer on a \(raft.role)" }
        guard membershipIndex <= raft.appliedIndex else { return "a membership counts before its entry is applied" }
        return nil
    }

    static func brokenInvariant(effect: NodeEffect, state: ClusterState, member: MemberID, pledgedBallot: FencingToken) -> String? {
        switch effect {
        case .orderGuard(.promote(let token)):
            let isAppointed = state.primary.map { $0.token == token && $0.memberID == member && $0.phase != .ended } ?? false
            return isAppointed ? nil : "a promotion under token \(token) is ordered, which this node does not have (D1)"
        case .send(_, .node(.pledge(let pledge)), _):
            return pledge.ballot <= pledgedBallot ? nil : "ballot \(pledge.ballot) is answered before it is durable (SE3)"
        default: return nil
        }
    }
}
