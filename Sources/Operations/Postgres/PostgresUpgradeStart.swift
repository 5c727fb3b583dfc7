import ClusterModel

/// `postgres.upgrade`: a major upgrade of every node with `pg_upgrade` (AG27).
package enum PostgresUpgradeOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var to: Int
        package var mode: PostgresUpgrade.Mode?
        package var keep: NodeName?
        package var keepNone: Bool?
        package var maxPause: DurationValue?
    }

    /// What each node checks itself; `*` as in `OperationDefinition.checks`.
    private static let nodeChecks: [String] = [
        "upgrade.programs", "upgrade.files", "upgrade.configuration", "upgrade.extensions*", "upgrade.disk", "upgrade.pg_upgrade",
        "upgrade.unlogged_tables*", "upgrade.lost_objects*", "upgrade.warnings*", "upgrade.archiving*",
    ]
    /// Limit: the rehearsal for a large catalog.
    private static let checkTimeout: Duration = .seconds(1800)

    package static let definition: OperationDefinition = OperationDefinition(
        name: "postgres.upgrade", summary: "upgrade every node to a new major version of PostgreSQL",
        discussion: """
            Checks every node, and rehearses pg_upgrade on a copy of the primary's catalog. Then it holds new sessions, runs pg_upgrade \
            on the primary, and upgrades the replicas in place. A failure before the promotion is rolled back automatically. One \
            replica keeps the old version until `postgres upgrade-finalize`. \
            The cluster carries the upgrade out, so it continues if this command or a daemon ends; run the command again to follow it.
            """,
        parameters: [
            ParameterDefinition(
                name: "to", kind: .integer, help: "the new major version", isRequired: true, example: "18",
                limits: ParameterLimits(
                    minimum: Int64(PostgresVersion.supported.lowerBound + 1), maximum: Int64(PostgresVersion.supported.upperBound))),
            ParameterDefinition(
                name: "mode", kind: .choice, help: "how pg_upgrade transfers files; clone needs a file system with reflinks",
                defaultText: "link", choices: PostgresUpgrade.Mode.allCases.map(\.rawValue)),
            ParameterDefinition(name: "keep", kind: .nodeName, help: "the replica that keeps the old version", example: "node3"),
            ParameterDefinition(name: "keep_none", kind: .flag, help: "upgrade every replica; no rollback is possible after the promotion"),
            ParameterDefinition(
                name: "max_pause", kind: .duration, help: "roll back if writes would pause for longer", defaultText: "10m", example: "2m",
                limits: ParameterLimits(shortest: .seconds(1), latest: .seconds(86_400))),
        ],
        risk: .destructive, scope: .leader,
        checks: [
            "one_primary", "upgrade.version", "no_operation_in_progress", "replica.caught_up", "upgrade.checksums",
            "no_long_transaction", "no_base_backup", "upgrade.synchronous", "upgrade.slots*", "upgrade.way_back",
        ] + nodeChecks,
        errorCodes: [.preconditionFailed, .notFound, .noLeader, .locked, .unavailable, .busy, .timeout, .failed],
        examples: ["pgbastion postgres upgrade --to 18 --dry-run", "pgbastion postgres upgrade --to 18 --keep node3 --confirm main"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> PostgresUpgradeOutput {
        guard input.keep == nil || input.keepNone != true else {
            throw BastionError(.invalidRequest, "keep and keep_none exclude each other", hint: "give one of them")
        }
        let mode: PostgresUpgrade.Mode = input.mode ?? .link
        let maxPause: Duration = input.maxPause?.duration ?? PostgresUpgradeRequest.defaultMaxPause
        let request: ClusterRequest = .upgradePostgres(
            .start(
                to: input.to, mode: mode, retained: input.keep, retainsNone: input.keepNone == true,
                maxPauseMilliseconds: maxPause.inMilliseconds))
        var reply: ClusterReply = try await preview(request: request, in: context)
        if !reply.alreadySo {
            let review: ChangeReview = try await reviewNodes(to: input.to, mode: mode, in: context)
            if let refusal = review.refusal { throw refusal }
            reply.plan?.checks += review.checks
            reply.plan?.steps += review.steps
        }
        if !context.dryRun { reply = try await context.submit(request) }
        return try await PostgresUpgradeOutput.outcome(of: reply, in: context)
    }

    /// The rehearsal of an interrupted command may still run. Its base backup switches WAL segments, which counts as lag until the
    /// replicas report again.
    private static func preview(request: ClusterRequest, in context: OperationContext) async throws(BastionError) -> ClusterReply {
        let deadline: ContinuousClock.Instant = .now + .seconds(5)
        while true {
            do { return try await context.rehearsing.submit(request) } catch let refusal {
                guard refusal.checks.map(\.id) == ["replica.caught_up"], .now < deadline else { throw refusal }
                do { try await Task.sleep(for: .milliseconds(250)) } catch { throw refusal }
            }
        }
    }

    private static func reviewNodes(to: Int, mode: PostgresUpgrade.Mode, in context: OperationContext) async throws(BastionError)
        -> ChangeReview
    {
        let nodes: [NodeName] = await context.gateway.view().nodes.filter { $0.kind == .data && $0.state != "unknown" }.map(\.name)
        let request: NodeRequest = .inspect(.checkUpgrade(to: to, mode: mode))
        var problems: [String: [String]] = [:]
        var notes: [String] = []
        for (node, answer) in await context.askAll(nodes, request, limit: checkTimeout) {
            guard case .inspected(.problems(let found)) = try answer.get() else { throw NodeReply.mismatch(request) }
            for (check, text) in found { problems[check, default: []].append("on \(node): \(text)") }
            notes += (found[PostgresUpgradeRequest.notesKey] ?? "").split(separator: "\n").map { "note: \($0)" }
        }
        var review: ChangeReview = ChangeReview(context.metadata)
        review.steps = notes
        for check in nodeChecks {
            let id: String = check.replacing("*", with: "")
            review.ask(id, problems[id].map { .refusal(id, $0.joined(separator: "; "), nil, overridable: check != id) })
        }
        return review
    }
}
