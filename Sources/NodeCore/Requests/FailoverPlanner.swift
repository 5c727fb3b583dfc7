import ClusterModel
import FailoverCore

/// Plans a manual failover.
struct FailoverPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    func failover(to: NodeName?, allowedLoss loss: UInt64?, review: inout ChangeReview) -> RequestDecision {
        observed.changeChecks.reviewFailover(&review, target: to, acceptsUnverifiedData: loss == .max)
        guard let primary = state.primary else {
            if let refusal = review.refusal { return .refuse(refusal) }
            // A dry run lists no checks for the first primary.
            review = ChangeReview(metadata)
            return firstFailover(to: to)
        }
        completeFailoverReview(&review, to, primary, loss)
        if let refusal = review.refusal { return .refuse(refusal) }
        return .failOver(from: primary, to: to, allowedLoss: loss)
    }

    /// SE5: allowing an unknown loss also accepts the target's unverified data.
    func dataAcceptance(from primary: PrimaryRecord, to: NodeName?, allowedLoss loss: UInt64?) -> ClusterCommand? {
        guard loss == .max, let node = to.flatMap({ state.nodes[$0] }), let dataID = observed.unverifiedData(of: node, primary) else {
            return nil
        }
        return .setStanding(
            node: node.name, memberID: node.memberID, from: node.standing, to: .ready, dataID: dataID,
            reason: "its data was accepted by \(metadata.actor)")
    }

    func startFailover(from primary: PrimaryRecord, to: NodeName?, allowedLoss loss: UInt64?) -> RequestDecision {
        var record = OperationRecord(
            id: nextOperationID, kind: .failover, phase: .pledge, from: primary.node, to: to,
            fromToken: primary.token, ballot: state.lastToken.next, isAutomatic: false, allowDataLossBytes: loss)
        record.detail = "asked for by \(metadata.actor)" + (metadata.reason.map { ": \($0)" } ?? "")
        record.lsn = state.lastKnownEnd(of: record, observed.reports.byNode, lostAt: observed.now)
        return start(record, summary: "failover initiated")
    }

    private func completeFailoverReview(_ review: inout ChangeReview, _ to: NodeName?, _ primary: PrimaryRecord, _ loss: UInt64?) {
        let target = to ?? likelySuccessor(primary)
        if let to {
            let isCandidate = observed.changeChecks.objection(toPromoting: to, acceptsUnverifiedData: loss == .max) == nil
            review.ask(
                "loss_within_limit",
                isCandidate ? LossCheck(observed: observed).objection(toPromoting: to, primary: primary, allowed: loss) : nil)
        }
        let next = target?.rawValue ?? "the best replica"
        review.target = target
        review.steps = ["fence \(primary.node) and verify the fence", "promote \(next)", "send writes to \(next)"]
        if let target, let old = observed.reports[primary.node]?.report.facts?.server, let new = observed.reports[target]?.report {
            let lost = SlotForecast.fates(of: old, on: new, under: primary.token).filter { $0.state != .ready }
            review.steps += lost.map { "note: logical slot \($0.slot) is not ready on \(target): its consumer may have to resynchronize" }
        }
        if observed.answers(primary) { review.steps.append("note: \(primary.node) serves; `pgbastion switchover` is lossless and shorter") }
    }

    /// Whom a failover without a target will most likely take: who has the most, before those who would have to be waited for.
    private func likelySuccessor(_ primary: PrimaryRecord) -> NodeName? {
        let checks = observed.changeChecks
        let possible = state.dataNodes.filter { checks.objection(toPromoting: $0.name) == nil }
        let ready = possible.filter { node in
            CandidateForecast.objections(
                to: node, state, report: observed.reports[node.name]?.report, isFresh: true, primaryAnswers: observed.answers(primary)
            ).isEmpty
        }
        return observed.preferredSuccessor(among: ready.isEmpty ? possible : ready)
    }

    /// P01: a cluster founded over a running standby has no primary until an operator asks for one.
    private func firstFailover(to: NodeName?) -> RequestDecision {
        if let to, state.nodes[to] == nil { return .refuse(notFound(to)) }
        let candidates = state.dataNodes.map(\.name).filter { isFirstCandidate($0) && (to == nil || to == $0) }
        guard let chosen = candidates.first, candidates.count == 1 else {
            let message =
                candidates.isEmpty ? "no running standby can become the first primary" : "several nodes could become the first primary"
            return .refuse(
                .refusal("one_primary", message, candidates.isEmpty ? "see `pgbastion status`" : "name one with `--to`"))
        }
        let check: String = PromotionCheck.notWritable.rawValue
        if observed.fresh(chosen)?.isStreaming == true, !metadata.overrides.contains(check) {
            let message: String = "\"\(chosen)\" streams from a server outside this cluster, so a promotion could make a second writer"
            return .refuse(.refusal(check, message, "stop that server first", overridable: true))
        }
        var record = OperationRecord(
            id: nextOperationID, kind: .bootstrap, phase: .pledge, from: nil, to: chosen, fromToken: .never,
            ballot: state.lastToken.next, isAutomatic: false)
        record.detail = "first primary, asked for by \(metadata.actor)" + (metadata.reason.map { ": \($0)" } ?? "")
        return start(record, summary: "failover initiated")
    }

    private func isFirstCandidate(_ node: NodeName) -> Bool {
        guard let report = observed.fresh(node), let server = report.facts?.server else { return false }
        return server.isInRecovery && report.guardStatus?.state == .standby
            && state.systemIdentifier == server.systemIdentifier
    }
}
