import ClusterModel
import FailoverCore

/// RA20: compares the committed feature level with what commands need and what the members' programs support.
struct UpgradeReadiness {
    let committedLevel: UInt32
    /// The members whose program is older than this one, or that are not reporting.
    let laggingMembers: [NodeName]

    init(state: ClusterState, currentReport: (NodeName) -> NodeReport?) {
        committedLevel = state.featureLevel
        laggingMembers = state.memberNodes.map(\.name).filter { currentReport($0)?.programLevel ?? 0 < FeatureLevel.supported }
    }

    var isFinalized: Bool { committedLevel >= FeatureLevel.supported }

    /// Why the upgrade cannot be finalized; nil if it can, or already is.
    var finalizeRefusal: BastionError? {
        guard !isFinalized, !laggingMembers.isEmpty else { return nil }
        return .refusal(
            "members.upgraded", "not upgraded, or not reachable: \(laggingMembers.map(\.rawValue).joined(separator: ", "))",
            "upgrade or remove every such member; `pgbastion version --cluster` lists the versions")
    }

    static func refusal(requiring level: UInt32, committed: UInt32) -> BastionError? {
        guard level > committed else { return nil }
        return .refusal(
            "upgrade.finalized", "this needs feature level \(level), and the cluster is at level \(committed)",
            "upgrade every member, then run `pgbastion upgrade finalize`")
    }

    /// RA20: why no tag can be set; nil: every member reads tags.
    static func refusalOfTags(in state: ClusterState) -> BastionError? {
        guard state.cluster != nil, !state.knowsPlans else { return nil }
        guard !state.isStandby else {
            return .refusal("members.upgraded", "a cluster that follows another one has no tags yet", "wait until it is promoted")
        }
        return olderMember("members.upgraded", "cannot read tags")
    }

    /// RA20: why nothing can be planned; nil: every member reads plans.
    static func refusalOfPlans(in state: ClusterState) -> BastionError? {
        guard state.cluster != nil, !state.knowsPlans else { return nil }
        return olderMember("members.upgraded", "cannot read scheduled operations")
    }

    /// RA20: what a member of an older release could not take part in is refused to all.
    static func olderMember(_ check: String, _ lack: String) -> BastionError {
        .refusal(
            check, "a member still runs 1.0.0, which \(lack), or does not answer",
            "upgrade every member, see `pgbastion version --cluster`; on a new cluster, retry in a second")
    }
}

extension ClusterRequest {
    /// Only these need `versionRefusal`, which costs a turn of the node's event loop.
    package var isNewerThanFirstVersion: Bool {
        switch self {
        case .plan, .tag, .finalizeUpgrade, .appendJournal, .setAccessRules, .enforceAccessRules, .rotateSecrets: true
        case .demoteToStandby, .upgradePostgres: true
        default: false
        }
    }
}
