import ClusterModel
import FailoverCore
import RaftCore

/// What holds after every step of a node, whatever came in. A broken one halts the node with its sentence, in tests, simulated runs and
/// debug builds of the daemon; a released daemon does not look.
extension BastionNode {
    mutating func checkInvariants() {
        guard checksInvariants, !isRemoved, !isContradicted,
            let broken = raft.brokenInvariant ?? ledger?.brokenInvariant(state) ?? brokenInvariant
        else { return }
        isContradicted = true
        effects.append(.halt(.internal, "broken invariant: \(broken)"))
    }

    /// After every entry.
    mutating func checkInvariants(after before: ClusterState) {
        guard let broken = state.brokenInvariant(after: before) else { return }
        effects.append(.halt(.internal, "broken invariant at entry \(raft.appliedIndex): \(broken)"))
    }

    private var brokenInvariant: String? {
        let leads = raft.role == .leader
        guard ledger?.term == (leads ? raft.term.rawValue : nil) else {
            return "the ledger is of term \(ledger?.term ?? 0), the \(raft.role) of term \(raft.term) (LE8)"
        }
        let unanswered: Int = proposals.awaitingReplyCount
        guard leads || unanswered == 0 else { return "\(unanswered) proposals wait for an answer on a \(raft.role)" }
        guard appliedMembership.index <= raft.appliedIndex else { return "a membership counts before its entry is applied" }
        for effect in effects {
            if let broken = brokenOrder(effect) { return broken }
        }
        return nil
    }

    private func brokenOrder(_ effect: NodeEffect) -> String? {
        switch effect {
        case .orderGuard(.promote(let token)):
            let isAppointed = state.primary.map { $0.token == token && $0.memberID == identity.memberID && $0.phase != .ended } ?? false
            return isAppointed ? nil : "a promotion under token \(token) is ordered, which this node does not have (D1)"
        case .send(_, .node(.pledge(let pledge)), _):
            return pledge.ballot <= pledgedBallot ? nil : "ballot \(pledge.ballot) is answered before it is durable (SE3)"
        default: return nil
        }
    }
}
