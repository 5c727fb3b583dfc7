import ClusterModel

/// DE12: what the Raft leader does about a server that keeps refusing new sessions for a reason of its own.
///
/// A clean restart comes first, because it keeps unlogged data, the timeline and the synchronous set. The limits are counted in the cluster
/// state, so that they outlast the Raft leader. They go by its wall clock, on which no guarantee depends.
struct LoginRemedy {
    /// The parameter of a RESTART directive that this rule has published.
    fileprivate static let causeKey: String = "refused_logins"
    /// Limit: restarts of one node within a day, and automatic failovers within an hour after which this rule starts none.
    private static let maximumAttempts: Int = 3
    /// Limit: a primary that refuses logins again within this time is replaced rather than restarted.
    private static let relapseTime: Duration = .seconds(600)

    let context: PolicyContext
    private var state: ClusterState { context.state }

    enum Step {
        case restart(DirectiveRecord)
        case replace(reason: String)
        /// Only an operator can help the primary.
        case explain(String)
    }

    /// - Parameter hasSuccessor: Whether another node accepts logins, and can be proven to have every commit.
    func step(hasSuccessor: (PrimaryRecord) -> Bool) -> Step? {
        guard state.barrier == nil, state.postgresUpgrade?.isRunning != true,
            state.operation.map({ $0.phase == .settle || $0.phase == .pledge }) ?? true
        else { return nil }
        if let primary = state.primary, primary.phase == .serving, let (report, refusal) = refusing(node: primary.node, as: .primary) {
            return step(primary: report, refusal: refusal, hasSuccessor: hasSuccessor(primary))
        }
        return replicaRestart
    }

    private func step(primary report: NodeReport, refusal: LoginRefusal, hasSuccessor: Bool) -> Step? {
        let open: DirectiveRecord? = state.directives.first { $0.isOpen && $0.targetNode == report.node }
        guard open?.params["pid"] != "\(refusal.postmasterPID)" else { return nil }
        let reason: String = "\"\(report.node)\" refuses new sessions: \(refusal.reason)"
        let advice: String = refusal.advice(node: report.node.rawValue, isPrimary: true)
        guard state.paused == nil else { return .explain("DE12: \(reason), and automatic failover is paused; \(advice)") }
        let noRestart: String? = open == nil ? obstacleToRestart(report: report, refusal: refusal) : "its restart is not complete"
        let noFailover: String? = hasSuccessor ? obstacleToFailover(report: report) : "no other node could take over without loss"
        if noFailover == nil, noRestart != nil || restarts(of: report.node, within: Self.relapseTime) > 0 {
            return .replace(reason: reason)
        }
        guard let noRestart else { return restart(node: report.node, refusal: refusal) }
        return .explain("DE12: \(reason), but \(noRestart), and \(noFailover ?? ""); \(advice)")
    }

    /// One at a time. A restart would also end a pause of replay, or a stream that cannot begin again.
    private var replicaRestart: Step? {
        guard state.paused == nil, !state.directives.contains(where: { $0.isOpen && $0.type == .restart }) else { return nil }
        for node in state.dataNodes {
            guard let (report, refusal) = refusing(node: node.name, as: .standby), report.facts?.server?.isReplayPaused != true,
                !state.directives.contains(where: { $0.isOpen && $0.targetNode == node.name }),
                obstacleToRestart(report: report, refusal: refusal) == nil,
                context.fresh(Self.upstream(of: report.facts?.server, in: state))?.loginRefusal == nil
            else { continue }
            return restart(node: node.name, refusal: refusal)
        }
        return nil
    }

    private func refusing(node: NodeName, as role: GuardState) -> (NodeReport, LoginRefusal)? {
        guard let report = context.fresh(node), let refusal = report.loginRefusal, refusal.isPersistent, !report.isStopping,
            report.guardStatus?.state == role, report.guardStatus?.isSuspended == false
        else { return nil }
        return (report, refusal)
    }

    private func obstacleToRestart(report: NodeReport, refusal: LoginRefusal) -> String? {
        if refusal.cause == .files { return "a restart would not repair its files" }
        if let obstacle = report.facts?.readiness?.restartObstacle { return "it would not start again (\(obstacle))" }
        if report.facts?.storage != .healthy { return "its disk is not healthy" }
        let count: Int = restarts(of: report.node, within: .seconds(86_400))
        return count < Self.maximumAttempts ? nil : "it was restarted \(count) times within a day"
    }

    private func obstacleToFailover(report: NodeReport) -> String? {
        if state.synchronous.mode == .off || state.synchronous.degraded { return "a failover could lose commits" }
        if let names = UnloggedStop.relations(state: state, primary: report) {
            return "a failover would empty the unlogged relations \(names)"
        }
        let count: Int = state.finished.count { $0.kind == .failover && $0.isAutomatic && isRecent($0.startedAt, within: .seconds(3600)) }
        return count < Self.maximumAttempts ? nil : "there were \(count) failovers within an hour"
    }

    private func restarts(of node: NodeName, within time: Duration) -> Int {
        state.directives.count { $0.targetNode == node && $0.params[Self.causeKey] != nil && isRecent($0.createdAt, within: time) }
    }

    private func isRecent(_ wallTime: Int64, within time: Duration) -> Bool { abs(context.wallTime - wallTime) < time.inMilliseconds }

    private func restart(node: NodeName, refusal: LoginRefusal) -> Step {
        let directive: DirectiveRecord = DirectiveRecord(
            id: "op-\(context.nextIndex)", type: .restart, targetNode: node,
            params: ["pid": "\(refusal.postmasterPID)", Self.causeKey: refusal.reason], token: state.primary?.token ?? .never,
            createdAt: context.wallTime, ttlMilliseconds: 120_000, term: context.ledger.term)
        return .restart(directive)
    }
}

extension ClusterCommand {
    /// DE12: why this command restarts a server; nil for any other command.
    package var restartReason: String? {
        guard case .publishDirective(let directive) = self else { return nil }
        return directive.params[LoginRemedy.causeKey].map { "\"\(directive.targetNode)\" refuses new sessions: \($0)" }
    }
}

extension NodeReport {
    /// DE12: of the server that runs now.
    var loginRefusal: LoginRefusal? { facts?.loginRefusal.flatMap { $0.postmasterPID == guardStatus?.postmasterPID ? $0 : nil } }
}

extension LoginRemedy {
    /// The node from which this replica streams; nil if it does not. One that cannot be asked may still stream from the primary.
    fileprivate static func upstream(of server: ServerFacts?, in state: ClusterState) -> NodeName? {
        guard let server else { return state.primary?.node }
        return server.receiver?.status == "streaming" ? state.sender(to: server) ?? state.primary?.node : nil
    }
}

extension AgentContext {
    /// DE12: this node's own server keeps refusing new sessions.
    var refusesLogins: Bool { facts?.loginRefusal.map { $0.isPersistent && $0.postmasterPID == guardStatus?.postmasterPID } ?? false }

    /// AG22: after a restart, this replica could not connect to its upstream again.
    var wouldLoseStream: Bool { LoginRemedy.upstream(of: server, in: state).flatMap(report)?.loginRefusal != nil }
}
