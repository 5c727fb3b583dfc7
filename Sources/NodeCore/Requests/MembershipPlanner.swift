import ClusterModel
import FailoverCore
import RaftCore

/// Checks requests that change the Raft membership or the leader.
struct MembershipPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    /// Whether the answer depends on a peer that this leader has had no time to hear from. That takes at most a second.
    static func isTooEarly(for arrived: ArrivedRequest, observed: @autoclosure () -> ClusterObservation) -> Bool {
        switch arrived.request {
        case .removePeer(let name, force: false):
            let cluster: ClusterObservation = observed()
            guard let server = cluster.state.nodes[name].map({ ServerID(rawValue: $0.memberID.rawValue) }) else { return false }
            let voters = cluster.raft.membership.voters
            return voters.contains(server) && cluster.majorityContact(of: voters.filter { $0 != server }) == .unknown
        case .addPeer(let name, _, _, _):
            let cluster: ClusterObservation = observed()
            // The place of a wiped node is taken only when its old member is gone.
            guard let known = cluster.state.nodes[name], let peer = arrived.peer, peer.memberID != known.memberID else { return false }
            return cluster.contact(with: ServerID(rawValue: known.memberID.rawValue)) == .unknown
        default: return false
        }
    }

    func add(_ name: NodeName, host: String, port: Int, learnerOnly: Bool, peer: PeerIdentity?, review: inout ChangeReview)
        -> RequestDecision
    {
        let place = "\(host):\(port)"
        guard let peer, peer.name == name else {
            let silent = "node \"\(name)\" at \(place) does not answer"
            return .refuse(
                .refusal(
                    "peer.reachable", peer.map { "the node at \(place) is called \"\($0.name)\", not \"\(name)\"" } ?? silent,
                    peer == nil ? "start pgbastion there with bootstrap: false, then try again" : nil))
        }
        guard peer.clusterID == nil || peer.clusterID == state.cluster?.id else {
            return .refuse(
                BastionError(
                    .foreignState, "node \"\(name)\" holds the state of another cluster",
                    detail: "its cluster id is \(peer.clusterID?.short ?? ""), this cluster's is \(state.cluster?.id.short ?? ""). "
                        + "Nothing was changed",
                    hint: "run `pgbastion node reset` on \(name), then add it again"))
        }
        guard !state.tombstones.contains(peer.memberID) else {
            return .refuse(
                BastionError(
                    .removed, "node \"\(name)\" was removed and still has its old state",
                    hint: "run `pgbastion node reset` on \(name), then add it again"))
        }
        if let objection = objection(toName: name) { return .refuse(objection) }
        var record = NodeRecord(
            name: name, memberID: peer.memberID, host: host, raftPort: port, postgresPort: peer.postgresPort,
            kind: peer.kind, tags: peer.tags, learnerOnly: learnerOnly)
        let known = state.nodes[name]
        let server = ServerID(rawValue: peer.memberID.rawValue)
        review.ask("peer.reachable", nil)
        review.steps = [
            known == nil ? "add \(name) at \(place) as a learner" : "replace the entry of \(name) by \(place), as a learner",
            learnerOnly ? "it stays a learner" : "make it a voter once it has caught up",
        ]
        if let known, known.memberID == peer.memberID {
            let same = known.host == host && known.raftPort == port && observed.raft.membership.contains(server)
            if same {
                return .reply(ClusterReply(alreadySo: true, summary: "\"\(name)\" is already a member"))
            }
            record.learnerOnly = known.learnerOnly
        } else if let known {
            guard observed.contact(with: ServerID(rawValue: known.memberID.rawValue)) == .silent else {
                return .refuse(
                    .refusal("node.unused", "a node \"\(name)\" is a member and answers", "choose another name, or stop it first"))
            }
            // A failover that waits may need this node's data.
            if state.operation?.facts.isWaitingForProof != true, let objection = observed.changeChecks.objection(toRemoving: known.name) {
                return .refuse(objection)
            }
        } else if state.nodes.count >= ClusterState.Caps.nodes {
            return .refuse(.refusal("node.unused", "the cluster has \(ClusterState.Caps.nodes) nodes already", nil))
        }
        review.ask("node.unused", nil)
        return .addPeer(record, replacing: known?.memberID == peer.memberID ? nil : known)
    }

    /// K02: no two members may share a replication slot.
    private func objection(toName name: NodeName) -> BastionError? {
        state.sortedNodes.first { $0.name != name && $0.name.slotName == name.slotName }.map { other in
            .refusal("node.unused", "node \"\(other.name)\" already has the replication slot \"\(name.slotName)\"", "choose another name")
        }
    }

    func promote(_ name: NodeName, review: inout ChangeReview) -> RequestDecision {
        guard let node = state.nodes[name], !node.isFormerMember else { return .refuse(notFound(name)) }
        review.steps = ["make \(name) a voter"]
        return .promotePeer(node)
    }

    func remove(_ name: NodeName, force: Bool, isRehearsal: Bool, review: inout ChangeReview) -> RequestDecision {
        guard let node = state.nodes[name] else { return .refuse(notFound(name)) }
        let server = ServerID(rawValue: node.memberID.rawValue)
        let checks = observed.changeChecks
        checks.reviewRemoval(
            &review, node: observed.factCollector.facts(of: node), force: force,
            movesPrimary: metadata.overrides.contains("node.not_primary"))
        if observed.isPrimaryNode(name) { review.steps.append("fail over to another node: \(name) is the primary") }
        if server == observed.raft.id { review.steps.append("move Raft leadership away from \(name)") }
        review.steps.append("remove \(name), and drop its replication slots on the others")
        if let refusal = review.refusal { return .refuse(refusal) }
        // Whoever may move the primary has done so before this request.
        if !isRehearsal, let objection = checks.objection(toRemoving: name) { return .refuse(objection) }
        return .removePeer(node)
    }

    func transferLeadership(to: NodeName?, review: inout ChangeReview) -> RequestDecision {
        if let to {
            guard let node = state.nodes[to] else { return .refuse(notFound(to)) }
            let target = ServerID(rawValue: node.memberID.rawValue)
            guard observed.raft.membership.voters.contains(target) else {
                return .refuse(.refusal("peer.is_voter", "node \"\(to)\" is not a voter", nil))
            }
            if target == observed.raft.id {
                return .reply(ClusterReply(alreadySo: true, summary: "\"\(to)\" is the Raft leader", leader: to))
            }
        }
        guard state.operation == nil || state.operation?.phase == .settle else { return .refuse(observed.changeChecks.operationInProgress) }
        review.ask("peer.is_voter", nil)
        review.steps = ["move Raft leadership from \(observed.identity.name) to \(to?.rawValue ?? "the best caught-up voter")"]
        return .transferLeadership(to: to.flatMap { state.nodes[$0] })
    }
}
