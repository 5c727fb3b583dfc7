import ClusterModel

/// `standby.promote`: a cluster that followed another one gets its own primary.
package enum StandbyPromoteOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var maxLag: SizeValue?
        package var assumeDead: Bool?
        package init(maxLag: SizeValue? = nil) { self.maxLag = maxLag }
    }

    package static let definition = OperationDefinition(
        name: "standby.promote", summary: "promote a standby cluster and make it writable",
        discussion: """
            For a cluster with `standby_cluster`, or after `standby demote`. The most advanced node becomes the primary, on a new \
            timeline, and the others follow it. Stop the old primary first, with `standby demote` or `node fence`: the \
            promotion is refused unless the upstream answers that it takes no writes, and its shutdown has arrived here. Lag counts \
            against the last position the old primary is known to have had.
            """,
        parameters: [
            ParameterDefinition(
                name: "max_lag", kind: .size, help: "how much of the upstream cluster's WAL may be missing",
                defaultText: "0", example: "16MiB"),
            ParameterDefinition(name: "assume_dead", kind: .flag, help: "promote although the upstream cannot be shown to have stopped"),
        ],
        risk: .destructive, scope: .leader, checks: ["standby.ready*", "upstream.not_writable*", "upstream.shut_down"], isIdempotent: false,
        errorCodes: [.preconditionFailed, .noLeader, .locked, .timeout, .failed, .incomplete],
        examples: ["pgbastion standby promote --confirm main", "pgbastion standby promote --dry-run"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> StandbyPromoteOutput {
        let checks: [PlanCheck] = try await checkUpstream(assumesDead: input.assumeDead == true, in: context)
        let reply = try await context.submit(.promoteStandby(maxLagBytes: input.maxLag?.bytes))
        guard !reply.alreadySo, !context.dryRun, let id = reply.operationID,
            let done = try await OperationFollower.outcome(of: id, in: context)
        else {
            var output = StandbyPromoteOutput(summary: reply.summary)
            output.operationID = reply.operationID
            output.alreadySo = reply.alreadySo
            output.plan = reply.plan
            output.plan?.checks += checks
            return output
        }
        return StandbyPromoteOutput(done)
    }

    /// PR1 across two clusters, which share no lease. Where no node has data, the Raft leader refuses.
    private static func checkUpstream(assumesDead: Bool, in context: OperationContext) async throws(BastionError) -> [PlanCheck] {
        guard let standby = await context.gateway.view().standby, let best = standby.best else { return [] }
        let node: NodeName = standby.isStreaming ? standby.source ?? best : best
        let request: NodeRequest = .inspect(.checkUpstream(standby.upstream))
        var problems: [String: String]
        do throws(BastionError) {
            guard case .inspected(.problems(let found)) = try await context.ask(node, request, limit: .seconds(20)) else {
                throw NodeReply.mismatch(request)
            }
            problems = found
        } catch {
            problems = [PromotionCheck.shutDown.rawValue: "\"\(node)\" could not ask it: \(error.message)"]
        }
        if assumesDead { problems[PromotionCheck.shutDown.rawValue] = nil }
        var review: ChangeReview = ChangeReview(context.metadata)
        for check in PromotionCheck.allCases {
            let objection: BastionError? = problems[check.rawValue].map {
                .refusal(
                    check.rawValue, "a promotion could make a second writer beside \(standby.upstream.address): \($0)", hint(check: check),
                    overridable: check == .notWritable)
            }
            review.ask(check.rawValue, objection)
        }
        if let refusal = review.refusal { throw refusal }
        return review.checks
    }

    private static func hint(check: PromotionCheck) -> String {
        switch check {
        case .notWritable: "first run `pgbastion standby demote` there, or pause that cluster and fence its primary"
        case .shutDown: "make sure that no server of that cluster can take writes, then add --assume-dead"
        }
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
