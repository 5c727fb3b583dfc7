import ClusterModel

/// What the commands of a major upgrade answer.
package struct PostgresUpgradeOutput: OperationOutput {
    @Nullable package var operationID: String?
    /// null if the cluster has recorded no upgrade.
    @Nullable package var phase: String?
    @Nullable package var from: Int?
    @Nullable package var to: Int?
    /// The replica that keeps the old version now.
    @Nullable package var retained: NodeName?
    /// From the hold of new sessions until the new version served.
    @Nullable package var writePauseSeconds: Double?
    package var alreadySo: Bool = false
    package var summary: String
    /// What is left for the operator.
    package var next: [String] = []
    package var warnings: [String] = []
    @Nullable package var plan: OperationPlan?

    private static let stepPrefix: String = "next: "

    package var text: String { plan?.text ?? ([summary] + next.map { "next  \($0)" }).joined(separator: "\n") }

    init(upgrade: PostgresUpgrade?) {
        summary = "no major upgrade of PostgreSQL is recorded"
        guard let upgrade else { return }
        operationID = upgrade.id
        phase = upgrade.phase.rawValue
        from = upgrade.from
        to = upgrade.to
        retained = upgrade.retained.flatMap { upgrade.retains(node: $0) ? $0 : nil }
        if let held = upgrade.history.first(where: { $0.phase == .hold }),
            let served = upgrade.history.first(where: { $0.phase == .analyze })
        {
            writePauseSeconds = Double(max(0, served.at - held.at)) / 1000
        }
        let detail: String = VisibleText.line(upgrade.history.last?.detail ?? "")
        let subject: String = "the upgrade to PostgreSQL \(upgrade.to)"
        switch upgrade.phase {
        case .upgraded:
            summary = "the cluster runs PostgreSQL \(upgrade.to)"
            if let writePauseSeconds { summary += "; writes waited \(DecimalText.oneDigit(writePauseSeconds)) s" }
            if let retained { summary += "; \(retained) keeps the old version" }
            next += [
                "take a base backup, unless pgBackRest has just taken one: earlier ones restore the old version",
                "test your applications",
                "run `pgbastion postgres upgrade-finalize`",
            ]
        case .finalized:
            summary = "\(subject) is finalized"
            next = ["set postgresql.bin_dir to the programs of version \(upgrade.to) on every node, unless you have done so"]
        case .rolledBack: summary = "\(subject) was rolled back: \(detail)"
        default: summary = "\(subject) is in phase \(upgrade.phase.rawValue)" + (detail.isEmpty ? "" : ": \(detail)")
        }
        if !upgrade.isRollingBack, let end = upgrade.history.first(where: { $0.phase == .upgraded }) { add(advice: end.detail) }
    }

    /// Source: `Upgrader.finish`.
    private mutating func add(advice: String) {
        let lines: [String] = advice.split(separator: "\n").map { VisibleText.line(String($0)) }
        warnings += lines.filter { !$0.hasPrefix(Self.stepPrefix) }
        next = lines.filter { $0.hasPrefix(Self.stepPrefix) }.map { String($0.dropFirst(Self.stepPrefix.count)) } + next
    }

    /// With the repairs that `pg_upgrade` calls for, also if the cluster has not recorded them.
    static func withRepairs(of upgrade: PostgresUpgrade?, in context: OperationContext) async -> PostgresUpgradeOutput {
        var output: PostgresUpgradeOutput = PostgresUpgradeOutput(upgrade: upgrade)
        guard let upgrade else { return output }
        do throws(BastionError) { output.add(advice: try await unrecordedAdvice(of: upgrade, in: context)) } catch {
            output.warnings.append("could not ask the primary whether indexes must be rebuilt: \(VisibleText.line(error.description))")
            output.next.insert("run `pgbastion postgres upgrade-status` when the primary answers", at: 0)
        }
        return output
    }

    /// The cluster records the repairs at the end of phase `analyze`, which an early finalization skips. The primary has them all along.
    private static func unrecordedAdvice(of upgrade: PostgresUpgrade, in context: OperationContext) async throws(BastionError) -> String {
        guard let mode = upgrade.mode, upgrade.phase == .analyze || upgrade.phase == .finalized,
            !upgrade.history.contains(where: { $0.phase == .upgraded })
        else { return "" }
        guard let primary: NodeName = await context.gateway.view().primary?.name else {
            throw BastionError(.unavailable, "no member is the primary")
        }
        // Safety: an earlier release would answer the next request with a rehearsal.
        guard case .inspected(.release(let version, _)) = try await context.ask(primary, .inspect(.release)),
            version == BuildInformation.version
        else { throw BastionError(.unavailable, "\"\(primary)\" runs another release of pgbastion") }
        let request: NodeRequest = .inspect(.checkUpgrade(to: upgrade.to, mode: mode))
        guard case .inspected(.problems(let found)) = try await context.ask(primary, request) else { throw NodeReply.mismatch(request) }
        return found[PostgresUpgradeRequest.notesKey] ?? ""
    }

    /// Waits until writes resume. nil if nothing needs repair then, or if the primary does not say: the end of the upgrade will.
    private static func urgentRepairs(of id: String, in context: OperationContext, limit: Duration) async -> PostgresUpgradeOutput? {
        let upgrade: PostgresUpgrade? = await ViewWatch.first(of: context.gateway, limit: limit) { view in
            view.postgresUpgrade.flatMap { $0.id == id && ($0.phase == .analyze || !$0.isRunning) ? $0 : nil }
        }
        guard let upgrade, upgrade.phase == .analyze else { return nil }
        var output: PostgresUpgradeOutput = PostgresUpgradeOutput(upgrade: upgrade)
        output.next = ["run `pgbastion op wait \(id) --timeout 12h`, then `pgbastion postgres upgrade-status`: the upgrade continues"]
        do throws(BastionError) { output.add(advice: try await unrecordedAdvice(of: upgrade, in: context)) } catch { return nil }
        return output.warnings.isEmpty ? nil : output
    }

    /// Follows an accepted request until this node's view shows its end.
    ///
    /// - Parameter isReached: nil waits for the new version, and fails if the upgrade is rolled back. Repairs end that wait when writes
    ///   resume, because queries can give wrong answers until they are made.
    static func outcome(
        of reply: ClusterReply, in context: OperationContext, until isReached: (@Sendable (PostgresUpgrade) -> Bool)? = nil
    ) async throws(BastionError) -> PostgresUpgradeOutput {
        var output: PostgresUpgradeOutput = PostgresUpgradeOutput(upgrade: nil)
        (output.operationID, output.summary) = (context.dryRun ? nil : reply.operationID, reply.summary)
        if !context.dryRun, let id: String = reply.operationID, let limit: Duration = context.waitLimit {
            let deadline: ContinuousClock.Instant = .now + limit
            if isReached == nil, var urgent: PostgresUpgradeOutput = await urgentRepairs(of: id, in: context, limit: limit) {
                (urgent.alreadySo, urgent.plan) = (reply.alreadySo, reply.plan)
                return urgent
            }
            let ended: PostgresUpgrade? = await ViewWatch.first(of: context.gateway, limit: max(.zero, deadline - .now)) { view in
                view.postgresUpgrade.flatMap { $0.id == id && isReached?($0) ?? !$0.isRunning ? $0 : nil }
            }
            guard let ended else { throw OperationFollower.timeout(id, limit: limit) }
            output = await withRepairs(of: ended, in: context)
            if isReached == nil, ended.isRollingBack {
                throw BastionError(.failed, output.summary, detail: "The cluster runs the old version.", operationID: id)
            }
        }
        output.alreadySo = reply.alreadySo
        output.plan = reply.plan
        return output
    }
}
