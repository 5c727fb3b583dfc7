import ClusterModel
import FailoverCore
import RaftCore

/// The policy's latest decision and the orders in force. PR8: it also writes the log lines and the records of refusals, which cost a log
/// entry and are therefore recorded once, not while they last.
struct DecisionTracker: Sendable {
    private(set) var latest: PolicyDecision = PolicyDecision()
    private(set) var ordersInForce: [NodeName: NodeOrder] = [:]
    var aligner: SettingsAligner = SettingsAligner()
    private var wasSplitBrain: Bool = false
    private var refusals: RefusalThrottle = RefusalThrottle()

    var isIdle: Bool { latest.command == nil && latest.orders.isEmpty && latest.refusal.isEmpty && !latest.splitBrain }

    mutating func beginLeading() { (refusals, aligner) = (RefusalThrottle(), SettingsAligner()) }

    /// A verdict must not return with a later term: its first decision may be a lease away (RA18).
    mutating func endLeading() { (latest, ordersInForce, wasSplitBrain) = (PolicyDecision(), [:], false) }

    mutating func record(_ decision: PolicyDecision) { latest = decision }

    /// Puts the latest decision's orders and its verdict on split brain into force.
    ///
    /// - Returns: Whether either has changed, so that the other nodes must be told.
    mutating func enforceLatest(effects: inout [NodeEffect]) -> Bool {
        guard latest.splitBrain != wasSplitBrain || latest.orders != ordersInForce else { return false }
        if latest.splitBrain, !wasSplitBrain {
            effects.log(
                .error, "cluster.split_brain", "a writable server without the current fencing token was detected; it is being fenced",
                ["rule": "DE8"])
        }
        (wasSplitBrain, ordersInForce) = (latest.splitBrain, latest.orders)
        return true
    }

    func logCommand(_ command: ClusterCommand, state: ClusterState, term: Term, effects: inout [NodeEffect]) {
        var fields = ["rules": latest.rules.joined(separator: ","), "term": "\(term)"]
        if let operation = state.operation { fields["op_id"] = operation.id }
        if let request = state.operation?.requestID { fields["request_id"] = request.rawValue }
        switch command {
        case .startOperation(let record):
            effects.log(.warning, "failover.started", "failover: \(record.detail)", fields.merging(["op_id": record.id]) { a, _ in a })
        case .assignPrimary(let a):
            effects.log(
                .info, "failover.target_selected", "promote \(a.node): it is chosen as the primary",
                fields.merging([
                    "not_chosen": latest.notChosen.map { "\($0.node): \($0.reason)" }.joined(separator: "; "),
                    "node": a.node.rawValue, "token": "\(a.token)", "timeline": "\(a.timeline)", "basis": a.basis.rawValue,
                    "lossless": "\(a.certificate?.provenZero ?? true)",
                ]) { a, _ in a })
        case .abandonAssignment(let token, let reason):
            effects.log(.warning, "failover.abandoned", "promote failed: \(reason)", fields.merging(["token": "\(token)"]) { a, _ in a })
        default:
            guard let reason = command.restartReason else { return effects.log(.debug, "policy.command", "policy decided", fields) }
            effects.log(.warning, "postgres.restart_ordered", "restarting PostgreSQL: \(reason)", fields)
        }
    }

    mutating func policyRefusalRecord(context: PolicyContext, state: ClusterState, now: ClockStamp, wallTime: Int64) -> DecisionRecord? {
        guard latest.command == nil, !latest.refusal.isEmpty else {
            if latest.command == nil { refusals.clearPolicyRefusal() }
            return nil
        }
        let text: String = latest.refusal
        guard refusals.admitPolicyRefusal(text, now: now) else { return nil }
        let isKnown = state.decisions.last { $0.kind == DecisionRecord.policyRefusal }.map {
            $0.text == text && $0.operationID == state.operation?.id
        }
        guard isKnown != true else { return nil }
        var record = DecisionRecord(
            at: wallTime, kind: DecisionRecord.policyRefusal, rules: RuleMention.ids(in: text), text: text)
        record.operationID = state.operation?.id
        record.requestID = state.operation?.requestID
        record.node = state.primary?.node
        record.candidates = latest.notChosen.map { DecisionRecord.Candidate(node: $0.node, reason: $0.reason) }
        record.inputs = context.fingerprint
        return record
    }

    mutating func refusalRecord(of request: AskedRequest, error: BastionError, now: ClockStamp, wallTime: Int64) -> DecisionRecord? {
        let isRefusal = error.code == .preconditionFailed || error.code == .locked || error.code == .onlyVoter
        guard isRefusal, refusals.admitRequestRefusal(now: now) else { return nil }
        var record = DecisionRecord(
            at: wallTime, kind: DecisionRecord.requestRefusal,
            rules: error.checks.map(\.id) + RuleMention.ids(in: error.message), text: "\(request.name) \(error.message)")
        record.actor = request.metadata.actor
        record.requestID = request.metadata.requestID
        record.reason = request.metadata.reason
        record.operationID = error.operationID
        return record
    }
}

extension DecisionRecord {
    package static let policyRefusal = "policy.refused"
    package static let requestRefusal = "request.refused"
}

extension PolicyDecision {
    /// Who was chosen by the command, and why the others were not.
    var candidates: [DecisionRecord.Candidate] {
        guard case .assignPrimary(let a) = command else { return [] }
        let lossless = a.certificate?.provenZero ?? true
        let chosen = DecisionRecord.Candidate(
            node: a.node, isChosen: true,
            reason: lossless ? "SE4: proven to have every synchronous commit" : "SE6: the best candidate, not proven lossless")
        return [chosen] + notChosen.map { DecisionRecord.Candidate(node: $0.node, reason: $0.reason) }
    }
}
