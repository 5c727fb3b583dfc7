import ClusterModel

/// RA22: when the door closes for connections that prove nothing.
extension FailoverPolicy {
    /// Nobody needs such connections any more once every member says that all others have proven the secret to it. One member alone
    /// has nobody to prove anything to: the next one may have another secret.
    func requireProof(_ c: PolicyContext, _ d: inout PolicyDecision) {
        let members = c.state.memberNodes
        guard !c.state.requiresProof, members.count > 1 else { return }
        let isProven = members.allSatisfy { member in
            guard let proven = c.fresh(member.name)?.provenPeers else { return false }
            return members.allSatisfy { $0.memberID == member.memberID || proven.contains($0.memberID) }
        }
        if isProven { d.propose(.raiseFeatures(to: FeatureLevel.proof), ["RA22", "RA20"]) }
    }
}
