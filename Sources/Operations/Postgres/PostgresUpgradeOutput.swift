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
            warnings = detail.isEmpty ? [] : [detail]
            next = [
                "take a base backup, unless pgBackRest has just taken one: earlier ones restore the old version",
                "test your applications, and run ALTER EXTENSION ... UPDATE where needed",
                "run `pgbastion postgres upgrade-finalize`",
            ]
        case .finalized:
            summary = "\(subject) is finalized"
            next = ["set postgresql.bin_dir to the programs of version \(upgrade.to) on every node, unless you have done so"]
        case .rolledBack: summary = "\(subject) was rolled back: \(detail)"
        default: summary = "\(subject) is in phase \(upgrade.phase.rawValue)" + (detail.isEmpty ? "" : ": \(detail)")
        }
    }

    /// Follows an accepted request until this node's view shows its end.
    ///
    /// - Parameter isReached: nil waits for the new version, and fails if the upgrade is rolled back.
    static func outcome(
        of reply: ClusterReply, in context: OperationContext, until isReached: (@Sendable (PostgresUpgrade) -> Bool)? = nil
    ) async throws(BastionError) -> PostgresUpgradeOutput {
        var output: PostgresUpgradeOutput = PostgresUpgradeOutput(upgrade: nil)
        (output.operationID, output.summary) = (context.dryRun ? nil : reply.operationID, reply.summary)
        if !context.dryRun, let id: String = reply.operationID, let limit: Duration = context.waitLimit {
            let ended: PostgresUpgrade? = await ViewWatch.first(of: context.gateway, limit: limit) { view in
                view.postgresUpgrade.flatMap { $0.id == id && isReached?($0) ?? !$0.isRunning ? $0 : nil }
            }
            guard let ended else { throw OperationFollower.timeout(id, limit: limit) }
            output = PostgresUpgradeOutput(upgrade: ended)
            if isReached == nil, ended.isRollingBack {
                throw BastionError(.failed, output.summary, detail: "The cluster runs the old version.", operationID: id)
            }
        }
        output.alreadySo = reply.alreadySo
        output.plan = reply.plan
        return output
    }
}
