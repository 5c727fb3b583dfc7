import ClusterModel
import FailoverCore
import RaftCore

/// PR8: refusals are decisions. They are the only ones that cost an entry of their own, so they are recorded once, not while
/// they last.
extension BastionNode {
    mutating func recordRefusal(_ c: PolicyContext) {
        guard decision.command == nil, !decision.refusal.isEmpty else {
            if decision.command == nil { refusals.clearPolicyRefusal() }
            return
        }
        let text: String = decision.refusal
        guard refusals.admitPolicyRefusal(text, now: now) else { return }
        let isKnown = state.decisions.last { $0.kind == DecisionRecord.policyRefusal }.map {
            $0.text == text && $0.operationID == state.operation?.id
        }
        guard isKnown != true else { return }
        var record = DecisionRecord(
            at: wallTime, kind: DecisionRecord.policyRefusal, rules: RuleMention.ids(in: text), text: text)
        record.operationID = state.operation?.id
        record.requestID = state.operation?.requestID
        record.node = state.primary?.node
        record.candidates = decision.notChosen.map { DecisionRecord.Candidate(node: $0.node, reason: $0.reason) }
        record.inputs = c.fingerprint
        propose(.appendDecision(record))
    }

    mutating func recordRefusal(of id: UInt64, _ error: BastionError) {
        guard let request = requests.remove(id: id) else { return }
        let isRefusal = error.code == .preconditionFailed || error.code == .locked || error.code == .onlyVoter
        guard isRefusal, isReadyLeader, state.cluster != nil, refusals.admitRequestRefusal(now: now) else { return }
        var record = DecisionRecord(
            at: wallTime, kind: DecisionRecord.requestRefusal,
            rules: error.checks.map(\.id) + RuleMention.ids(in: error.message), text: "\(request.name) \(error.message)")
        record.actor = request.metadata.actor
        record.requestID = request.metadata.requestID
        record.reason = request.metadata.reason
        record.operationID = error.operationID
        propose(.appendDecision(record))
    }

    /// Something an operator did that changes no replicated state by itself: leadership, a learner's vote.
    mutating func recordChange(_ kind: String, _ text: String, _ metadata: RequestMetadata, node: NodeName?) {
        var record = DecisionRecord(at: wallTime, kind: kind, rules: [], text: text)
        record.actor = metadata.actor
        record.requestID = metadata.requestID
        record.reason = metadata.reason
        record.node = node
        propose(.appendDecision(record))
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
            node: a.node, isChosen: true, reason: lossless ? "SE4: proven lossless" : "SE6: the best without proof")
        return [chosen] + notChosen.map { DecisionRecord.Candidate(node: $0.node, reason: $0.reason) }
    }
}
