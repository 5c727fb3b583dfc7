import ClusterModel
import FailoverCore

/// Changes the cluster's access rules, and rotates its secrets.
struct AccessPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    func setRules(_ text: AccessText?, expectedVersion: UInt64?, review: inout ChangeReview) -> RequestDecision {
        guard text != nil || state.accessRules?.text != nil else { return alreadySo("the cluster has no access rules") }
        review.steps =
            text == nil
            ? ["remove the access rules from the cluster state; every node keeps its files as they are"]
            : ["write the rules on every node, keeping a copy of the files that they replace", "reload every node's PostgreSQL"]
        let summary: String = text == nil ? "each node keeps its own access rules" : "the access rules are set"
        return change(.setAccessRules(text, expectedVersion: expectedVersion), rules: [], summary: summary)
    }

    /// - Parameter offer: Generated for this request.
    func rotate(_ step: RotationStep, offer: SecretsOffer?, review: inout ChangeReview) -> RequestDecision {
        switch step {
        case .begin(let generation, let retiring):
            reviewRotation(&review)
            if let refusal = review.refusal { return .refuse(refusal) }
            guard let offer else { return .refuse(BastionError(.busy, "the new secrets are not generated yet", hint: "try again")) }
            return change(.beginRotation(generation: generation, offer, retiring: retiring), rules: ["RA23"], summary: "rotation begun")
        case .finish(let generation, let confirmed):
            if state.secrets?.generation == generation, state.secrets?.isFinished == true { return alreadySo("rotation finished") }
            return change(.finishRotation(generation: generation, confirmed: confirmed), rules: ["RA23"], summary: "rotation finished")
        }
    }

    private func reviewRotation(_ review: inout ChangeReview) {
        review.ask(
            "members.proven", state.canReplicateSecrets, or: "not every member has authenticated with the cluster secret",
            "see `pgbastion doctor security`")
        review.ask(
            "one_primary", state.isStandby || state.primary.map(observed.answers) == true, or: "no primary serves",
            "the passwords are changed on the primary; see `pgbastion status`")
        // A clone or a rewind would lose its connection.
        let copying: NodeRecord? = state.dataNodes.first { [.cloning, .rewinding].contains($0.standing) }
        review.ask(
            "no_operation_in_progress", state.operation == nil && copying == nil,
            or: copying.map { "\($0.name) is \($0.standing.rawValue)" } ?? "an operation is in progress",
            "wait for it with `pgbastion wait healthy`")
    }
}
