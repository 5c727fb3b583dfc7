import ClusterModel

/// A cluster with a primary becomes a standby cluster. It is a switchover whose target is in another cluster.
extension FailoverPolicy {
    /// Phase `stop`. D37: the lease is released only when the other cluster has the last record, or can never get it.
    mutating func demote(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        if c.fresh(operation.from)?.guardStatus?.checkpointBytes != nil { noteProgress(of: "the primary's shutdown checkpoint", c) }
        let waited: Duration = memory.timeWithoutProgress(c.now)
        guard let upstream = operation.demotion?.upstream, let report = c.fresh(operation.from), let status = report.guardStatus,
            status.postmasterPID == nil, status.allProcessesGone, let stopped = report.stopped
        else {
            if waited >= settings.stopTimeout { abandon(demotion: operation, because: "the primary did not stop in time", c, &d) }
            return
        }
        let verdict: UpstreamVerdict? = report.upstream.flatMap { answer in
            guard answer.endpoint == upstream.endpoint else { return nil }
            return UpstreamVerdict(upstream: answer, end: stopped.end, history: stopped.history, isFinal: true, state: c.state)
        }
        switch verdict {
        case .complete: conclude(demotion: operation, end: stopped.end, divergence: nil, c, &d)
        // Safety: that cluster is writable, so starting the primary again would make two.
        case .diverged(let reason): conclude(demotion: operation, end: stopped.end, divergence: reason, c, &d)
        case .unusable(let reason): abandon(demotion: operation, because: "cannot follow \(upstream.address): \(reason)", c, &d)
        case .behind, nil:
            memory.explanation = "waiting for \(upstream.address) to confirm the last record"
            guard waited >= settings.stopTimeout + settings.upstreamTimeout else { return }
            let cause: String = report.upstreamError.map { " (\($0))" } ?? ""
            abandon(demotion: operation, because: "\(upstream.address) did not confirm \(stopped.end.lsn) in time\(cause)", c, &d)
        }
    }

    private func conclude(demotion: OperationRecord, end: WALPosition, divergence: String?, _ c: PolicyContext, _ d: inout PolicyDecision) {
        if c.state.primary?.released != nil {
            d.propose(.demoteCluster(operationID: demotion.id, end: end, divergence: divergence), ["D37", "LE8"])
        } else if let primary = demotion.from {
            d.orders[primary] = .fence(demotion.fromToken, reason: "LE10: the cluster becomes a standby cluster")
        }
    }

    /// D40. A primary that was fenced before the demotion began stays so.
    private func abandon(demotion: OperationRecord, because reason: String, _ c: PolicyContext, _ d: inout PolicyDecision) {
        if demotion.phases.first?.name == OperationRecord.Phase.stop.rawValue {
            finish(demotion, .failed, "\(reason); nothing was changed", c, &d)
        } else {
            advance(demotion, .undo, reason, &d)
        }
    }
}
