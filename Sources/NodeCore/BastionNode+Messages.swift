import ClusterModel
import FailoverCore
import RaftCore

/// Dispatches the messages of other nodes.
extension BastionNode {
    mutating func receive(_ message: PeerMessage, from: MemberID) {
        switch message {
        case .raft(let raftMessage):
            if raftMessage.from == raft.leader { leadership.recordContact(now: now) }
            if isStranger(from, raftMessage) {
                send(.removed(from), to: from)
                return
            }
            raft.step(raftMessage)
            if raftMessage.from == raft.leader { leadership.recordContact(now: now) }
        case .node(let nodeMessage): receive(nodeMessage, from: from)
        case .still(let still): receive(still, from: from)
        }
    }

    /// RA11, D67: a removed member that still campaigns is told, and changes nothing here.
    private func isStranger(_ member: MemberID, _ message: RaftMessage) -> Bool {
        guard state.tombstones.contains(member), !raft.membership.contains(message.from) else { return false }
        if case .voteRequest = message.body { return true }
        return false
    }

    private mutating func receive(_ message: NodeMessage, from: MemberID) {
        switch message {
        case .leaseRequest(let request, let relayed):
            if relayed, raft.role != .leader, let leader = raft.leader, leader.rawValue != from.rawValue {
                send(.leaseRequest(request, relayed: false), to: MemberID(rawValue: leader.rawValue))
            } else {
                accept(request, from: from)
            }
        case .leaseGrant(let grant): received(grant, from: from)
        case .leaseDenial(let denial):
            guard denial.daemon == identity.daemon else { return }
            log(.debug, "lease.denied", "lease request denied", ["reason": denial.reason.rawValue])
        case .release(let term, let token, let incarnation, let evidence):
            guard isReadyLeader, term == raft.term.rawValue else { return }
            released(token, incarnation, evidence)
        case .pledgeRequest(let term, let ballot, let fetch):
            guard term == raft.term.rawValue, from.rawValue == raft.leader?.rawValue else { return }
            agent.received(pledgeRequest: ballot, fetch: fetch)
        case .pledge(var pledge):
            guard isReadyLeader, state.nodes[pledge.node]?.memberID == pledge.memberID else { return }
            pledge.knownPositions = (pledge.knownPositions ?? []) + progressRecorder.progress.sortedPositions
            policy.receive(pledge, now: now)
        case .report(let report): received(report, from: from)
        case .clusterReport(let report): received(report, from: from)
        case .holdRequest(let id, let token, let incarnation, let milliseconds, let isOrdered):
            holdRequested(id: id, token, incarnation, milliseconds, isOrdered: isOrdered == true, from: from)
        case .holdGranted(let id, let token): holdGranted(id: id, token)
        case .addressGivenUp(let term, let index):
            guard term == raft.term.rawValue, from.rawValue == raft.leader?.rawValue else { return }
            address?.recordGivenUpByLeader(term: term, index: index)
        case .removed(let member):
            guard member == identity.memberID, !raft.membership.voters.isEmpty else { return }
            guard raft.role != .leader, raft.leader == nil else { return }
            isRemoved = true
            effects.append(.halt(.removed, "D67: this member was removed from the cluster; `pgbastion node reset` gives it a new identity"))
        }
    }

    private mutating func released(_ token: FencingToken, _ incarnation: GuardIncarnation, _ evidence: ReleaseEvidence) {
        guard let primary = state.primary, primary.token == token, primary.guardIncarnation == incarnation,
            primary.released == nil, !proposals.hasPendingPolicyCommand, UnloggedStop.record(in: state) == nil
        else { return }
        let release = ClusterCommand.recordRelease(token: token, guardIncarnation: incarnation, evidence: evidence)
        proposeBlockingPolicy(release, rules: ["LE10", "LE11"])
        if proposals.hasPendingPolicyCommand { appoint(behind: release) }
    }

    mutating func send(_ message: NodeMessage, to member: MemberID, lane: NodeEffect.Lane = .urgent) {
        guard member != identity.memberID else { return }
        effects.append(.send(to: member, .node(message), lane: lane))
    }

    /// A leader handles its own message at once.
    mutating func sendToLeader(_ message: NodeMessage) {
        if raft.role == .leader {
            receive(message, from: identity.memberID)
        } else if let leader = raft.leader {
            send(message, to: MemberID(rawValue: leader.rawValue))
        }
    }

    /// Every member but this one, sorted.
    var otherMembers: [MemberID] {
        raft.membership.members.map { MemberID(rawValue: $0.rawValue) }.filter { $0 != identity.memberID }
    }
}
