import ClusterModel
import FailoverCore

/// Promotes a cluster that follows another one (`standby_cluster`).
struct StandbyPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    func promote(maxLag: UInt64?, review: inout ChangeReview) -> RequestDecision {
        guard let view = observed.standbyView else {
            guard state.standby != nil else {
                return .refuse(.refusal("standby.ready", "this is not a standby cluster", "see `pgbastion status`"))
            }
            let summary = "the cluster already has its own primary"
            return .reply(ClusterReply(alreadySo: true, summary: summary))
        }
        let job = observed.changeChecks.facts.nodes.compactMap(\.jobObjection).first
        review.ask("no_operation_in_progress", state.operation == nil ? job : observed.changeChecks.operationInProgress)
        review.ask("standby.ready", standbyObjection(view, SizeValue(bytes: maxLag ?? 0)))
        let best = view.best?.rawValue ?? "none"
        review.steps = [
            "stop receiving from \(view.upstream.address), on every node", "promote the most advanced node, \(best) now",
            "the others follow it",
        ]
        if let refusal = review.refusal { return .refuse(refusal) }
        var record = OperationRecord(
            id: nextOperationID, kind: .standbyPromote, phase: .pledge, from: nil, to: nil, fromToken: .never,
            ballot: state.lastToken.next, isAutomatic: false, allowDataLossBytes: maxLag)
        record.fromToken = state.primary?.token ?? .never
        record.detail =
            "the cluster stops following \(view.upstream.address), asked for by \(metadata.actor)"
            + (metadata.reason.map { ": \($0)" } ?? "")
        return start(record, summary: "promotion of the standby cluster initiated")
    }

    private func standbyObjection(_ view: StandbyView, _ limit: SizeValue) -> BastionError? {
        guard let best = view.best else {
            return .refusal("standby.ready", "no node has the data of \(view.upstream.address)", "see `pgbastion status`")
        }
        if let diverged = state.dataNodes.first(where: { state.hasDiverged(data: $0.dataID) }) {
            let message: String = "the data of \"\(diverged.name)\" has diverged from \(view.upstream.address), and lacks its commits"
            return .refusal("standby.ready", message, "run `pgbastion node reinit \(diverged.name)`", overridable: true)
        }
        guard let lag = view.lagBytes else {
            let message = "the position of \(view.upstream.address) is not known: no node has streamed from it since its start"
            return .refusal("standby.ready", message, "wait until it streams", overridable: true)
        }
        guard lag > limit.bytes else { return nil }
        let message = "the most advanced node \"\(best)\" is \(SizeValue(bytes: lag)) behind, the limit is \(limit)"
        return .refusal("standby.ready", message, "fence the old primary and wait, allow it with --max-lag", overridable: true)
    }
}
