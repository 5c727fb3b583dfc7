import ClusterModel
import FailoverCore

/// Tells the operator what to decide when a cluster has a Raft leader, but may not choose a primary or discard data by itself.
package struct PrimaryAdvisor: Sendable {
    private let state: ClusterState
    private let reports: [NodeName: NodeReport]
    private let settings: PolicySettings
    private let node: NodeName
    private let wallTime: Int64

    /// A failover that takes this much longer than the lease is waiting for something that may never come. One that an operator
    /// ordered first waits for the preferred target.
    private static let stalledAfterMilliseconds: Int64 = 5000

    /// - Parameter reports: Of the nodes that are reachable now.
    package init(state: ClusterState, reports: [NodeName: NodeReport], settings: PolicySettings, node: NodeName, wallTime: Int64) {
        self.state = state
        self.reports = reports
        self.settings = settings
        self.node = node
        self.wallTime = wallTime
    }

    package var hints: [RecoveryHint] {
        let first: RecoveryHint? = awaitedPrimary ?? manualUpgrade ?? acceptance
        return [first ?? vetoedUpgrade ?? manualSite ?? stalledFailover, openUpgrade].compactMap { $0 } + keptData
    }

    /// AG28.
    private var awaitedPrimary: RecoveryHint? {
        guard let primary = state.primary, reports[primary.node] == nil, UnloggedStop.record(in: state) != nil,
            let names = UnloggedStop.relations(state: state, primary: nil)
        else { return nil }
        return RecoveryHint(
            problem: "the primary \(primary.node) was shut down and is waited for, because only it has the unlogged relations \(names)",
            condition: "if it cannot be started again", mayLoseData: true,
            steps: [.init(on: node, run: "pgbastion failover --override \(UnloggedData.checkID)")])
    }

    private var manualUpgrade: RecoveryHint? {
        ManualUpgrade(state: state, report: { reports[$0] }).map { manual in
            RecoveryHint(
                problem: manual.problem, condition: "to continue with the upgraded data",
                steps: [.init(on: node, run: manual.acceptCommand)])
        }
    }

    /// A rollback is no way out, because it needs a promotion too.
    private var vetoedUpgrade: RecoveryHint? {
        let hook: String = HookAction.beforePromotion.rawValue
        guard let upgrade = state.postgresUpgrade, upgrade.phase == .promote || upgrade.phase == .undo, state.primary?.phase != .serving,
            let version = upgrade.targetVersion, let veto = state.operation?.phases.last(where: { $0.detail.contains(hook) })
        else { return nil }
        return RecoveryHint(
            problem: "clients wait for a primary of PostgreSQL \(version); \(veto.detail)",
            condition: "after correcting or removing hooks.\(hook)",
            steps: state.dataNodes.filter { $0.standing == .ready }.map { .init(on: $0.name, run: "pgbastion config reload") })
    }

    /// SE15: the primary is silent, and only nodes of a manual site are left to take over.
    private var manualSite: RecoveryHint? {
        guard let primary = state.primary, reports[primary.node] == nil, state.operation?.isAutomatic != false,
            !state.possibleSuccessors(of: primary.node).contains(where: { reports[$0.name] != nil }),
            let node = newest.flatMap({ state.nodes[$0] }), let site = node.site, state.sitePlacement.needsOperator(for: node),
            !node.tags.nofailover
        else { return nil }
        return RecoveryHint(
            problem: "the primary \(primary.node) does not answer, and site \(site) takes over only when an operator asks for it",
            condition: "if the primary cannot be brought back", steps: [.init(on: self.node, run: "pgbastion failover \(node.name)")])
    }

    private var openUpgrade: RecoveryHint? {
        guard let upgrade = state.postgresUpgrade, upgrade.phase == .upgraded else { return nil }
        return RecoveryHint(
            problem: "the upgrade to PostgreSQL \(upgrade.to) is not finalized", condition: "when you no longer need a rollback",
            steps: [.init(on: node, run: "pgbastion postgres upgrade-finalize")])
    }

    /// The node with the most WAL. WAL beyond a fork of the cluster's history does not count.
    private var newest: NodeName? {
        let positions: [(name: NodeName, end: WALPosition)] = state.dataNodes.compactMap { record in
            guard record.standing == .ready || record.standing == .joining, let end = reports[record.name]?.position,
                reports[record.name]?.facts?.unfinishedJob?.isComplete != false,
                state.barrier != nil || state.mayContinueServed(end.timeline)
            else { return nil }
            return (record.name, end)
        }
        return positions.max { $0.end < $1.end }?.name
    }

    /// Names the data nodes that may have newer data than `newest`.
    private var condition: String? {
        let unknown: [NodeName] = state.sortedNodes.filter { record in
            guard record.kind == .data else { return false }
            guard let report = reports[record.name], let facts = report.facts else { return true }
            return facts.dataDirectory == .present && facts.unfinishedJob == nil && report.position == nil
        }.map(\.name)
        return unknown.isEmpty ? nil : "if the data of \(QuorumAdvisor.list(unknown)) cannot be brought back first"
    }

    private var acceptance: RecoveryHint? {
        guard let barrier = state.barrier, barrier.accepted == nil, !state.isStandby else { return nil }
        let problem: String = "the cluster was restored and waits for its primary to be accepted"
        guard let newest else { return RecoveryHint(problem: "\(problem); no member has reported usable data yet") }
        guard state.dataNodes.count(where: { reports[$0.name]?.facts?.server?.isInRecovery == false }) < 2 else {
            return RecoveryHint(
                problem: "\(problem); several servers are writable, and \(newest) has the most WAL", mayLoseData: true,
                steps: [.init(on: node, run: "pgbastion runbook run resolve-split-brain -p keep=\(newest)")])
        }
        return RecoveryHint(
            problem: "\(problem); \(newest) has the newest data of the current members", condition: condition, mayLoseData: true,
            steps: [.init(on: node, run: "pgbastion resume --accept-primary \(newest)")])
    }

    private var stalledFailover: RecoveryHint? {
        guard let operation = state.operation, operation.kind == .failover, operation.phase == .pledge,
            operation.allowDataLossBytes != .max, let since = operation.phases.last?.at
        else { return nil }
        let lease: Int64 = max(state.leases.waitMilliseconds, state.hold?.durationMilliseconds ?? 0)
        let targetWait: Int64 = operation.isAutomatic ? 0 : settings.fixedTargetTimeout.inMilliseconds
        guard wallTime - since >= lease + targetWait + Self.stalledAfterMilliseconds else { return nil }
        guard let newest else {
            return RecoveryHint(
                problem: "no reachable node has usable data. Start the other members, or restore a backup with "
                    + "`pgbastion restore latest --bootstrap`")
        }
        // The failover would be refused without these.
        var commands: [String] = operation.isAutomatic ? [] : ["pgbastion op cancel \(operation.id)"]
        if let tags = state.nodes[newest]?.tags, tags.nofailover {
            commands.append("pgbastion node tag \(newest) nofailover=false" + (tags.nostream == true ? " nostream=false" : ""))
        }
        commands.append("pgbastion failover \(newest) --allow-unknown-loss")
        return RecoveryHint(
            problem:
                "no eligible node is proven to have every acknowledged commit (see `pgbastion explain`); \(newest) has the newest data",
            condition: condition, mayLoseData: true, steps: commands.map { .init(on: node, run: $0) })
    }

    private var keptData: [RecoveryHint] {
        reports.sorted { $0.key < $1.key }.compactMap { name, report in
            guard let stopped = report.stopped, report.runningDirective == nil else { return nil }
            let kept: String? = report.failure?.hasPrefix("AG29:") == true ? report.failure.map { "\(name): \($0)" } : nil
            guard let problem = RevertedData.contradiction(by: name, stopped: stopped, in: state) ?? kept else { return nil }
            return RecoveryHint(
                problem: problem, condition: "after copying its data directory to recover those commits", mayLoseData: true,
                steps: [.init(on: node, run: "pgbastion node reinit \(name)")])
        }
    }
}
