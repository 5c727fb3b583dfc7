import ClusterModel

/// What would keep a node from being promoted now, as far as it is known without asking it to pledge: for `status` and
/// `explain`. The decision itself is `CandidateSelection`'s.
package enum CandidateForecast {
    /// Each objection begins with its rule; empty: the node is a candidate.
    ///
    /// - Parameter primaryAnswers: Nobody streams from a primary that is gone, and nobody loses by that.
    package static func objections(
        to node: NodeRecord, _ state: ClusterState, report: NodeReport?, isFresh: Bool, primaryAnswers: Bool = true
    ) -> [String] {
        guard node.kind == .data else { return ["SE5: a witness has no data"] }
        var found: [String] = []
        if node.standing != .ready {
            found.append("SE5: standing \(node.standing.rawValue)\(node.standingReason.isEmpty ? "" : " (\(node.standingReason))")")
        }
        if state.isBarred(node) { found.append("SE5: tagged \(node.tags.barringTag)") }
        if let manual = state.sitePlacement.objection(to: node) { found.append(manual) }
        if node.drained { found.append("SE5: drained") }
        guard let report else { return found + ["DE7: it has not reported"] }
        guard isFresh else { return found + ["DE7: silent"] }
        return found + objections(to: node, state, report, primaryAnswers)
    }

    private static func objections(
        to node: NodeRecord, _ state: ClusterState, _ report: NodeReport, _ primaryAnswers: Bool
    ) -> [String] {
        var found: [String] = []
        if report.guardStatus == nil { found.append("SE5: its guard does not report") }
        if let unfit = report.unfitToLead { found.append(unfit) }
        if let differs = report.objectionByDifference(in: state) { found.append(differs) }
        if let job = report.facts?.unfinishedJob { found.append("D48: a \(job) is not finished") }
        switch report.facts?.storage {
        case .stalled: found.append("DE4: its disk stalls")
        case .broken: found.append("DE6: its disk is broken")
        case .healthy, .full, nil: break
        }
        if let dataID = report.facts?.dataID, dataID != node.dataID, node.standing == .ready {
            found.append("SE5: its data was replaced and is not ready")
        }
        guard let server = report.facts?.server else { return found + ["SE5: its server does not answer"] }
        if let expected = state.systemIdentifier, server.systemIdentifier != expected {
            found.append("D60: its system identifier differs")
        }
        if server.isReplayPaused { found.append("SE5: replay is paused") }
        if !state.mayContinueServed(server.timeline) {
            found.append("AG18: timeline \(server.timeline) is not in the lineage")
        }
        if state.primary?.phase == .serving, primaryAnswers, !report.isFollowing { found.append("DE7: does not stream") }
        return found
    }
}
