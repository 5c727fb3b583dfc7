import ClusterModel

/// AG27: carries out this node's `UpgradeDuty`.
extension NodeAgent {
    /// Steps that run beside the ordinary rows.
    mutating func upgradeBackgroundSteps(_ c: AgentContext) -> [AgentStep] {
        guard let upgrade = c.state.postgresUpgrade else { return [] }
        var next: UpgradeStep?
        if case .upgrade(let running, _) = memory.job {
            next = running == .convert && upgrade.isRollingBack ? .interrupt : nil
        } else if case .perform(let step) = upgradeDuty(c), !step.needsStoppedServer {
            next = step
        }
        guard let next, memory.upgrade.mayBegin(step: next, of: upgrade, now: c.now) else { return [] }
        return [.act(.upgrade(next, upgrade))]
    }

    /// nil: the ordinary rows apply.
    mutating func upgradeSteps(_ c: AgentContext) -> [AgentStep]? {
        if case .upgrade = memory.job { return [] }
        guard let upgrade = c.state.postgresUpgrade, let duty = upgradeDuty(c) else { return nil }
        if case .perform(let step) = duty, !step.needsStoppedServer { return nil }
        if let steps = giveUpIfEnded(c) { return steps }
        guard memory.job == nil, memory.pledgeJob == nil, !memory.isStarting(c) else { return [.watchClosely] }
        if duty == .runAsStandby { return runNewVersion(of: upgrade, c) }
        if c.guardStatus?.postmasterPID != nil { return [.order(.stop(budgetMilliseconds: 3000)), .watchClosely] }
        guard c.isStopped, memory.backgroundJob == nil else { return [.watchClosely] }
        if case .perform(let step) = duty {
            return memory.upgrade.mayBegin(step: step, of: upgrade, now: c.now) ? [.act(.upgrade(step, upgrade))] : []
        }
        guard memory.stopped != nil else { return memory.retryAt == nil ? [.act(.inspectStopped), .watchClosely] : [] }
        // Its answer proves nothing, but a failover would wait for it.
        return upgrade.wasPromoted ? pledgeSteps(c) : []
    }

    func upgradeObstacle(_ c: AgentContext) -> String? {
        guard let upgrade = c.state.postgresUpgrade, let duty = upgradeDuty(c) else { return nil }
        if duty == .stayStopped, upgrade.wasPromoted, upgrade.retains(node: c.me) {
            return "it keeps PostgreSQL \(upgrade.from.map { "\($0)" } ?? "of the old version") until the upgrade is finalized"
        }
        return memory.upgrade.report?.id == upgrade.id ? memory.upgrade.report?.failure : nil
    }

    private func upgradeDuty(_ c: AgentContext) -> UpgradeDuty? { c.facts.flatMap { UpgradeDuty(state: c.state, node: c.me, facts: $0) } }

    /// The slots exist before the promotion, so the replicas stream at once.
    private mutating func runNewVersion(of upgrade: PostgresUpgrade, _ c: AgentContext) -> [AgentStep] {
        guard c.guardStatus?.postmasterPID != nil else { return startAsStandby(settings(upstream: nil, c), c) }
        guard c.server != nil else { return [.watchClosely] }
        guard c.me == upgrade.primary, memory.backgroundJob == nil, let step = slots(c) else { return [] }
        return [step]
    }
}
