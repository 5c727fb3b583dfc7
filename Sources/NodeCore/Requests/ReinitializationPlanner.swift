import ClusterModel
import FailoverCore
import RaftCore

/// Plans the replacement of a replica's data.
struct ReinitializationPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    func reinitialize(_ node: NodeName, from: NodeName?, method: ReinitializeMethod, keepOld: UInt64?, review: inout ChangeReview)
        -> RequestDecision
    {
        guard let record = state.nodes[node] else { return .refuse(notFound(node)) }
        if let from, state.nodes[from] == nil { return .refuse(notFound(from)) }
        observed.changeChecks.reviewReinitialization(&review, node: observed.factCollector.facts(of: record))
        let sources = state.primary.map { CloneSources(for: node, site: record.site, under: $0.node, state: state, report: observed.fresh) }
        let source = from ?? sources?.best
        review.steps = [
            "take \(node) out of routing and stop its server",
            "replace its data by method \(method.rawValue) from \(source?.rawValue ?? "the other cluster")",
            "start it and wait until it streams",
            "keep the old data for \(DurationValue(.seconds(keepOld ?? 7 * 86_400)))",
        ]
        if let refusal = review.refusal { return .refuse(refusal) }
        var params: [String: String] = [:]
        params["from"] = from?.rawValue
        params["keep_old_seconds"] = keepOld.map { "\($0)" }
        let directive = DirectiveRecord(
            id: nextOperationID, type: method == .rewind ? .rewind : .basebackup, targetNode: node,
            params: params, token: state.primary?.token ?? .never,
            createdAt: observed.wallTime, ttlMilliseconds: 12 * 3600 * 1000, term: observed.raft.term.rawValue,
            requestID: metadata.requestID)
        return .propose(.publishDirective(directive), reply: ClusterReply(operationID: directive.id, summary: "reinitialization started"))
    }
}
