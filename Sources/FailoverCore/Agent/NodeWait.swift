import ClusterModel

/// What a data node waits for while it neither serves as the primary nor follows. It describes, and decides nothing: most waits are a
/// normal part of a start or a failover. What lasts too long is an obstacle as well (`NodeAgent.obstacle`).
///
/// Each text completes "NODE waits for". The order is that of `NodeAgent.evaluate`, and the first that applies wins.
struct NodeWait {
    private static let resume: String = "the end of the pause (`pgbastion resume`)"
    private static let start: String = "PostgreSQL to start"

    private let agent: NodeAgent
    private let c: AgentContext
    private var memory: AgentMemory { agent.memory }
    private var isRunning: Bool { c.guardStatus?.postmasterPID != nil }

    /// nil exactly when the node serves as the primary, streams, or replays the archive as its tag asks.
    static func text(agent: NodeAgent, context: AgentContext) -> String? {
        guard let status = context.guardStatus else { return "a connection to its guard" }
        if status.isSuspended { return "a new lease from a Raft leader, which resumes its suspended server" }
        let wait = NodeWait(agent: agent, c: context)
        guard !wait.isInService else { return nil }
        return wait.processWait(status: status) ?? wait.jobWait ?? wait.dataWait ?? wait.serverWait ?? wait.roleWait
    }

    private var isInService: Bool {
        guard let server = c.server, c.facts?.refusesSessions == false else { return false }
        if server.isInRecovery { return server.receiver?.status == "streaming" || c.isReplayingArchive }
        return c.holdsLease && c.guardStatus?.state == .primary && c.state.primary?.phase == .serving
    }

    // MARK: What is under way on this node

    private func processWait(status: GuardStatus) -> String? {
        if status.state == .fencing { return "the processes of its fenced server to exit" }
        if status.checkpointBytes != nil { return "its shutdown checkpoint" }
        if isRunning { return status.state == .stopping ? "PostgreSQL to shut down" : nil }
        if status.stranger != nil { return failure ?? "the server that was started outside pgbastion to be adopted or to stop" }
        return status.allProcessesGone ? nil : "the remaining processes in its data directory to exit"
    }

    private var jobWait: String? {
        switch memory.job ?? memory.pledgeJob {
        case nil: nil
        case .initialize: "its data directory to be created"
        case .recover: "archive recovery to end"
        case .inspectStopped: "pg_waldump to find the end of its WAL"
        case .clone(let source, _, _): "the copy from \(source.label) to end"
        case .rewind(let source): "pg_rewind from \(source.label) to end"
        case .quarantine: "its data directory to be quarantined"
        case .upgrade: "its step of the major upgrade to end"
        case .stopReceiver: "its WAL receiver to stop, so that it can pledge"
        case .freeReplay, .awaitPromotion: "its remaining WAL to be replayed"
        case .checkpoint: "a checkpoint"
        case .prepareStandby, .prepareInPlaceStart, .applySettings, .proveSynchronousWait, .reserveTimeline, .ensureRoles, .finishRejoin:
            "its server to be configured"
        case .ensureSlots, .carrySlots, .copySlots, .dropCopies, .advanceSlots, .leaveGap, .keepSlots, .moveSlots:
            "its replication slots to be prepared"
        case .identifyUpstream: "an answer from the upstream cluster"
        }
    }

    // MARK: Data that must not be started

    private var dataWait: String? {
        guard let facts = c.facts else { return "the first check of its data directory" }
        guard c.record != nil else { return "the Raft leader to register it" }
        if RecoveryRule.request(c) != nil {
            return c.state.paused != nil && c.state.barrier == nil ? Self.resume : "the next attempt at archive recovery"
        }
        if UpgradeDuty(state: c.state, node: c.me, facts: facts) != nil { return "the next phase of the major upgrade" }
        if let barrier = c.state.barrier, barrier.accepted == nil, c.state.primary == nil {
            return "an operator to accept a primary for the restored cluster"
        }
        return isRunning ? nil : failure
    }

    private var failure: String? { memory.state == "failed" ? memory.failure.map { "an operator: \($0)" } : nil }

    // MARK: A server that does not answer

    private var serverWait: String? {
        guard isRunning else {
            if c.facts?.refusal != nil { return "a start that PostgreSQL does not refuse" }
            return memory.retryAt == nil ? nil : explained("the next attempt after an error", by: memory.watch.failure)
        }
        if c.facts?.refusesSessions == true { return "its postmaster, which a signal has stopped, to continue" }
        guard c.server == nil else { return nil }
        if let startup = c.facts?.startup { return explained("PostgreSQL's recovery", by: startup.activity) }
        return explained("PostgreSQL to accept connections", by: c.facts?.sqlError)
    }

    // MARK: The rest of the cluster

    private var roleWait: String {
        guard c.leaderReport != nil else { return "contact with a Raft leader" }
        if let primary = c.state.primary, c.isAppointed, !c.isFencedForPrimary {
            return primary.phase == .assigned ? promotionWait : primaryWait
        }
        if let primary = c.state.primary, primary.node != c.me, primary.phase != .ended {
            return primary.phase == .assigned ? "the promotion of \(primary.node)" : replicaWait(primary: primary)
        }
        if let operation = c.state.operation { return operationWait(operation) }
        if let standby = c.state.standby, standby.endedBy == nil { return standbyClusterWait(standby) }
        if c.state.lastToken == .never { return "the first primary to be appointed" }
        return c.state.paused != nil ? Self.resume : "the Raft leader to appoint a primary (`pgbastion explain`)"
    }

    private var promotionWait: String {
        guard let server = c.server else { return Self.start }
        guard c.holdsLease else { return "its lease" }
        guard server.isInRecovery else { return "the Raft leader to record its promotion" }
        return c.promotion == .awaited ? "hooks.before_promotion to end" : "its promotion, which first replays all WAL"
    }

    private var primaryWait: String {
        if let operation = c.state.operation { return operationWait(operation) }
        if isRunning { return "its lease" }
        if case .restartInPlace = c.order { return Self.start }
        return c.state.paused != nil ? Self.resume : "the Raft leader to restart it or to fail over"
    }

    private func replicaWait(primary: PrimaryRecord) -> String {
        if primary.token < max(c.pledgedBallot, memory.pledge.wantedBallot) { return "the failover to which it has pledged" }
        if let server = c.server {
            guard server.isInRecovery else { return "its writable server to be fenced" }
            return streamWait(source: memory.applied?.upstream?.label ?? "\(primary.node)", missing: agent.missingWAL(primary, c))
        }
        guard agent.mayStart(c) else { return Self.resume }
        if !memory.copies.failedSources.isEmpty { return explained("the next attempt to copy its data", by: memory.watch.failure) }
        let isOrdered = c.state.directives.contains { $0.isOpen && $0.targetNode == c.me && $0.type == .rewind }
        guard memory.stopped != nil, memory.state == "rewinding" || isOrdered, !agent.hasCheckpoint(primary, c) else { return Self.start }
        return "the first checkpoint of \(primary.node) after its promotion, which pg_rewind needs"
    }

    private func standbyClusterWait(_ standby: StandbyRecord) -> String {
        if c.state.hasDiverged(data: c.facts?.dataID) { return "an operator to replace its data (`pgbastion node reinit \(c.me)`)" }
        guard let source = standby.source else { return "the Raft leader to choose the node that follows \(standby.upstream.address)" }
        let sender = source == c.me ? standby.upstream.address : "\(source)"
        if isRunning { return streamWait(source: sender, missing: nil) }
        if c.state.paused != nil { return Self.resume }
        return c.facts?.dataDirectory == .present ? Self.start : explained("a copy from \(sender)", by: memory.watch.failure)
    }

    private func streamWait(source: String, missing: String?) -> String {
        if memory.delayed.hasPendingWAL(now: c.now) { return "the replay of the WAL in its pg_wal, which is delayed or paused" }
        return explained("WAL from \(source)", by: missing ?? c.facts?.readiness?.replicationError)
    }

    private func operationWait(_ operation: OperationRecord) -> String {
        guard operation.phase == .pledge else { return "phase \(operation.phase.rawValue) of the \(operation.kind.rawValue) to end" }
        return "the Raft leader to choose the next primary from the nodes' pledges (`pgbastion explain`)"
    }

    private func explained(_ text: String, by detail: String?) -> String {
        guard let detail, !detail.isEmpty else { return text }
        return "\(text): \(detail)"
    }
}

extension PostgresEndpoint {
    fileprivate var label: String { isOutside ? host : "\(node)" }
}
