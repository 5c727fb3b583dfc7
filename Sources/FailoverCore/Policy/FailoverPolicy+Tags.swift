import ClusterModel

/// What the nodes' files say of their part in the cluster.
extension FailoverPolicy {
    /// Each node says what stands in its file, and the leader commits it.
    func takeFileTags(_ c: PolicyContext, _ d: inout PolicyDecision) {
        for node in c.state.dataNodes {
            let reported: NodeTagValues? = c.fresh(node.name)?.fileTags?.replicated
            guard let said = reported, said != node.fileTags ?? NodeTagValues() else { continue }
            return d.propose(.setFileTags(node: node.name, memberID: node.memberID, said), [])
        }
    }

    /// Each node reports its site, and the leader's file has the policy.
    func takeSites(context c: PolicyContext, decision d: inout PolicyDecision) {
        for node in c.state.memberNodes {
            guard let report = c.fresh(node.name), report.site != node.site else { continue }
            return d.propose(.setSite(node: node.name, memberID: node.memberID, site: report.site), ["SE14"])
        }
        let present: SitePolicy = c.state.sitePlacement.policy
        let wanted: SitePolicy = c.state.sitePlacement.wantedPolicy(file: settings.sites)
        if wanted != present { d.propose(.setSitePolicy(wanted), ["SE14", "SE15"]) }
    }

    /// AG25: a replica that is not to stream from the primary streams from another one, or replays the archive.
    func followsIndirectly(_ node: NodeRecord, _ primary: PrimaryRecord, _ c: PolicyContext) -> Bool {
        if c.fresh(node.name)?.isReplayingArchive == true { return true }
        guard c.state.wantedUpstream(of: node.name, under: primary.node) != nil, let report = c.fresh(node.name) else { return false }
        return report.isStreaming && report.facts?.server?.timeline == primary.timeline
    }
}
