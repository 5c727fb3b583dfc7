import ClusterModel

/// `standby.demote`: a cluster with a primary becomes a standby of another one.
package enum StandbyDemoteOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var upstream: String
        package var slot: String?
    }

    package static let definition: OperationDefinition = OperationDefinition(
        name: "standby.demote", summary: "stop the primary and make this cluster a standby of another one",
        discussion: """
            For swapping a cluster with its standby cluster. The primary shuts down, and the demotion is committed once the upstream \
            server has confirmed the last WAL record; without that confirmation the primary starts again. Then run \
            `standby promote` in the other cluster. In a cluster that was demoted already, this only changes the upstream.
            """,
        parameters: [
            ParameterDefinition(
                name: "upstream", kind: .address, help: "a PostgreSQL server of the other cluster; the port is 5432 when left out",
                isRequired: true, position: 0, example: "10.0.2.1:5434"),
            ParameterDefinition(
                name: "slot", kind: .text, help: "physical slot there; created if it is missing", example: "blue",
                limits: ParameterLimits(form: "^[a-z0-9_]{1,63}$")),
        ],
        risk: .destructive, scope: .leader,
        checks: [
            "upstream.usable", "upstream.caught_up", "upstream.not_diverged*", "one_primary", "no_long_transaction*", "no_base_backup*",
            "no_logical_slots", "no_unlogged_data",
        ],
        isIdempotent: false,
        errorCodes: [.preconditionFailed, .noLeader, .locked, .unavailable, .timeout, .failed, .incomplete, .invalidRequest],
        examples: ["pgbastion standby demote 10.0.2.1:5434 --dry-run", "pgbastion standby demote 10.0.2.1:5434 --slot blue --confirm main"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> StandbyDemoteOutput {
        guard let address = HostAndPort(input.upstream, defaultPort: 5432) else {
            throw BastionError(
                .invalidRequest, "\"\(input.upstream.prefix(100))\" is not HOST or HOST:PORT", hint: "example: 10.0.2.1:5434")
        }
        guard input.slot.map({ PermanentSlot.isName($0) }) ?? true else {
            throw BastionError(.invalidRequest, "invalid slot name", hint: "use 1 to 63 of a-z, 0-9 and \"_\"")
        }
        let upstream: StandbyUpstream = StandbyUpstream(host: address.host.text, port: address.port.number, slot: input.slot)
        let checks: [PlanCheck] = try await check(upstream: upstream, in: context)
        let reply: ClusterReply = try await context.submit(.demoteToStandby(upstream))
        var output: StandbyDemoteOutput = StandbyDemoteOutput(reply: reply, upstream: upstream)
        output.plan?.checks += checks
        guard !context.dryRun, let id = reply.operationID, let done = try await OperationFollower.outcome(of: id, in: context) else {
            return output
        }
        // An undo that cannot start the primary again goes on as a failover, which succeeds.
        guard done.kind == "standby_demote" else {
            throw BastionError(
                .failed, "the demotion failed, and a failover has followed: \(done.message)", detail: "This cluster still takes writes.",
                hint: "do not promote the other cluster; run `pgbastion op show \(id)`", operationID: id)
        }
        (output.lsn, output.summary, output.finished) = (done.lsn, done.message, true)
        return output
    }

    /// Asked of the primary's node before anything is stopped. Where that node cannot be asked, the Raft leader refuses.
    private static func check(upstream: StandbyUpstream, in context: OperationContext) async throws(BastionError) -> [PlanCheck] {
        let view: ClusterView = await context.gateway.view()
        guard view.standby == nil, let primary = view.primary, primary.phase != "assigned" else { return [] }
        let request: NodeRequest = .inspect(.checkUpstream(upstream))
        guard case .inspected(.problems(let problems)) = try await context.ask(primary.name, request, limit: .seconds(30)) else {
            throw NodeReply.mismatch(request)
        }
        var review: ChangeReview = ChangeReview(context.metadata)
        for check in UpstreamCheck.allCases {
            let objection: BastionError? = problems[check.rawValue].map {
                .refusal(check.rawValue, "cannot follow \(upstream.address): \($0)", hint(check: check), overridable: check == .notDiverged)
            }
            review.ask(check.rawValue, objection)
        }
        if let refusal = review.refusal { throw refusal }
        return review.checks
    }

    private static func hint(check: UpstreamCheck) -> String {
        switch check {
        case .usable: "name PostgreSQL's own port on a node of the other cluster, whose access rules must admit this one for replication"
        case .caughtUp: "wait with `pgbastion wait 'lag<=0'` in the other cluster"
        case .notDiverged: "to follow it, this cluster must lose its latest commits and be cloned again; fence the primary instead"
        }
    }
}

package struct StandbyDemoteOutput: OperationOutput {
    @Nullable package var operationID: String?
    package var upstream: String
    /// Where this cluster's own WAL ends.
    @Nullable package var lsn: LSN?
    package var finished: Bool
    package var alreadySo: Bool
    package var summary: String
    @Nullable package var plan: OperationPlan?

    init(reply: ClusterReply, upstream: StandbyUpstream) {
        self.upstream = upstream.address
        finished = reply.operationID == nil && reply.plan == nil
        alreadySo = reply.alreadySo
        summary = reply.summary
        operationID = reply.operationID
        plan = reply.plan
    }

    package var names: [String] { [] }
    package var text: String { plan?.text ?? summary }
}
