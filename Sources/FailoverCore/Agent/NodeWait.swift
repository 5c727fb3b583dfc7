import ClusterModel

/// What a data node waits for while it neither serves as the primary nor follows. It describes, and decides nothing: most waits are a
/// normal part of a start or a failover. What lasts too long is an obstacle as well (`NodeAgent.obstacle`).
///
/// Each text completes "NODE waits for". What the guard, a job or the server is busy with comes before the agent's situation.
struct NodeWait {
    private static let resume: String = "the end of the pause (`pgbastion resume`)"
    private static let start: String = "PostgreSQL to start"
    private static let stop: String = "PostgreSQL to shut down"

    let situation: Situation
    let memory: AgentMemory
    let c: AgentContext
    private var isRunning: Bool { c.guardStatus?.postmasterPID != nil }

    /// nil exactly when the node serves as the primary, streams, or replays the archive as its tag asks.
    var text: String? {
        guard let status = c.guardStatus else { return "a connection to its guard" }
        if status.isSuspended { return "a new lease from a Raft leader, which resumes its suspended server" }
        guard !isInService else { return nil }
        if let wait = processWait(status: status) ?? jobWait { return wait }
        guard c.facts != nil else { return "the first check of its data directory" }
        guard c.record != nil else { return "the Raft leader to register it" }
        switch situation {
        case .failed, .stranger, .recovering, .upgrading, .awaitingAcceptance: return situationWait
        default: return serverWait ?? (c.leaderReport == nil ? "contact with a Raft leader" : situationWait)
        }
    }

    private var isInService: Bool {
        guard let server = c.server, c.facts?.refusesSessions == false else { return false }
        if server.isInRecovery { return server.receiver?.status == "streaming" || c.isReplayingArchive }
        return c.holdsLease && c.guardStatus?.state == .primary && c.state.primary?.phase == .serving
    }

    // MARK: What is under way on this node

    private func processWait(status: GuardStatus) -> String? {
        if status.state == .fencing { return "the processes of its fenced server to exit" }
        if status.checkpointBytes != nil { return "its sessions to exit, or its shutdown checkpoint" }
        if isRunning { return status.state == .stopping ? Self.stop : nil }
        return status.allProcessesGone || status.stranger != nil ? nil : "the remaining processes in its data directory to exit"
    }

    private var jobWait: String? {
        switch memory.job ?? memory.pledgeJob {
        case nil: nil
        case .initialize: "its data directory to be created"
        case .recover: "archive recovery to end"
        case .inspectStopped: "pg_waldump to find the end of its WAL"
        case .clone(let source, _, _): "the copy from \(source.label) to end"
        case .rewind(let source, _): "pg_rewind from \(source.label) to end"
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

    // MARK: A server that does not answer

    private var serverWait: String? {
        guard isRunning else {
            if c.facts?.refusal != nil { return "a start that PostgreSQL does not refuse" }
            return memory.retryAt == nil ? nil : explained("the next attempt after an error", by: memory.watch.failure)
        }
        if c.facts?.isPostmasterStopped == true { return "its postmaster, which a signal has stopped, to continue" }
        if c.facts?.refusesSessions == true { return "PostgreSQL to accept new sessions again" }
        guard c.server == nil else { return nil }
        if let startup = c.facts?.startup { return explained("PostgreSQL's recovery", by: startup.activity) }
        return explained("PostgreSQL to accept connections", by: c.facts?.sqlError)
    }

    // MARK: What the agent decided

    private var situationWait: String {
        switch situation {
        case .undecided: "its daemon to choose the next step"
        case .failed(let cause): "an operator: \(cause)"
        case .stranger: "the server that was started outside pgbastion to be adopted or to stop"
        case .recovering: "the next attempt at archive recovery"
        case .upgrading: "the next phase of the major upgrade"
        case .awaitingAcceptance: "an operator to accept a primary for the restored cluster"
        case .starting: Self.start
        case .stopping: Self.stop
        case .paused: Self.resume
        case .promoting: promotionWait
        case .primary: operationWait ?? "its lease"
        case .stoppedPrimary: operationWait ?? (c.state.paused != nil ? Self.resume : "the Raft leader to restart it or to fail over")
        case .withoutPrimary: appointmentWait
        case .writable: "its writable server to be fenced"
        case .pledged: "the failover to which it has pledged"
        case .following where memory.delayed.hasPendingWAL(now: c.now): "the replay of the WAL in its pg_wal, which is delayed or paused"
        case .following(let source, let missing): explained("WAL from \(source)", by: missing ?? c.facts?.readiness?.replicationError)
        case .copying: explained("the next attempt to copy its data", by: memory.watch.failure)
        case .awaitingCheckpoint(let primary, _): "the first checkpoint of \(primary) after its promotion, which pg_rewind needs"
        case .diverged: "an operator to replace its data (`pgbastion node reinit \(c.me)`)"
        case .withoutSource(let upstream): "the Raft leader to choose the node that follows \(upstream)"
        case .awaitingCopy(let source): explained("a copy from \(source)", by: memory.watch.failure)
        }
    }

    private var appointmentWait: String {
        if let primary = c.state.primary, primary.node != c.me, primary.phase == .assigned { return "the promotion of \(primary.node)" }
        if let operationWait { return operationWait }
        if c.state.lastToken == .never { return "the first primary to be appointed" }
        return c.state.paused != nil ? Self.resume : "the Raft leader to appoint a primary (`pgbastion explain`)"
    }

    private var promotionWait: String {
        guard let server = c.server else { return Self.start }
        guard c.holdsLease else { return "its lease" }
        guard server.isInRecovery else { return "the Raft leader to record its promotion" }
        return c.promotion == .awaited ? "hooks.before_promotion to end" : "its promotion, which first replays all WAL"
    }

    private var operationWait: String? {
        guard let operation = c.state.operation else { return nil }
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
