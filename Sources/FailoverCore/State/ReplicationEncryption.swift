import ClusterModel

/// AG24: how far the encryption of PostgreSQL's connections between members has come. nil in the state: it is used where both sides
/// can, and nobody relies on it.
package enum ReplicationEncryption: String, Sendable, Codable, Hashable {
    /// Every server offers TLS: whoever connects insists on it, and on the proof that the server knows the password as well.
    case demanded
    /// Every replica connects in this way: servers admit the service roles no other way.
    case enforced
}

extension ClusterState {
    /// Where a member's PostgreSQL is reached by other members.
    package func endpoint(of node: NodeName) -> PostgresEndpoint? {
        guard var endpoint = nodes[node]?.endpoint else { return nil }
        endpoint.demandsTLS = encryption == nil ? nil : true
        return endpoint
    }

    mutating func setEncryption(_ next: ReplicationEncryption?) throws(Rejection) {
        guard next != encryption else { throw Rejection("AG24", "it is so already") }
        guard next != .enforced || encryption == .demanded else { throw Rejection("AG24", "connections do not insist on TLS yet") }
        // Older programs do not know the settings that belong to it.
        guard next == nil || requiresProof else {
            throw Rejection("AG24", "not every member has proven the cluster's secret")
        }
        encryption = next
    }
}

extension NodeReport {
    /// Why the node could not serve as the primary. AG24: no replica would stream from a server without TLS.
    package func promotionObstacle(in state: ClusterState) -> String? {
        if let obstacle = facts?.readiness?.promotionObstacle { return obstacle }
        guard state.encryption != nil, let own = facts?.server?.encryption, !own.isProven else { return nil }
        return (own.isOn ? own.problem : "ssl is off").map { "the replicas need TLS, which fails there: \($0)" }
    }
}
