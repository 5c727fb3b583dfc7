import ClusterModel
import FailoverCore

/// Makes a cluster with a primary a standby cluster, or gives one that was demoted another upstream.
struct DemotionPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    func demote(to upstream: StandbyUpstream, review: inout ChangeReview) -> RequestDecision {
        if state.isStandby { return redirect(to: upstream, review: &review) }
        let checks: ChangeChecks = observed.changeChecks
        let job: BastionError? = checks.facts.nodes.compactMap(\.jobObjection).first
        review.ask("no_operation_in_progress", state.operation.map { $0.phase != .settle } == true ? checks.operationInProgress : job)
        if state.hold != nil {
            review.ask("no_operation_in_progress", false, or: "a restart hold is active", "wait for the daemon to come back")
        }
        if state.secrets?.isFinished == false {
            review.ask("no_operation_in_progress", false, or: "a rotation of secrets is unfinished", "run `pgbastion secrets rotate`")
        }
        // Safety: a node whose promotion was abandoned may lack commits that the primary before it has acknowledged.
        if let last = state.primary, last.phase == .ended, state.timelines.last(where: { $0.token == last.token })?.hasServed != true {
            review.ask(
                "one_primary", false, or: "the promotion of \"\(last.node)\" was abandoned, so the end of this cluster's WAL is unknown",
                "run `pgbastion failover`, then demote the cluster")
        }
        // Only the primary's node knows where the WAL ends.
        guard let primary = state.primary, let node = checks.facts.node(named: primary.node),
            observed.answers(primary) || (primary.released != nil && observed.fresh(primary.node)?.guardStatus != nil)
        else {
            let refusal: BastionError = .refusal("one_primary", "no primary is serving, or fenced and reachable", "see `pgbastion status`")
            return .refuse(review.refusal ?? refusal)
        }
        review.ask("one_primary", nil)
        review.ask("no_long_transaction", node.transactionObjection(limitSeconds: 15))
        review.ask("no_base_backup", node.baseBackupObjection)
        checks.reviewUnloggedData(&review, overridable: false)
        let slot: String? = observed.fresh(primary.node)?.facts?.server?.slots.carried.first?.name
        review.ask(
            "no_logical_slots", slot == nil, or: "logical slot \"\(slot ?? "")\" cannot move to another cluster",
            "let its consumer finish, then run `pgbastion slot drop \(primary.node) \(slot ?? "")`")
        let isServing: Bool = primary.phase == .serving
        review.steps =
            (isServing ? ["checkpoint on \(primary.node)", "stop \(primary.node); its sessions end"] : []) + [
                "confirm that \(upstream.address) has the last record" + (isServing ? ", or else start \(primary.node) again" : ""),
                "follow \(upstream.address), and take no more writes", "note: the other cluster is not promoted by this",
            ]
        if let refusal = review.refusal { return .refuse(refusal) }
        var record: OperationRecord = OperationRecord(
            id: nextOperationID, kind: .standbyDemote, phase: isServing ? .checkpoint : .stop, from: primary.node, to: nil,
            fromToken: primary.token, ballot: state.lastToken.next, isAutomatic: false)
        record.demotion = DemotionOrder(
            upstream: upstream, acceptsDivergence: metadata.overrides.contains(UpstreamCheck.notDiverged.rawValue))
        record.detail = "the cluster is to follow \(upstream.address), asked for by \(actorAndReason)"
        return start(record, summary: "demotion to a standby cluster initiated")
    }

    private func redirect(to upstream: StandbyUpstream, review: inout ChangeReview) -> RequestDecision {
        guard let present = state.standby?.upstream, present != upstream else {
            return alreadySo("this cluster is a standby of \(upstream.address) already")
        }
        guard state.isDemoted else {
            let hint: String = "change standby_cluster in every node's configuration, and restart the daemons"
            return .refuse(.refusal("one_primary", "this cluster follows \(present.address) and has no primary to demote", hint))
        }
        review.ask("no_operation_in_progress", state.operation == nil ? nil : observed.changeChecks.operationInProgress)
        review.steps = ["follow \(upstream.address) instead of \(present.address)"]
        if let refusal = review.refusal { return .refuse(refusal) }
        return change(.followCluster(upstream), rules: ["D1"], summary: "this cluster is a standby of \(upstream.address)")
    }
}
