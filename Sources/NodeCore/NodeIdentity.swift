import ClusterModel
import FailoverCore

/// Who a node is; fixed for the life of its daemon.
package struct NodeIdentity: Sendable, Hashable {
    package var name: NodeName
    package var memberID: MemberID
    package var daemon: DaemonIncarnation
    package var host: String
    package var raftPort: Int
    package var postgresPort: Int
    package var kind: NodeKind
    package var tags: NodeTags
    package var clusterName: String
    package var clusterID: ClusterID?
    /// `raft.bootstrap`: it may initialise the data of a cluster that has none.
    package var mayInitialise: Bool
    package var version: String
    /// `http://HOST:PORT` of this node's API.
    package var apiURL: String?
    /// RA20. The simulator changes it to stand in for other releases.
    package var programLevel: UInt32 = FeatureLevel.supported
    package init(
        name: NodeName, memberID: MemberID, daemon: DaemonIncarnation, host: String, raftPort: Int, postgresPort: Int,
        kind: NodeKind, tags: NodeTags = NodeTags(), clusterName: String, clusterID: ClusterID?, mayInitialise: Bool,
        version: String
    ) {
        self.name = name
        self.memberID = memberID
        self.daemon = daemon
        self.host = host
        self.raftPort = raftPort
        self.postgresPort = postgresPort
        self.kind = kind
        self.tags = tags
        self.clusterName = clusterName
        self.clusterID = clusterID
        self.mayInitialise = mayInitialise
        self.version = version
    }
}
