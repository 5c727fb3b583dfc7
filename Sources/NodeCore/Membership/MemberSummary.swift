import ClusterModel
import FailoverCore
import RaftCore

/// What a daemon says about itself when it is probed. It needs no quorum, so recovery can be planned from it.
package struct MemberSummary: Sendable, Codable, Hashable {
    package var endpoint: PeerEndpoint
    /// nil: the node has no Raft state.
    package var clusterID: ClusterID?
    /// The cluster that this one was restored or recovered from.
    package var parentID: ClusterID?
    package var hasLeader: Bool = false
    package var lastTerm: UInt64 = 0
    package var lastIndex: UInt64 = 0
    /// Read only while the node has no Raft state.
    package var endOfWAL: WALPosition?
    /// RA25: clusters that an operator has replaced. It contains `clusterID` on a member of such a cluster that knows of it.
    package var replacedClusters: [ClusterID] = []
    /// The other members, at the addresses where they were last seen.
    package var peers: [PeerEndpoint] = []

    package init(endpoint: PeerEndpoint, clusterID: ClusterID?) {
        self.endpoint = endpoint
        self.clusterID = clusterID
    }

    package var name: NodeName { endpoint.name }
    package var isReplaced: Bool { clusterID.map(replacedClusters.contains) ?? false }
}

/// What one node's core knows about the membership of its cluster.
package struct MembershipStatus: Sendable {
    package var summary: MemberSummary
    /// All members at their registered addresses, this node included.
    package var members: [PeerEndpoint] = []
    package var voters: [PeerEndpoint] = []
    /// Members of the cluster before a restore that have not joined again.
    package var formerMembers: [PeerEndpoint] = []
    package var isLeader: Bool = false
    /// The members that the Raft leader hears from; none without a Raft leader.
    package var reachable: [PeerEndpoint] = []
    package var isPrimaryServing: Bool = false
    /// The cluster was restored, and no primary has been accepted.
    package var awaitsPrimary: Bool = false
    /// Set while this node's server runs with the cluster's data.
    package var runningDataID: DataID?

    package init(summary: MemberSummary) { self.summary = summary }

    package init(node: BastionNode) {
        let identity: NodeIdentity = node.identity
        summary = MemberSummary(
            endpoint: PeerEndpoint(memberID: identity.memberID, name: identity.name, host: identity.host, port: identity.raftPort),
            clusterID: node.state.cluster?.id ?? identity.clusterID)
        summary.parentID = node.state.cluster?.parentID
        summary.hasLeader = node.raft.leader != nil
        summary.lastTerm = node.raft.lastTerm.rawValue
        summary.lastIndex = node.raft.lastIndex.rawValue
        members = node.knownMembers.map(PeerEndpoint.init)
        voters = members.filter { node.raft.membership.voters.contains(ServerID(rawValue: $0.memberID.rawValue)) }
        formerMembers = node.state.sortedNodes.filter(\.isFormerMember).map(PeerEndpoint.init)
        isLeader = node.isReadyLeader
        let observed: ClusterObservation = node.observed
        if summary.hasLeader { reachable = members.filter { observed.contact(with: ServerID(rawValue: $0.memberID.rawValue)) == .answers } }
        isPrimaryServing = node.state.primary.map(observed.answers) ?? false
        awaitsPrimary = summary.hasLeader && node.state.barrier.map { $0.accepted == nil } ?? false
        if let parent = summary.parentID, node.state.barrier.map({ $0.accepted != nil }) ?? true { summary.replacedClusters = [parent] }
        if let facts = node.facts, let server = facts.server, server.systemIdentifier == node.state.systemIdentifier {
            runningDataID = facts.dataID
        }
    }
}
