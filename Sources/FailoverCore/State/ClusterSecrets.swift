import ClusterModel

/// What `secrets rotate` has generated.
///
/// - Safety: It is in no archive, export or digest of the state (`ArchivedState`).
package struct ClusterSecrets: Sendable, Codable, Hashable {
    package struct Passwords: Sendable, Codable, Hashable {
        package var replication: Secret
        package var rewind: Secret

        package init(replication: Secret, rewind: Secret) {
            self.replication = replication
            self.rewind = rewind
        }
    }

    /// Limit: of `retired` and of `retiring`.
    static let maximumDigests: Int = 64

    package var generation: UInt64
    package var isFinished: Bool
    /// The cluster secret. Until the rotation is finished, it is followed by the generated ones that members may still use.
    package var memberSecrets: [Secret]
    /// nil in a standby cluster, whose roles are those of its upstream.
    package var passwords: Passwords?
    /// Digests of configured secrets, such as the API token, that are no longer accepted as the cluster secret.
    package var retired: [String]
    /// Those that are retired when the rotation is finished.
    var retiring: [String]
    /// The latest removed member when the rotation began.
    var lastRemoved: MemberID?
}

/// New secrets that the Raft leader's daemon has generated.
package struct SecretsOffer: Sendable, Codable, Hashable {
    package var memberSecret: Secret
    package var passwords: ClusterSecrets.Passwords
    package var authority: ClusterAuthority

    package init(memberSecret: Secret, passwords: ClusterSecrets.Passwords, authority: ClusterAuthority) {
        self.memberSecret = memberSecret
        self.passwords = passwords
        self.authority = authority
    }
}

extension ClusterState {
    /// A node that was removed after a rotation began knows the new secrets, so that rotation cannot lock it out.
    package var canResumeRotation: Bool { secrets.map { !$0.isFinished && $0.lastRemoved == tombstones.last } ?? false }

    /// A single member has nobody to prove the cluster secret to.
    package var canReplicateSecrets: Bool { requiresProof || memberNodes.count == 1 }

    mutating func beginRotation(generation: UInt64, offer: SecretsOffer, retiring: [String]) throws(Rejection) {
        guard generation == (secrets?.generation ?? 0) + 1 else { throw Rejection("CS4", "another rotation has begun") }
        guard canReplicateSecrets, let features = cluster?.features else {
            throw Rejection("RA23", "not every member has proven the cluster's secret")
        }
        cluster?.features = max(features, FeatureLevel.proof)
        // After an unfinished rotation the oldest secret and CA are the ones that every member is known to have.
        let generated: [Secret] = secrets?.memberSecrets ?? []
        let trusted: [String] = authority?.trusted ?? []
        authority = ClusterAuthority(
            certificate: offer.authority.certificate, key: offer.authority.key, former: trusted.prefix(1) + trusted.dropFirst().suffix(1))
        secrets = ClusterSecrets(
            generation: generation, isFinished: false,
            memberSecrets: [offer.memberSecret] + generated.prefix(1) + generated.dropFirst().suffix(1),
            passwords: isStandby ? nil : offer.passwords, retired: secrets?.retired ?? [],
            retiring: Array(Set(retiring + (secrets?.retiring ?? [])).sorted().prefix(ClusterSecrets.maximumDigests)),
            lastRemoved: tombstones.last)
    }

    mutating func finishRotation(generation: UInt64, confirmed: [NodeName]) throws(Rejection) {
        guard var next = secrets, next.generation == generation, !next.isFinished else {
            throw Rejection("CS4", "rotation \(generation) is not in progress")
        }
        guard canResumeRotation else { throw Rejection("CS4", "a node was removed after the rotation began") }
        if let missing = memberNodes.first(where: { !confirmed.contains($0.name) }) {
            throw Rejection("CS4", "node \"\(missing.name)\" has not confirmed the new secrets")
        }
        next.isFinished = true
        next.memberSecrets = Array(next.memberSecrets.prefix(1))
        next.retired = next.retired.filter { !next.retiring.contains($0) } + next.retiring
        next.retired.keepNewest(ClusterSecrets.maximumDigests)
        next.retiring = []
        secrets = next
        authority?.former = []
    }
}
