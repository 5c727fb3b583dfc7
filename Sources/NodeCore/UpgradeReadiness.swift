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
}

extension BastionNode {
    var upgradeReadiness: UpgradeReadiness { UpgradeReadiness(state: state) { currentReport(of: $0, at: now) } }

    /// Refuses a request before it is forwarded, because a Raft leader of an older version could not even decode it.
    package func versionRefusal(of request: ClusterRequest) -> BastionError? {
        switch request {
        case .plan: refusalOfPlans
        case .tag: refusalOfTags
        case .finalizeUpgrade: upgradeReadiness.finalizeRefusal
        case .appendJournal: UpgradeReadiness.refusal(requiring: FeatureLevel.journals, committed: state.featureLevel)
        default: nil
        }
    }

    mutating func finalizeUpgrade(id: UInt64, metadata: RequestMetadata) {
        let readiness: UpgradeReadiness = upgradeReadiness
        guard !readiness.isFinalized else {
            let reply = ClusterReply(alreadySo: true, summary: "the feature level is already \(readiness.committedLevel)")
            return effects.append(.reply(id: id, .success(reply)))
        }
        var review = ChangeReview(metadata)
        review.ask("members.upgraded", readiness.finalizeRefusal)
        review.steps = [
            "raise the feature level from \(readiness.committedLevel) to \(FeatureLevel.supported)",
            "note: no node can be rolled back to an older version afterward",
        ]
        guard isGranted(review, id) else { return }
        propose(
            .finalizeUpgrade(level: FeatureLevel.supported), rules: ["RA20"], actor: metadata.actor, requestID: metadata.idempotencyKey,
            trace: metadata.requestID,
            reply: .init(id: id, success: ClusterReply(summary: "the upgrade is finalized: feature level \(FeatureLevel.supported)")))
    }
}

extension ClusterRequest {
    /// Only these need `versionRefusal`, which costs a turn of the node's event loop.
    package var isNewerThanFirstVersion: Bool {
        switch self {
        case .plan, .tag, .finalizeUpgrade, .appendJournal: true
        default: false
        }
    }
}
