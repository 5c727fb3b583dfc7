import ClusterModel
import FailoverCore

/// The log lines for the start and the end of the agent's actions.
enum AgentEvents {
    static func logStart(
        of action: PostgresAction, on node: NodeName, state: ClusterState, facts: PostgresFacts?, agent: NodeAgent,
        effects: inout [NodeEffect]
    ) {
        // L05: the request that asked for it, when somebody did.
        let directive = state.directives.last {
            $0.isOpen && $0.targetNode == node && ($0.type == .basebackup || $0.type == .rewind)
        }
        let request = directive?.requestID.map { ["request_id": $0.rawValue] } ?? [:]
        func fields(_ source: PostgresEndpoint) -> [String: String] { request.merging(["source": source.node.rawValue]) { own, _ in own } }
        switch action {
        case .clone(let source, _, _):
            let place = source.isOutside ? "\(source.host):\(source.port), which this cluster follows" : source.node.rawValue
            let reason: String = agent.cloneReason.map { ": \($0)" } ?? ""
            effects.log(.info, "agent.clone", "cloning the data directory from \(place)\(reason)", fields(source))
        case .rewind(let source, _):
            effects.log(.info, "agent.rewind", "demote: rewinding the data directory to follow \(source.node)", fields(source))
        case .upgrade(let step, let upgrade):
            let name: Substring = String(describing: step).prefix { $0.isLetter }
            effects.log(.info, "agent.upgrade", "upgrade to PostgreSQL \(upgrade.to): step \(name)", ["op_id": upgrade.id])
        case .initialize: effects.log(.info, "agent.initialize", "initialising a new data directory")
        case .recover: effects.log(.info, "agent.recover", "recovering the data directory from a backup and the WAL archive")
        case .ensureRoles where facts?.server?.roleProblems != nil:
            let detail: String = facts?.server?.roleProblems?.joined(separator: "; ") ?? ""
            effects.log(.warning, "agent.repair_roles", "repairing service roles that were changed outside pgbastion", ["detail": detail])
        default: effects.log(.debug, "agent.action", "action \(action.name)", ["action": action.name])
        }
    }

    static func logRestart(forTimeline timeline: TimelineID, effects: inout [NodeEffect]) {
        effects.log(
            .warning, "agent.restart_for_timeline", "restarting the replica: it cannot switch to timeline \(timeline) while it runs")
    }

    static func logOutcome(of action: PostgresAction, outcome: PostgresOutcome, effects: inout [NodeEffect]) {
        if case .recovered(let point) = outcome { effects.log(.info, "agent.recovered", point.summary) }
        guard case .failed(let error) = outcome else { return }
        effects.log(
            .warning, "agent.action_failed", error.message, ["action": action.name, "detail": error.detail ?? "", "hint": error.hint ?? ""])
    }
}

extension PostgresAction {
    /// The case's name, for logs.
    package var name: String {
        switch self {
        case .initialize: "initialize"
        case .recover: "recover"
        case .prepareStandby: "prepare_standby"
        case .prepareInPlaceStart: "prepare_in_place_start"
        case .applySettings: "apply_settings"
        case .ensureRoles: "ensure_roles"
        case .ensureSlots: "ensure_slots"
        case .carrySlots: "carry_slots"
        case .copySlots: "copy_slots"
        case .dropCopies: "drop_copies"
        case .advanceSlots: "advance_slots"
        case .leaveGap: "leave_gap"
        case .keepSlots: "keep_slots"
        case .moveSlots: "move_slots"
        case .stopReceiver: "stop_receiver"
        case .proveSynchronousWait: "prove_synchronous_wait"
        case .freeReplay: "free_replay"
        case .awaitPromotion: "await_promotion"
        case .checkpoint: "checkpoint"
        case .reserveTimeline: "reserve_timeline"
        case .identifyUpstream: "identify_upstream"
        case .inspectStopped: "inspect_stopped"
        case .clone: "clone"
        case .rewind: "rewind"
        case .finishRejoin: "finish_rejoin"
        case .quarantine: "quarantine"
        case .upgrade: "upgrade"
        }
    }
}
