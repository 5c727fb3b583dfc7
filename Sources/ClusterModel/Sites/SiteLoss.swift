/// What the loss of one site would mean now (SE17).
package struct SiteLoss: Sendable, Codable, Hashable {
    package enum Failover: String, Sendable, Codable, Hashable, CaseIterable {
        /// The primary is in another site.
        case notNeeded = "not_needed"
        case automatic
        /// Automatic if a node that may take over has received enough WAL by then.
        case conditional
        case manual
        /// No node with data is left.
        case impossible
    }

    package var name: String
    package var nodes: [NodeName]
    package var hasPrimary: Bool
    package var keepsQuorum: Bool
    package var failover: Failover
    /// An acknowledged commit may be on no node that is left.
    package var commitsAtRisk: Bool
    /// Commits may lack the replicas that they wait for (D20).
    package var blocksCommits: Bool
    /// What to change; empty if the cluster would go on by itself and lose nothing.
    package var advice: [String]

    /// Applications can write again without an operator.
    package var keepsWrites: Bool { keepsQuorum && !blocksCommits && (failover == .notNeeded || failover == .automatic) }
}
