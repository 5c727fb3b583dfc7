import ClusterModel
import FailoverCore
import RaftCore

/// A cluster that follows another one (`standby_cluster`): how it begins, how it is seen, and how an operator ends it.
extension BastionNode {
    /// The configuration file only proposes. A cluster that has a primary of its own, or had one, follows nobody any more.
    ///
    /// - Returns: whether the state says already what the file wants.
    mutating func proposeStandby() -> Bool {
        guard let wanted = policy.settings.standbyUpstream, state.isStandby ? state.operation == nil : mayBeginStandby,
            state.standby?.upstream != wanted
        else { return true }
        guard !proposals.hasPendingPolicyCommand else { return false }
        proposeBlockingPolicy(.followCluster(wanted), rules: ["D1"])
        return false
    }

    private var mayBeginStandby: Bool {
        state.standby == nil && state.primary == nil && state.lastToken == .never && state.operation == nil
    }

    var standbyView: StandbyView? {
        guard let standby = state.standby, standby.endedBy == nil else { return nil }
        var view = StandbyView(upstream: standby.upstream, source: standby.source)
        view.isStreaming = standby.source.flatMap { fresh($0) }?.isStreaming ?? false
        view.systemIdentifier = state.systemIdentifier
        view.upstreamLSN = reports.byNode.values.compactMap(\.report.upstreamEnd).max()
        let best = mostAdvanced
        view.best = best?.node
        if let end = view.upstreamLSN, let best { view.lagBytes = end - best.lsn }
        return view
    }

    private var mostAdvanced: (node: NodeName, lsn: LSN)? {
        let positions = state.dataNodes.compactMap { node -> (node: NodeName, lsn: LSN)? in
            guard node.standing == .ready, let report = fresh(node.name), report.facts?.server?.isInRecovery == true
            else { return nil }
            return report.position.map { (node.name, $0.lsn) }
        }
        return positions.max { a, b in a.lsn == b.lsn ? a.node > b.node : a.lsn < b.lsn }
    }

    // MARK: The end of it

    mutating func promoteStandby(_ maxLag: UInt64?, _ id: UInt64, _ m: RequestMetadata) {
        guard let view = standbyView else {
            guard state.standby != nil else {
                return refuse(id, .refusal("standby.ready", "this cluster follows no other one", "see `pgbastion status`"))
            }
            let summary = "the cluster has a primary of its own already"
            return effects.append(.reply(id: id, .success(ClusterReply(alreadySo: true, summary: summary))))
        }
        var review = ChangeReview(m)
        let job = changeChecks.facts.nodes.compactMap(\.jobObjection).first
        review.ask("no_operation_in_progress", state.operation == nil ? job : operationInProgress)
        review.ask("standby.ready", standbyObjection(view, SizeValue(bytes: maxLag ?? 0)))
        let best = view.best?.rawValue ?? "none"
        review.steps = [
            "stop receiving from \(view.upstream.address), on every node", "promote the most advanced node, \(best) now",
            "the others follow it",
        ]
        if view.isStreaming {
            let warning = "what it accepts after the promotion is not here. Fence it first"
            review.steps.append("note: \(view.upstream.address) still streams; \(warning)")
        }
        guard isGranted(review, id) else { return }
        var record = OperationRecord(
            id: "op-\(raft.lastIndex.next)", kind: .standbyPromote, phase: .pledge, from: nil, to: nil, fromToken: .never,
            ballot: state.lastToken.next, isAutomatic: false, allowDataLossBytes: maxLag)
        record.fromToken = state.primary?.token ?? .never
        record.detail = "the cluster stops following \(view.upstream.address), asked for by \(m.actor)" + (m.reason.map { ": \($0)" } ?? "")
        start(record, "promotion of the standby cluster initiated", id, m)
    }

    private func standbyObjection(_ view: StandbyView, _ limit: SizeValue) -> BastionError? {
        guard let best = view.best else {
            return .refusal("standby.ready", "no node has the data of \(view.upstream.address)", "see `pgbastion status`")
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
