import ClusterModel
import FailoverCore

/// Changes a node's tags.
struct TagPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    func tag(_ node: NodeName, set: NodeTagValues, removed: [NodeTag], review: inout ChangeReview) -> RequestDecision {
        guard let record = state.nodes[node], !record.isFormerMember else { return .refuse(notFound(node)) }
        let changed = record.tagged(set, removed)
        guard changed.orderedTags != record.orderedTags else {
            return .reply(ClusterReply(alreadySo: true, summary: "the tags of \(node) already have these values"))
        }
        review.ask("node.has_data", record.kind == .data, or: "node \"\(node)\" is a witness: tags have no effect on it")
        let source = changed.tags.replicatefrom
        let isNew = source != nil && source != record.tags.replicatefrom
        review.ask(
            "replicatefrom.possible",
            (isNew ? source : nil).flatMap { state.objection(to: $0, asUpstreamOf: node) }
                .map { BastionError.refusal("replicatefrom.possible", $0, "see `pgbastion status`") })
        review.ask("successor.left", successorObjection(record, changed))
        if changed.tags.nosync || source.map({ $0 != state.primary?.node }) == true {
            observed.changeChecks.reviewReplicasLeft(&review, without: node)
        }
        review.steps = NodeTag.allCases.compactMap { step($0, record, changed) }
        if let refusal = review.refusal { return .refuse(refusal) }
        return .propose(
            .tagNode(node: node, memberID: record.memberID, set: set, removed: removed),
            reply: ClusterReply(summary: "the tags of \(node) are changed", leader: observed.identity.name))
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
        let source = after.orderedTags?[tag] != nil ? "" : after.fileTags?[tag] == nil ? " (default)" : " (from its configuration file)"
        return "\(tag.rawValue): \(value(before)) -> \(value(after))\(source)"
    }
}
