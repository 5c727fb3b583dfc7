import ClusterModel
import FailoverCore

/// RA20: compares the committed feature level with what commands need and what the members' programs support.
struct UpgradeReadiness {
    let committedLevel: UInt32
    /// That of this program.
    let supportedLevel: UInt32
    /// The members whose program is older than this one, or that are not reporting.
    let laggingMembers: [NodeName]

    init(state: ClusterState, supportedLevel: UInt32, currentReport: (NodeName) -> NodeReport?) {
        (committedLevel, self.supportedLevel) = (state.featureLevel, supportedLevel)
        laggingMembers = state.memberNodes.map(\.name).filter { currentReport($0)?.programLevel ?? 0 < supportedLevel }
    }

    var isFinalized: Bool { committedLevel >= supportedLevel }

    /// Why the upgrade cannot be finalized; nil if it can, or already is.
    var finalizeRefusal: BastionError? {
        guard !isFinalized, !laggingMembers.isEmpty else { return nil }
        return .refusal(
            "members.upgraded", "not upgraded, or not reachable: \(laggingMembers.map(\.rawValue).joined(separator: ", "))",
            "upgrade or remove every such member; `pgbastion version --cluster` lists the versions")
    }

    static func refusal(requiring level: UInt32, committed: UInt32) -> BastionError? {
        guard level > max(committed, FeatureLevel.floor) else { return nil }
        return .refusal(
            "upgrade.finalized", "this needs feature level \(level), and the cluster is at level \(committed)",
            "upgrade every member, then run `pgbastion upgrade finalize`")
    }
}
