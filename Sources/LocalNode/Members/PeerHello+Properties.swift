import ClusterModel
import NodeCore
import RaftIO

extension PeerHello {
    /// Not empty in the hello of a node that knows a leader.
    package static let leaderProperty: String = "leader"
    /// The member ids that the sender's state names, separated by commas.
    package static let membersProperty: String = "members"
    package static let summaryProperty: String = "summary"
    static let callerProperty: String = "caller"

    /// The daemon that sends this probe. The probe itself has no cluster, so that every cluster answers it.
    package var caller: MemberSummary? { properties[Self.callerProperty].flatMap { MembershipFiles.decode(json: $0) } }

    /// nil for a command that only probes.
    package var endpoint: PeerEndpoint? {
        guard let host = properties["host"], let port = properties["raft_port"].flatMap({ Int($0) }) else { return nil }
        return PeerEndpoint(memberID: memberID, name: nodeName, host: host, port: port)
    }

    /// Released versions send only the name, the address, the cluster and whether there is a Raft leader.
    package var summary: MemberSummary? {
        guard let endpoint else { return nil }
        let sent: MemberSummary? = properties[Self.summaryProperty].flatMap { MembershipFiles.decode(json: $0) }
        var summary: MemberSummary = sent ?? MemberSummary(endpoint: endpoint, clusterID: nil)
        summary.clusterID = clusterID
        summary.hasLeader = properties[PeerHello.leaderProperty]?.isEmpty == false
        return summary
    }
}
