import ClusterModel
import FailoverCore

/// Changes what applies to the whole cluster: managed PostgreSQL settings and the feature level.
struct SettingsPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    func patchParameters(version: UInt64?, set: [String: String], unset: [String], review: inout ChangeReview) -> RequestDecision {
        let present = state.postgresParameters?.values ?? [:]
        let changes = set.contains { present[$0.key] != $0.value } || unset.contains { present[$0] != nil }
        guard changes else {
            return .reply(ClusterReply(alreadySo: true, summary: "the settings already have these values"))
        }
        if let refusal = PostgresParameterRules.refusal(set: set, unset: Set(unset), overrides: Set(metadata.overrides)) {
            return .refuse(refusal)
        }
        let now = { (name: String) in present[name] ?? "not managed" }
        review.steps =
            set.sorted { $0.key < $1.key }.map { "\($0.key): \(now($0.key)) -> \($0.value)" }
            + unset.sorted().map { "\($0): \(now($0)) -> not managed" } + ["reload every node's PostgreSQL"]
        return .propose(
            .patchPostgresParameters(expectedVersion: version, set: set, unset: unset),
            reply: ClusterReply(summary: "the settings are changed", leader: observed.identity.name))
    }

    func finalizeUpgrade(review: inout ChangeReview) -> RequestDecision {
        let readiness: UpgradeReadiness = observed.upgradeReadiness
        guard !readiness.isFinalized else {
            let reply = ClusterReply(alreadySo: true, summary: "the feature level is already \(readiness.committedLevel)")
            return .reply(reply)
        }
        review.ask("members.upgraded", readiness.finalizeRefusal)
        review.steps = [
            "raise the feature level from \(readiness.committedLevel) to \(readiness.supportedLevel)",
            "note: no node can be rolled back to an older version afterward",
        ]
        if let refusal = review.refusal { return .refuse(refusal) }
        return .propose(
            .finalizeUpgrade(level: readiness.supportedLevel), rules: ["RA20"],
            reply: ClusterReply(summary: "the upgrade is finalized: feature level \(readiness.supportedLevel)"))
    }
}
