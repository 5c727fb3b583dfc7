import ClusterModel
import FailoverCore

/// The log lines and measurements that an applied command causes on every node.
enum CommandEvents {
    /// - Parameter before: Only its operation is read.
    static func log(
        _ entry: ClusterEntry, result: ApplyResult, before: ClusterState, state: ClusterState, identity: NodeIdentity,
        effects: inout [NodeEffect]
    ) {
        guard result == .applied else {
            if case .rejected(let rule, let reason) = result {
                effects.log(.debug, "state.rejected", "a command was rejected: \(reason)", ["rule": rule])
            }
            return
        }
        var fields: [String: String] = [:]
        // L05: what an operation does on any node carries the request that began it.
        let operation = entry.command.isPartOfOperation ? before.operation ?? state.operation : nil
        if let operation { fields["op_id"] = operation.id }
        if let trace = entry.trace ?? operation?.requestID { fields["request_id"] = trace.rawValue }
        switch entry.command {
        case .assignPrimary(let a):
            if a.memberID == identity.memberID {
                effects.log(
                    .info, "agent.promote", "promote: this node becomes the primary", fields.merging(["token": "\(a.token)"]) { a, _ in a }
                )
            }
        case .raiseFeatures:
            effects.log(.info, "membership.proven", "all members have authenticated with the cluster secret, which is now required", fields)
        case .setDrained(let node, let drained, _):
            effects.log(.info, "node.drained", drained ? "\(node) is drained" : "\(node) is back in routing", fields)
        case .fenceNode(let node, _, let reason):
            effects.log(
                .warning, "node.fenced", "\(node) may not be writable: \(reason)", fields.merging(["node": node.rawValue]) { a, _ in a })
        case .proveFence(let node, let method):
            effects.log(
                .info, "node.fence_proven", "\(node) is not writable: \(method.rawValue)",
                fields.merging(["node": node.rawValue]) { a, _ in a })
        case .unfenceNode(let node, _, _): effects.log(.info, "node.unfenced", "the fence of \(node) is lifted", fields)
        case .setFileTags(let node, _, _), .tagNode(let node, _, _, _):
            let tags = state.nodes[node]?.saidTags.unusual?.text
            effects.log(
                .info, "node.tagged", "\(node) has \(tags.map { "the tags \($0)" } ?? "no tags")",
                fields.merging(["node": node.rawValue]) { a, _ in a })
        case .recordPromotion(let token, let timeline, _):
            let node = state.primary?.node.rawValue ?? ""
            effects.log(
                .info, "failover.promoted", "\(node) is promoted",
                fields.merging(["token": "\(token)", "timeline": "\(timeline)", "node": node]) { a, _ in a })
        case .startOperation(let record):
            effects.log(
                .info, "operation.started", "\(record.kind.rawValue) started",
                fields.merging(["op_id": record.id, "from": record.from?.rawValue ?? "", "to": record.to?.rawValue ?? ""]) { a, _ in a })
        case .advanceOperation(let id, _, .stop, _) where before.operation?.from == identity.name:
            effects.log(
                .info, "agent.demote", "demote: this node's server is shut down for the \(before.operation?.kind.rawValue ?? "switchover")",
                fields.merging(["op_id": id]) { a, _ in a })
        case .finishOperation(let id, let result, let message):
            effects.log(
                .info, "operation.finished", "\(before.operation?.kind.rawValue ?? "operation") \(result.rawValue): \(message)",
                fields.merging(["op_id": id]) { a, _ in a })
        case .demoteCluster: effects.log(.info, "standby.demoted", state.finished.last?.message ?? "", fields)
        case .pause: effects.log(.info, "cluster.paused", "automatic failover paused", fields)
        case .resume: effects.log(.info, "cluster.resumed", "automatic failover resumed", fields)
        case .registerNode(let record): effects.log(.info, "membership.registered", "node \(record.name) is registered", fields)
        case .removeNode(let name, _): effects.log(.info, "membership.removed", "node \(name) is removed", fields)
        case .beginSyncChange(_, _, let mode, let rule):
            let names = rule.members.map(\.node.rawValue).joined(separator: ",")
            effects.log(
                .info, "synchronous.changed", "synchronous replication: \(mode.rawValue), \(rule.required) of \(rule.members.count)",
                ["members": names])
        default: break
        }
    }

    /// - Parameter before: Only its directives are read.
    static func measure(_ command: ClusterCommand, before: ClusterState, state: ClusterState, effects: inout [NodeEffect]) {
        switch command {
        case .startOperation(let record):
            if let change = record.change { effects.append(.measured(.operationStarted(change))) }
        case .finishOperation(let id, _, _):
            guard let record = state.finished.last(where: { $0.id == id }), let change = record.change, let ending = record.ending,
                let finishedAt = record.finishedAt
            else { break }
            effects.append(.measured(.operationEnded(change, ending, .milliseconds(max(0, finishedAt - record.startedAt)))))
        default: break
        }
        // New directives are at the end of the list, whatever was dropped at its beginning.
        guard state.directives.last?.id != before.directives.last?.id else { return }
        let known: Set<String> = Set(before.directives.map(\.id))
        for directive in state.directives where !known.contains(directive.id) {
            effects.append(.measured(.directivePublished(directive.type.rawValue)))
        }
    }
}

extension OperationRecord {
    /// nil for what is neither a failover nor a switchover.
    var change: NodeMeasurement.Change? {
        switch kind {
        case .failover: .failover
        case .switchover: .switchover
        case .bootstrap, .standbyPromote, .standbyDemote: nil
        }
    }

    /// nil while it runs.
    var ending: NodeMeasurement.Ending? {
        switch result {
        case nil: nil
        case .succeeded: .success
        case .failed, .undone, .cancelled: OperationRecord.saysTooLate(message) ? .timeout : .failed
        }
    }

    /// The policy's own words for a phase that passed its deadline.
    static func saysTooLate(_ message: String) -> Bool {
        message.contains(" in time") || message.contains("took longer than") || message.contains("the checkpoint made no progress")
    }
}

extension ClusterCommand {
    /// A step of the operation that runs, whoever proposed it.
    var isPartOfOperation: Bool {
        switch self {
        case .advanceOperation, .finishOperation, .assignPrimary, .recordPromotion, .abandonAssignment, .demoteCluster: true
        default: false
        }
    }
}
