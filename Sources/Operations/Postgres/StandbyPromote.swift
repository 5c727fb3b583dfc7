import ClusterModel

/// `standby.promote`: a cluster that followed another one gets its own primary.
package enum StandbyPromoteOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var maxLag: SizeValue?
        package init(maxLag: SizeValue? = nil) { self.maxLag = maxLag }
    }

    package static let definition = OperationDefinition(
        name: "standby.promote", summary: "promote a standby cluster and make it writable",
        discussion: """
            For a cluster with `standby_cluster`, or after `standby demote`. The most advanced node becomes the primary, on a new \
            timeline, and the others follow it. Stop the writes on the old cluster first, with `standby demote` or `node fence`: \
            nothing here can do that, and what it accepts later is not here. Lag counts against the last position the old primary is \
            known to have had; it need not answer any more.
            """,
        parameters: [
            ParameterDefinition(
                name: "max_lag", kind: .size, help: "how much of the upstream cluster's WAL may be missing",
                defaultText: "0", example: "16MiB")
        ],
        risk: .destructive, scope: .leader, checks: ["standby.ready*"], isIdempotent: false,
        errorCodes: [.preconditionFailed, .noLeader, .locked, .timeout, .failed, .incomplete],
        examples: ["pgbastion standby promote --confirm main", "pgbastion standby promote --dry-run"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> StandbyPromoteOutput {
        let reply = try await context.submit(.promoteStandby(maxLagBytes: input.maxLag?.bytes))
        guard !reply.alreadySo, !context.dryRun, let id = reply.operationID,
            let done = try await OperationFollower.outcome(of: id, in: context)
        else {
            var output = StandbyPromoteOutput(summary: reply.summary)
            output.operationID = reply.operationID
            output.alreadySo = reply.alreadySo
            output.plan = reply.plan
            return output
        }
        return StandbyPromoteOutput(done)
    }
}

package struct StandbyPromoteOutput: OperationOutput {
    @Nullable package var operationID: String?
    @Nullable package var primary: NodeName?
    @Nullable package var fromTimeline: TimelineID?
    @Nullable package var newTimeline: TimelineID?
    /// Where the new timeline begins.
    @Nullable package var lsn: LSN?
    package var finished: Bool
    package var alreadySo: Bool
    package var summary: String
    @Nullable package var plan: OperationPlan?

    init(summary: String) {
        self.summary = summary
        finished = false
        alreadySo = false
    }

    init(_ operation: OperationView) {
        self.init(summary: operation.message)
        operationID = operation.id
        primary = operation.to
        fromTimeline = operation.oldTimeline
        newTimeline = operation.newTimeline
        lsn = operation.lsn
        finished = true
    }

    package var names: [String] { primary.map { [$0.rawValue] } ?? [] }
    package var text: String {
        if let plan { return plan.text }
        guard finished, let primary else { return summary }
        let timelines = fromTimeline.flatMap { from in newTimeline.map { " (timeline \(from) -> \($0))" } } ?? ""
        return "this cluster no longer follows its upstream: \(primary) is the primary\(timelines)"
    }
}

extension StateDocument.Standby {
    init(_ view: ClusterView) {
        self.init(
            active: view.standby != nil, upstreamSystemIdentifier: view.standby?.systemIdentifier.map { "\($0)" },
            lagBytes: view.standby?.lagBytes)
    }
}
