import ClusterModel
import FailoverCore
import RaftCore

/// Who answers, as far as this node can know. A leader knows what it has heard in its own term: of the others it cannot say at first
/// whether they are gone or had no time to answer. A change that depends on them waits for that, at most a second.
extension BastionNode {
    enum Contact { case answers, unknown, silent }

    func contact(with server: ServerID) -> Contact {
        guard server != raft.id else { return .answers }
        guard raft.role == .leader else { return toldContact(with: server) }
        guard let peer = raft.progress[server], peer.ticksSinceContact < raft.settings.checkQuorumTicks else { return .silent }
        return peer.hasAnswered ? .answers : .unknown
    }

    /// A follower is asked for rehearsals only, and knows what the leader tells.
    private func toldContact(with server: ServerID) -> Contact {
        let name = state.node(MemberID(rawValue: server.rawValue))?.name
        return freshLeaderReport?.peers.contains { $0.name == name && $0.reachable } == true ? .answers : .silent
    }

    /// Whether a majority of `voters` answers.
    func majorityContact(of voters: [ServerID]) -> Contact {
        let (contacts, needed) = (voters.map { contact(with: $0) }, Quorum.majority(of: voters.count))
        if contacts.count(where: { $0 == .answers }) >= needed { return .answers }
        return contacts.count(where: { $0 != .silent }) >= needed ? .unknown : .silent
    }

    mutating func arrived(_ arrived: ArrivedRequest) {
        if isTooEarly(for: arrived), requests.deferIfPossible(arrived) { return }
        if arrived.metadata.rehearses {
            rehearse(arrived.request, id: arrived.id, arrived.metadata, arrived.peer)
        } else {
            handle(arrived.request, id: arrived.id, arrived.metadata, arrived.peer)
        }
    }

    /// Those whose time has come, and all when this node does not lead any more.
    mutating func takeUpEarlyRequests() {
        guard requests.hasDeferred else { return }
        evaluation.recordChange()
        for request in requests.removeDeferred() { arrived(request) }
    }

    private func isTooEarly(for arrived: ArrivedRequest) -> Bool {
        guard isReadyLeader else { return false }
        switch arrived.request {
        case .removePeer(let name, force: false):
            guard let server = state.nodes[name].map({ ServerID(rawValue: $0.memberID.rawValue) }) else { return false }
            let voters = raft.membership.voters
            return voters.contains(server) && majorityContact(of: voters.filter { $0 != server }) == .unknown
        case .addPeer(let name, _, _, _):
            // The place of a wiped node is taken only when its old member is gone.
            guard let known = state.nodes[name], let peer = arrived.peer, peer.memberID != known.memberID else { return false }
            return contact(with: ServerID(rawValue: known.memberID.rawValue)) == .unknown
        default: return false
        }
    }
}
