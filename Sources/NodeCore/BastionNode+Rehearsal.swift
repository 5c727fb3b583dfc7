import ClusterModel
import FailoverCore

extension BastionNode {
    /// Whether nothing speaks against the change; if something does, the request is answered.
    mutating func isGranted(_ review: ChangeReview, _ id: UInt64) -> Bool {
        self.review = review
        guard let refusal = review.refusal else { return true }
        refuse(id, refusal)
        return false
    }

    /// `--dry-run`: the change happens to a copy of this node, which is thrown away. So the checks are those of the change itself and
    /// of the state, and nothing can be proposed.
    ///
    /// A follower answers as well, from what the leader told it: for a client that forbids forwarding, and beside a leader of a
    /// release that does not know rehearsals.
    mutating func rehearse(_ request: ClusterRequest, id: UInt64, _ m: RequestMetadata, _ peer: PeerIdentity?) {
        var copy = self
        copy.isRehearsal = true
        copy.effects = []
        copy.handle(request, id: id, m, peer)
        effects.append(.reply(id: id, copy.rehearsed(id)))
    }

    /// What the copy answered; a change that it only began is granted.
    func rehearsed(_ id: UInt64) -> Result<ClusterReply, BastionError> {
        var reply = ClusterReply(summary: "", leader: leaderName)
        for case .reply(id, let answer) in effects {
            switch answer {
            case .success(let done): reply = done
            // A follower that got as far as what only a leader can do.
            case .failure(let error): guard error.code == .notLeader else { return .failure(error) }
            }
        }
        // There is no operation to follow.
        reply.operationID = nil
        let steps = reply.alreadySo ? ["nothing: it is so already"] : review.steps
        reply.plan = OperationPlan(checks: [PlanCheck("cluster.has_quorum", true, or: "")] + review.checks, steps: steps)
        reply.target = review.target
        return .success(reply)
    }
}
