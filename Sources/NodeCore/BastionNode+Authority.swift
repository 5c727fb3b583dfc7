import ClusterModel
import FailoverCore

/// RA23: the cluster gets its authority from whoever leads it when it needs one.
extension BastionNode {
    /// - Returns: Whether one was proposed.
    mutating func proposeAuthority() -> Bool {
        guard let offer = offeredAuthority, let cluster = state.cluster, cluster.features >= FeatureLevel.proof,
            state.authority?.certificate == offer.replaces, !proposals.hasPendingPolicyCommand
        else { return false }
        proposeBlockingPolicy(.setAuthority(offer), rules: ["RA23"])
        return proposals.hasPendingPolicyCommand
    }
}
