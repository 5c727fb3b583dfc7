import ClusterModel
import LocalNode
import RaftIO

/// Decides when a replica's take-over stops waiting to become healthy. It outlives an interrupted run, and the rollback of its node has
/// to wait for it.
struct JoinWatch: Sendable {
    /// Limit: consecutive observations without a Raft leader. One could fall into an election.
    private static let leaderlessLimit: Int = 2

    private var leaderless: Int = 0

    /// - Parameters:
    ///   - state: This node's `state export`; nil if its daemon gave none.
    ///   - members: The other nodes that answer.
    /// - Returns: Why waiting is useless; nil while it is not.
    mutating func observe(state: JSONValue?, members: [PeerHello]) -> String? {
        if state?.text(at: "paused.reason") == RollBack.pauseReason { return "the cluster is being rolled back" }
        let mayHaveLeader: Bool = members.contains { $0.properties[PeerHello.leaderProperty] == "yes" }
        leaderless = mayHaveLeader ? 0 : leaderless + 1
        return leaderless < Self.leaderlessLimit ? nil : "no other node has a Raft leader"
    }
}
