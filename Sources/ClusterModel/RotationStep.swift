/// The two changes of the replicated state in `secrets rotate`. The Raft leader's daemon generates the secrets.
package enum RotationStep: Sendable, Codable, Hashable {
    /// New secrets become valid beside the old ones. `retiring`: the digests of the cluster secrets that the members accept now.
    case begin(generation: UInt64, retiring: [String])
    /// The old ones become invalid. `confirmed`: the members that have the new ones.
    case finish(generation: UInt64, confirmed: [NodeName])
}

/// What `secrets rotate` asks of one node.
package enum RotationQuestion: Sendable, Codable, Hashable {
    case status
    /// Answers when the node has applied this step of this generation.
    case adopt(generation: UInt64, isFinished: Bool)
    /// Terminates the sessions of the service roles, except the members' replication streams.
    case terminateServiceSessions
    /// Stores the new API token; a reload puts it to use. Only for a node whose status has `canReplaceToken`.
    case replaceToken(String)
}

/// One node's answer to a `RotationQuestion`.
package struct RotationStatus: Sendable, Codable, Hashable {
    /// Of the latest rotation; 0: there was none.
    package var generation: UInt64 = 0
    /// It has begun but not finished, and no node was removed since.
    package var canResume: Bool = false
    /// SHA-256 of each configured secret that this node accepts on the Raft port. Only for the Raft leader.
    package var configuredDigests: [String] = []
    /// `raft.tls_enabled`: certificates take the place of the cluster secret.
    package var usesCertificates: Bool = false
    /// The daemon can replace its API token. This and the rest are nil from older versions.
    package var canReplaceToken: Bool?
    /// SHA-256 of the API token.
    package var tokenDigest: String?
    /// In PEM: the CAs that this node trusts, and the newest one.
    package var trustedAuthorities: String?
    package var newestAuthority: String?

    package init() {}
}
