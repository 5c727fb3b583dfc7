import ClusterModel

/// PR8: what of a committed command belongs into the decision record. Nothing is written to the log for it: every member
/// makes the same line from the same entry.
extension DecisionRecord {
    /// nil for commands that decide nothing.
    init?(_ entry: ClusterEntry, before: ClusterState, after: ClusterState) {
        if case .appendDecision(let record) = entry.command {
            self = record
            return
        }
        guard !entry.command.isNote, let line = DecisionLine(entry, before: before, after: after) else { return nil }
        self.init(at: entry.wallTime, kind: line.kind, rules: entry.rules, text: line.text)
        actor = entry.actor
        requestID = entry.trace
        reason = entry.reason
        operationID = line.operationID ?? entry.command.operationID
        node = line.node
        inputs = entry.evidence?.inputs
        candidates = entry.evidence?.candidates ?? []
    }
}

extension ClusterCommand {
    /// The operation it belongs to.
    fileprivate var operationID: String? {
        switch self {
        case .startOperation(let record): record.id
        case .advanceOperation(let id, _, _, _), .finishOperation(let id, _, _): id
        case .assignPrimary(let assignment): assignment.operationID
        default: nil
        }
    }

    /// Book-keeping of runs and backups, which decides nothing.
    fileprivate var isNote: Bool {
        switch self {
        case .recordBackup, .claimBackup, .beatLock, .recordRun, .appendJournal, .digestMark: true
        default: false
        }
    }

    /// The name of the case: `setDrained`. Never its contents, which may be secret.
    package var caseName: String { String(String(describing: self).prefix { $0.isLetter || $0.isNumber }) }
}

/// Kind and sentence of one decision.
private struct DecisionLine {
    var kind: String
    var text: String
    var node: NodeName?
    var operationID: String?

    init(_ kind: String, _ text: String, node: NodeName? = nil, operation: String? = nil) {
        self.kind = kind
        self.text = text
        self.node = node
        operationID = operation
    }

    init?(_ entry: ClusterEntry, before: ClusterState, after: ClusterState) {
        let line =
            DecisionLine.ofOperation(entry.command, before) ?? DecisionLine.ofMembership(entry.command, before)
            ?? DecisionLine.ofTerms(entry.command, before, after)
        if let line {
            self = line
        } else if entry.actor != DecisionRecord.policy {
            self.init("cluster.changed", "\(entry.command.caseName) was carried out")
        } else {
            return nil
        }
    }

    private static func ofOperation(_ command: ClusterCommand, _ before: ClusterState) -> DecisionLine? {
        switch command {
        case .startOperation(let o):
            let way = [o.from?.rawValue, o.to?.rawValue].compactMap { $0 }.joined(separator: " -> ")
            return DecisionLine(
                "operation.started", "\(o.kind.rawValue) \(way): \(o.detail)", node: o.to ?? o.from)
        case .advanceOperation(let id, let from, let to, let detail):
            return DecisionLine(
                "operation.advanced", "\(id): \(from.rawValue) -> \(to.rawValue): \(detail)")
        case .finishOperation(_, let result, let message):
            let kind = before.operation?.kind.rawValue ?? "operation"
            return DecisionLine(
                "operation.finished", "\(kind) \(result.rawValue): \(message)", node: before.operation?.to)
        case .recordRelease(let token, _, let evidence):
            let end = evidence.endOfWAL.map { ", its WAL ends at \($0.timeline)/\($0.lsn)" } ?? ""
            return DecisionLine(
                "primary.released", "token \(token) is given up (\(evidence.manner.rawValue))\(end)",
                node: before.primary?.node, operation: before.operation?.id)
        case .assignPrimary(let a):
            let loss =
                a.certificate.map {
                    $0.provenZero
                        ? ", nothing is lost" : ", at most \($0.bytesMax.map { "\($0)" } ?? "an unknown number of") bytes are lost"
                }
            return DecisionLine(
                "primary.assigned",
                "\(a.node) is appointed with token \(a.token), timeline \(a.timeline), basis \(a.basis.rawValue)\(loss ?? "")",
                node: a.node)
        case .recordPromotion(let token, let timeline, let fork):
            return DecisionLine(
                "primary.promoted", "token \(token) serves on timeline \(timeline) from \(fork)", node: before.primary?.node,
                operation: before.operation?.id)
        case .abandonAssignment(let token, let reason):
            return DecisionLine(
                "primary.abandoned", "the promotion of token \(token) is given up: \(reason)", node: before.primary?.node,
                operation: before.operation?.id)
        case .publishDirective(let d):
            return DecisionLine(
                "directive.published", "\(d.type.rawValue) for \(d.targetNode)", node: d.targetNode, operation: d.id)
        case .addPlan(let plan):
            return DecisionLine("plan.added", "\(plan.action.text) is planned for \(plan.beginText)", node: plan.action.node)
        case .notePlan(let id, let note):
            guard let plan = before.plans?.first(where: { $0.id == id }) else { return nil }
            switch note {
            case .refused(let reason): return DecisionLine("plan.refused", "\(plan.action.text) waits: \(reason)", node: plan.action.node)
            case .ended(let status, let message):
                return DecisionLine("plan.\(status.rawValue)", "\(plan.action.text): \(message)", node: plan.action.node)
            }
        case .completeDirective(let id, let status, let error, _):
            guard let directive = before.directives.last(where: { $0.id == id }) else { return nil }
            return DecisionLine(
                "directive.\(status.rawValue)",
                "\(directive.type.rawValue) for \(directive.targetNode) is \(status.rawValue)\(error.map { ": \($0)" } ?? "")",
                node: directive.targetNode, operation: id)
        default: return nil
        }
    }

    private static func ofMembership(_ command: ClusterCommand, _ before: ClusterState) -> DecisionLine? {
        switch command {
        case .initCluster(let id, let epoch, let name, _, _):
            return DecisionLine("cluster.founded", "cluster \"\(name)\" is founded with id \(id.short), epoch \(epoch)")
        case .registerNode(let record):
            let known = before.nodes[record.name] != nil
            return DecisionLine(
                "node.registered", "\(record.name) is \(known ? "updated" : "registered") at \(record.host):\(record.raftPort)",
                node: record.name)
        case .raiseFeatures:
            return DecisionLine("members.proven", AuditChainRepair.membersProven)
        case .requirePrograms:
            return DecisionLine("members.upgraded", "every member runs a program that knows plans and tags by command: older ones stay out")
        case .finalizeUpgrade(let level):
            return DecisionLine("upgrade.finalized", "the feature level is \(level); older versions can no longer be members")
        case .setAuthority:
            let change = before.authority == nil ? "has an authority of its own" : "has a new authority"
            return DecisionLine("certificates.authority", "the cluster \(change), which signs the certificates of its nodes")
        case .encryptReplication(let next):
            let text =
                switch next {
                case nil: "a server does not offer TLS any more: replication uses it where it can"
                case .demanded: "every server offers TLS: members insist on it for replication, copies and rewinds"
                case .enforced: "replication is encrypted everywhere: servers admit the service roles by TLS only"
                }
            return DecisionLine("replication.encryption", text)
        case .removeNode(let name, _): return DecisionLine("node.removed", "\(name) is removed", node: name)
        case .setSystemIdentifier(let id, _): return DecisionLine("cluster.data", "the cluster's data has system identifier \(id)")
        case .setStanding(let node, _, let from, let to, _, let reason):
            return DecisionLine(
                "node.standing", "\(node) is \(to.rawValue), was \(from.rawValue)\(reason.isEmpty ? "" : ": \(reason)")", node: node)
        case .setDrained(let node, let drained, _):
            return DecisionLine(
                drained ? "node.drained" : "node.undrained", "\(node) is \(drained ? "out of" : "back in") rotation", node: node)
        case .fenceNode(let node, _, let reason): return DecisionLine("node.fenced", "\(node) is fenced: \(reason)", node: node)
        case .proveFence(let node, let method):
            return DecisionLine("node.fence_proven", "\(node) cannot be writable (\(method.rawValue))", node: node)
        case .unfenceNode(let node, _, _): return DecisionLine("node.unfenced", "the fence of \(node) is lifted", node: node)
        case .setFileTags(let node, _, let values):
            let said = values.text.isEmpty ? "nothing of its part" : values.text
            return DecisionLine("node.tagged", "the file of \(node) says \(said)", node: node)
        case .tagNode(let node, _, let set, let removed):
            let words = [set.text].filter { !$0.isEmpty } + removed.map { "\($0.rawValue) as its file says" }
            return DecisionLine("node.tagged", "\(node): \(words.joined(separator: ", "))", node: node)
        case .setSite(let node, _, let site):
            return DecisionLine("node.site", site.map { "\(node) is in site \($0)" } ?? "\(node) has no site", node: node)
        case .setSitePolicy(let policy): return DecisionLine("sites.changed", policy.text)
        case .followCluster(let upstream): return DecisionLine("standby.follows", "the cluster follows \(upstream.address)")
        case .demoteCluster(let id, let end, let divergence):
            let address: String = before.operation?.demotion?.upstream.address ?? "another one"
            let loss: String = divergence.map { "it has diverged: \($0)" } ?? "nothing is lost"
            return DecisionLine(
                "standby.demoted", "the cluster's WAL ends at \(end.timeline)/\(end.lsn), and it follows \(address); \(loss)",
                node: before.primary?.node, operation: id)
        case .setStandbySource(let node):
            return DecisionLine("standby.source", "\(node) streams from the followed cluster, the others from \(node)", node: node)
        case .clearBarrier(let node, let mark):
            return DecisionLine("barrier.cleared", "\(node) cannot be writable under the former cluster (\(mark.rawValue))", node: node)
        case .acceptPrimary(let node, _):
            let attested = before.barrier?.open.filter { $0 != node }.map(\.rawValue).joined(separator: ", ") ?? ""
            return DecisionLine(
                "barrier.accepted", "\(node) is accepted as the primary\(attested.isEmpty ? "" : "; attested: \(attested)")", node: node)
        case .acquireLock(let lock): return DecisionLine("lock.acquired", lock.sentence, node: lock.node)
        case .releaseLock(let run):
            guard let lock = before.lock(ofRun: run) else { return nil }
            return DecisionLine("lock.released", "run \(run) (\(lock.runbook)) has no lock any more", node: lock.node)
        default: return nil
        }
    }

    private static func ofTerms(_ command: ClusterCommand, _ before: ClusterState, _ after: ClusterState) -> DecisionLine? {
        let primary = before.primary?.node
        switch command {
        case .setLeaseTerms(let milliseconds): return DecisionLine("lease.changed", "leases last \(milliseconds) ms")
        case .settleLeaseWait(let milliseconds): return DecisionLine("lease.settled", "expiry waits for \(milliseconds) ms")
        case .setLeaseMode(let mode, _, _):
            return DecisionLine("lease.mode", mode == .sole ? "the lease has no end: there is one data node" : "leases have an end")
        case .setHold(let hold):
            return DecisionLine("hold.set", "restart hold of \(hold.durationMilliseconds / 1000) s: \(hold.reason)", node: primary)
        case .clearHold, .releaseHold: return DecisionLine("hold.cleared", "the restart hold is over", node: primary)
        case .beginSyncChange(_, let generation, let mode, let rule):
            let names = rule.members.map(\.node.rawValue).joined(separator: ", ")
            return DecisionLine(
                "synchronous.changed",
                "\(mode.rawValue), \(rule.required) of [\(names)] (change \(generation))", node: primary)
        case .settleSync(_, let generation):
            return DecisionLine("synchronous.settled", "change \(generation) is settled", node: primary)
        case .setSyncPolicy(let mode, let wanted):
            return DecisionLine("synchronous.policy", "mode \(mode?.rawValue ?? "automatic"), \(wanted) wanted")
        case .pause(let record):
            return DecisionLine("failover.paused", "automatic failover is paused\(record.reason.isEmpty ? "" : ": \(record.reason)")")
        case .resume: return DecisionLine("failover.resumed", "automatic failover is on again")
        case .patchPostgresParameters(_, let set, let unset):
            let names = set.keys.sorted().map { "set \($0)" } + unset.sorted().map { "unset \($0)" }
            let version = after.postgresParameters?.version ?? 0
            return DecisionLine("postgresql.parameters", "\(names.joined(separator: ", ")) (version \(version))")
        case .setAccessRules(let text, _):
            let version = after.accessRules?.version ?? 0
            return DecisionLine("hba.changed", "the cluster's access rules are \(text == nil ? "unset" : "set") (version \(version))")
        case .enforceAccessRules(let isOn):
            return DecisionLine("hba.enforcement", "the proxies \(isOn ? "enforce" : "do not enforce") the access rules")
        case .upgradePostgres:
            guard let upgrade = after.postgresUpgrade, let entry = upgrade.history.last else { return nil }
            let text = "upgrade to PostgreSQL \(upgrade.to): \(entry.phase.rawValue)\(entry.detail.isEmpty ? "" : ": \(entry.detail)")"
            return DecisionLine("postgresql.upgrade", text, operation: upgrade.id)
        case .beginRotation(let generation, _, _): return DecisionLine("secrets.rotating", "rotation \(generation) has begun")
        case .finishRotation(let generation, _): return DecisionLine("secrets.rotated", "rotation \(generation) is finished")
        default: return nil
        }
    }
}
