import ClusterModel
import FailoverCore
import RaftCore

/// The Raft membership as of the applied index.
struct AppliedMembership: Sendable {
    private(set) var index: LogIndex
    private(set) var membership: Membership
    private var isAnnounced: Bool = true

    init(index: LogIndex, membership: Membership) {
        self.index = index
        self.membership = membership
    }

    mutating func apply(_ membership: Membership, at index: LogIndex) {
        self.index = index
        self.membership = membership
        isAnnounced = false
    }

    mutating func restore(from snapshot: Snapshot) {
        index = snapshot.index
        membership = snapshot.membership
    }

    /// - Returns: The voters' names, once per change, as soon as `state` knows them all.
    mutating func takeAnnouncement(state: ClusterState) -> [String]? {
        guard !isAnnounced else { return nil }
        let names: [String] = membership.voters.compactMap { state.node(MemberID(rawValue: $0.rawValue))?.name.rawValue }
        guard names.count == membership.voters.count else { return nil }
        isAnnounced = true
        return names
    }

    /// The registered members, sorted by name.
    func archivedMembers(state: ClusterState) -> [ArchivedSnapshot.Member] {
        let members = membership.members.compactMap { server -> ArchivedSnapshot.Member? in
            guard let node = state.node(MemberID(rawValue: server.rawValue)) else { return nil }
            return ArchivedSnapshot.Member(
                name: node.name, address: PeerEndpoint(node).address, suffrage: membership.voters.contains(server) ? .voter : .learner)
        }
        return members.sorted { $0.name < $1.name }
    }
}
