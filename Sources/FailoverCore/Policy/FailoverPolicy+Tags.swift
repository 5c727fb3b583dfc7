import ClusterModel

/// `node.tags` of the nodes' files.
extension FailoverPolicy {
    /// Each node says what stands in its file, and the leader commits it. Programs of the first version cannot read that.
    func takeFileTags(_ c: PolicyContext, _ d: inout PolicyDecision) {
        guard c.state.knowsPlans else { return }
        for node in c.state.dataNodes {
            let reported: NodeTagValues? = c.fresh(node.name)?.fileTags?.replicated(at: c.state.featureLevel)
            guard let said = reported, said != node.fileTags ?? NodeTagValues() else { continue }
            return d.propose(.setFileTags(node: node.name, memberID: node.memberID, said), [])
        }
    }

    /// AG25: a replica that is not to stream from the primary streams from another one, or replays the archive.
    func followsIndirectly(_ node: NodeRecord, _ primary: PrimaryRecord, _ c: PolicyContext) -> Bool {
        if c.fresh(node.name)?.isReplayingArchive == true { return true }
        guard c.state.wantedUpstream(of: node.name, under: primary.node) != nil, let report = c.fresh(node.name) else { return false }
        return report.isStreaming && report.facts?.server?.timeline == primary.timeline
    }
}
