import ClusterModel
import FailoverCore
import RaftCore

/// Drains, fences and restarts single nodes, and takes that back.
struct NodePlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    func drain(_ node: NodeName, timeout: Double?, review: inout ChangeReview) -> RequestDecision {
        guard let record = state.nodes[node] else { return .refuse(notFound(node)) }
        if record.drained { return alreadySo("\(node) is drained") }
        observed.changeChecks.reviewDrain(&review, node: observed.factCollector.facts(of: record))
        let limit: String = timeout.map { "\(DurationValue(.seconds($0)))" } ?? "proxy.drain_timeout"
        review.steps = ["take \(node) out of routing on every proxy", "let its sessions end for \(limit), then close them"]
        if let shortage = observed.changeChecks.replicaShortage(without: node) { review.steps.append("note: do not stop it: \(shortage)") }
        if let refusal = review.refusal { return .refuse(refusal) }
        let command: ClusterCommand = .setDrained(node: node, drained: true, milliseconds: timeout.map { Int64(max(0, $0) * 1000) })
        return change(command, rules: ["PX3"], summary: "\(node) is drained")
    }

    func undrain(_ node: NodeName, review: inout ChangeReview) -> RequestDecision {
        guard let record = state.nodes[node] else { return .refuse(notFound(node)) }
        guard record.drained else { return alreadySo("\(node) is not drained") }
        review.steps = ["route sessions to \(node) again"]
        return change(.setDrained(node: node, drained: false), rules: ["PX3"], summary: "\(node) is back in routing")
    }

    func fence(_ node: NodeName, review: inout ChangeReview) -> RequestDecision {
        guard let record = state.nodes[node] else { return .refuse(notFound(node)) }
        if record.standing == .fenced { return alreadySo("\(node) is fenced") }
        observed.changeChecks.reviewFence(&review, node: observed.factCollector.facts(of: record))
        review.steps = ["prevent \(node) from accepting writes, until `pgbastion node unfence \(node)`"]
        if observed.isPrimaryNode(node) {
            review.steps += [
                "end the lease of \(node), stop its server and verify that; sessions are terminated",
                state.paused == nil ? "promote another node if one is proven lossless" : "no promotion: automatic failover is paused",
            ]
        }
        if let refusal = review.refusal { return .refuse(refusal) }
        let command: ClusterCommand = .fenceNode(node: node, memberID: record.memberID, reason: "fenced by \(actorAndReason)")
        return change(command, rules: ["D15", "LE10"], summary: "\(node) is fenced")
    }

    func unfence(_ node: NodeName, review: inout ChangeReview) -> RequestDecision {
        guard let record = state.nodes[node] else { return .refuse(notFound(node)) }
        guard record.standing == .fenced else { return alreadySo("\(node) is not fenced") }
        let report: NodeReport? = observed.fresh(node)
        let primary: PrimaryRecord? = state.primary
        // Nobody was appointed since it was fenced: it has the newest data, and is the way out when nobody else can be primary.
        let isLastPrimary: Bool = primary?.memberID == record.memberID && primary?.phase == .ended
        let follows: Bool =
            report?.isFollowing == true
            && (state.isStandby
                || (primary?.phase == .serving && primary?.node != node && report?.facts?.server?.timeline == primary?.timeline))
        // After a restore the operator says which node counts, and nobody can be followed before (D68).
        review.ask(
            "node.follows_primary", follows || isLastPrimary || state.barrier != nil, or: "node \"\(node)\" does not follow the primary",
            "wait with `pgbastion wait streaming,node=\(node)`, or replace its data with `pgbastion node reinit \(node)`")
        review.steps = ["let \(node) be a candidate again"]
        if let refusal = review.refusal { return .refuse(refusal) }
        let dataID: DataID? = isLastPrimary ? record.dataID : report?.facts?.dataID ?? record.dataID
        return change(
            .unfenceNode(node: node, memberID: record.memberID, dataID: dataID), rules: ["D15"], summary: "the fence of \(node) is lifted")
    }

    func restart(_ node: NodeName, review: inout ChangeReview) -> RequestDecision {
        guard let record = state.nodes[node] else { return .refuse(notFound(node)) }
        observed.changeChecks.reviewRestart(&review, node: observed.factCollector.facts(of: record))
        let isPrimary: Bool = observed.isPrimaryNode(node)
        review.steps =
            (isPrimary ? ["checkpoint on \(node)"] : []) + [
                "stop PostgreSQL on \(node); its sessions end", "start it again" + (isPrimary ? " in place, under the same lease" : ""),
            ]
        if let refusal = review.refusal { return .refuse(refusal) }
        guard let status = observed.currentReport(of: node, at: observed.now)?.guardStatus else {
            return .refuse(BastionError(.busy, "the guard on \"\(node)\" does not report", hint: "see `pgbastion status`, then try again"))
        }
        let directive: DirectiveRecord = DirectiveRecord(
            id: nextOperationID, type: .restart, targetNode: node, params: status.postmasterPID.map { ["pid": "\($0)"] } ?? [:],
            token: state.primary?.token ?? .never, createdAt: observed.wallTime, ttlMilliseconds: 120_000,
            term: observed.raft.term.rawValue, requestID: metadata.requestID)
        return .propose(
            .publishDirective(directive),
            reply: ClusterReply(operationID: directive.id, summary: "restart of \(node) started", leader: observed.identity.name))
    }

    func releaseHold(_ node: NodeName, review: inout ChangeReview) -> RequestDecision {
        guard state.nodes[node] != nil else { return .refuse(notFound(node)) }
        guard let hold = state.hold, state.primary?.node == node else { return alreadySo("no restart hold is in force on \(node)") }
        guard hold.isOrdered == true else { return alreadySo("the restart hold on \(node) ends by itself") }
        review.steps = ["end the restart hold on \(node)"]
        return change(.releaseHold(id: hold.id), rules: ["LE12"], summary: "the restart hold on \(node) ends")
    }
}
