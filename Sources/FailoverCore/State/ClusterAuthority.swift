import ClusterModel

/// Who signs the certificates of a cluster's nodes (RA23). Every member has it, so that each makes its own certificate.
///
/// - Safety: Whoever has the key can pretend to be any node. It is in no archive, export or digest of the state (`ArchivedState`).
package struct ClusterAuthority: Sendable, Codable, Hashable {
    /// PEM, as the former ones.
    package var certificate: String
    /// PEM.
    package var key: Secret
    /// Trusted besides, while certificates that they signed are still in use.
    package var former: [String]

    package init(certificate: String, key: Secret, former: [String] = []) {
        self.certificate = certificate
        self.key = key
        self.former = former
    }

    /// The signing one first.
    package var trusted: [String] { [certificate] + former }
}

/// Only for the cluster's own log and state: here, so that no surface can write a secret by mistake.
extension Secret: Codable {
    package init(from decoder: any Decoder) throws { self.init(try decoder.singleValueContainer().decode(String.self)) }
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(revealed)
    }
}

/// An authority that a node has made, in case it leads a cluster that needs one.
package struct AuthorityOffer: Sendable, Codable, Hashable {
    package var certificate: String
    package var key: Secret
    /// The certificate of the authority whose place it takes; nil: of none.
    package var replaces: String?

    package init(certificate: String, key: Secret, replaces: String?) {
        self.certificate = certificate
        self.key = key
        self.replaces = replaces
    }
}

extension ClusterState {
    mutating func setAuthority(_ offer: AuthorityOffer) throws(Rejection) {
        // An older program could be a member before that, and would read the entry or learn the key without proof.
        guard requiresProof else {
            throw Rejection("RA23", "not every member has proven the cluster's secret")
        }
        guard authority?.certificate == offer.replaces else { throw Rejection("RA23", "another authority signs since") }
        guard !offer.certificate.isEmpty, offer.certificate != offer.replaces,
            offer.certificate.utf8.count + offer.key.revealed.utf8.count <= Caps.authorityBytes
        else { throw Rejection("RA23", "this is no new authority") }
        var former = authority?.trusted ?? []
        // The newest stands first.
        former.removeLast(max(0, former.count - Caps.formerAuthorities))
        authority = ClusterAuthority(certificate: offer.certificate, key: offer.key, former: former)
    }
}
