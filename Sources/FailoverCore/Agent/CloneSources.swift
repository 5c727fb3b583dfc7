import ClusterModel

/// AG16: the servers that one node can copy its data from.
package struct CloneSources {
    /// Limit: a copy of older data would have to catch up for long.
    private static let maximumLag: UInt64 = 64 << 20

    private let state: ClusterState
    private let node: NodeName
    private let root: NodeName
    /// Replicas that keep up and would be better than `root`; those of the node's own site come first.
    private let local: [(record: NodeRecord, hasSlot: Bool)]
    private let tagged: [(record: NodeRecord, hasSlot: Bool)]
    /// The node has just started, and has no report of a replica in its site yet.
    private let lacksLocalReport: Bool

    /// - Parameters:
    ///   - site: That of `node`, which a new member knows before the cluster does.
    ///   - root: The node with the newest data.
    ///   - failed: Sources whose copies have failed.
    package init(
        for node: NodeName, site: String?, under root: NodeName, besides failed: Set<NodeName> = [], state: ClusterState,
        report: (NodeName) -> NodeReport?
    ) {
        (self.state, self.node, self.root) = (state, node, root)
        let newest = report(root)?.facts?.server
        let able = state.dataNodes.compactMap { record -> (record: NodeRecord, hasSlot: Bool)? in
            guard record.name != node, record.name != root, record.standing == .ready, !record.drained, !failed.contains(record.name),
                let found = report(record.name), found.isStreaming, found.facts?.storage == .healthy, let server = found.facts?.server,
                let end = found.position
            else { return nil }
            if let newest, !newest.isInRecovery {
                guard server.timeline == newest.timeline, (newest.flushLSN ?? .zero) - end.lsn <= Self.maximumLag else { return nil }
            }
            return (record, server.hasSlot(for: node))
        }
        let isRootLocal = site != nil && state.nodes[root]?.site == site
        local = able.filter { site != nil && $0.record.site == site && ($0.record.tags.clonefrom || !isRootLocal) }
        tagged = isRootLocal ? [] : able.filter(\.record.tags.clonefrom)
        lacksLocalReport =
            site != nil && !isRootLocal && state.dataNodes.contains { $0.site == site && $0.name != node && report($0.name) == nil }
    }

    /// SE16: a replica of the node's site; else one that is tagged `clonefrom`, unless `root` is nearer; else `root`.
    package var best: NodeName {
        let groups = [local.filter(\.record.tags.clonefrom), local, tagged].map { $0.filter(\.hasSlot).map(\.record.name) }
        guard let fit = groups.first(where: { !$0.isEmpty }) else { return root }
        if let own = state.wantedUpstream(of: node, under: root), fit.contains(own) { return own }
        // Several that are copied at once take several sources.
        return fit[(state.dataNodes.firstIndex { $0.name == node } ?? 0) % fit.count]
    }

    /// A replica of the node's site may be the source as soon as it reports the node's slot.
    var isLocalSourcePending: Bool { (lacksLocalReport || !local.isEmpty) && !local.contains(where: \.hasSlot) }
}
