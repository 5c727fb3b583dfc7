import ClusterModel
import FailoverCore

/// `node.tag`, on the leader.
extension BastionNode {
    /// RA20: why no tag can be set; nil: every member reads tags.
    var refusalOfTags: BastionError? {
        guard state.cluster != nil, !state.knowsPlans else { return nil }
        guard !state.isStandby else {
            return .refusal("members.upgraded", "a cluster that follows another one has no tags yet", "wait until it is promoted")
        }
        return olderMember("members.upgraded", "cannot read tags")
    }

    /// RA20: what a member of an older release could not take part in is refused to all.
    func olderMember(_ check: String, _ lack: String) -> BastionError {
        .refusal(
            check, "a member still runs 1.0.0, which \(lack), or does not answer",
            "upgrade every member, see `pgbastion version --cluster`; a cluster that has just begun takes it a second later")
    }

    mutating func tag(_ node: NodeName, _ set: NodeTagValues, _ removed: [NodeTag], _ id: UInt64, _ m: RequestMetadata) {
        guard let record = state.nodes[node], !record.isFormerMember else { return refuse(id, notFound(node)) }
        let changed = record.tagged(set, removed)
        guard changed.orderedTags != record.orderedTags else {
            return effects.append(.reply(id: id, .success(ClusterReply(alreadySo: true, summary: "the tags of \(node) are so already"))))
        }
        var review = ChangeReview(m)
        review.ask("node.has_data", record.kind == .data, or: "node \"\(node)\" is a witness: it has no part that tags could change")
        review.ask("members.upgraded", refusalOfTags)
        let source = changed.tags.replicatefrom
        let isNew = source != nil && source != record.tags.replicatefrom
        review.ask(
            "replicatefrom.possible",
            (isNew ? source : nil).flatMap { state.objection(to: $0, asUpstreamOf: node) }
                .map { BastionError.refusal("replicatefrom.possible", $0, "see `pgbastion topology`") })
        review.ask("successor.left", successorObjection(record, changed))
        review.steps = NodeTag.allCases.compactMap { step($0, record, changed) }
        guard isGranted(review, id) else { return }
        propose(
            .tagNode(node: node, memberID: record.memberID, set: set, removed: removed), actor: m.actor, requestID: m.idempotencyKey,
            trace: m.requestID,
            reply: .init(id: id, success: ClusterReply(summary: "the tags of \(node) are changed", leader: identity.name)))
    }

    /// Without anybody who may take over, the loss of the primary stops all writes until it is back.
    private func successorObjection(_ before: NodeRecord, _ after: NodeRecord) -> BastionError? {
        guard after.tags.nofailover, !before.tags.nofailover, !state.hasSuccessor(besides: before.name) else { return nil }
        return .refusal(
            "successor.left", "no other node may take over from the primary",
            "allow another one first: `pgbastion node tag NODE nofailover=false`", overridable: true)
    }

    private func step(_ tag: NodeTag, _ before: NodeRecord, _ after: NodeRecord) -> String? {
        func value(_ record: NodeRecord) -> String {
            let text = record.orderedTags?[tag] ?? record.fileTags?[tag] ?? tag.usual
            return text.isEmpty ? "the primary" : text
        }
        guard before.orderedTags?[tag] != after.orderedTags?[tag] else { return nil }
        let source = after.orderedTags?[tag] != nil ? "" : after.fileTags?[tag] == nil ? " (as usual)" : " (as its file says)"
        return "\(tag.rawValue): \(value(before)) -> \(value(after))\(source)"
    }
}
