import ClusterModel

/// What the sites of the nodes mean for decisions. Without sites, no answer prefers or excludes a node.
package struct SitePlacement: Sendable {
    private let state: ClusterState
    package let policy: SitePolicy

    package init(state: ClusterState) {
        self.state = state
        policy = state.sitePolicy ?? SitePolicy()
    }

    func site(of node: NodeName?) -> String? { node.flatMap { state.nodes[$0]?.site } }

    /// The policy that follows from the Raft leader's file.
    package func wantedPolicy(file: SiteSettings) -> SitePolicy {
        let sites: Set<String> = Set(state.dataNodes.compactMap(\.site))
        return file.applied(to: policy, spansSites: sites.count > 1, isStrict: state.synchronous.configured == .strict)
    }

    // MARK: The next primary (SE15)

    /// Of the last primary that served. A promotion that was abandoned has moved no application.
    private var primarySite: String? { site(of: state.lastServedTimeline?.node) }

    package func rank(of node: NodeRecord) -> Int { policy.rank(of: node.site, primarySite: primarySite) }

    /// An operator who names a node opens its whole site for that operation, so that a failed promotion has a next candidate.
    package func needsOperator(for node: NodeRecord) -> Bool {
        guard !policy.manual.isEmpty, policy.needsOperator(toEnter: node.site, primarySite: primarySite) else { return false }
        return !(state.operation?.isAutomatic == false && site(of: state.operation?.to) == node.site)
    }

    /// Neither its tags nor its site keep it from taking over in an automatic failover.
    package func mayTakeOver(_ node: NodeRecord) -> Bool { !node.tags.nofailover && !needsOperator(for: node) }

    package func objection(to node: NodeRecord) -> String? {
        needsOperator(for: node) ? "SE15: site \(node.site ?? "") is in sites.manual" : nil
    }

    // MARK: The synchronous set (SE14)

    func prefersConfirmation(from node: NodeName, under primary: NodeName) -> Bool {
        policy.prefersConfirmation(from: site(of: node), primarySite: site(of: primary))
    }

    /// `synchronous.site` is `remote`, and a commit under this rule need not leave the primary's site.
    package func lacksRemoteConfirmation(_ rule: AckRule) -> Bool {
        policy.synchronous == .remote
            && rule.members.count { !prefersConfirmation(from: $0.node, under: rule.primary.node) } >= rule.required
    }

    /// SE16: with `sites.cascade`, no more replicas of a remote site are listed than a commit waits for. The earlier ones stay.
    func withoutSpareRemoteMembers(_ members: [AckRule.Member], under primary: NodeName) -> [AckRule.Member] {
        guard policy.cascade else { return members }
        return members.enumerated().filter { index, member in
            let own = site(of: member.node)
            return !SitePolicy.isRemote(own, from: site(of: primary))
                || members[..<index].count { site(of: $0.node) == own } < state.synchronous.wanted
        }.map(\.element)
    }

    // MARK: Cascading (SE16)

    /// The replica of its own site that `node` streams from; nil: the primary.
    ///
    /// Commits wait only for direct streams, so a member of the synchronous set is the relay. If it is lost, the others fall back to
    /// the primary (AG25), where one of them replaces it in the set. While the set is too small, nobody who could join it cascades.
    func relay(for node: NodeRecord, under primary: NodeName) -> NodeName? {
        guard mayCascade(node), node.tags.replicatefrom == nil, SitePolicy.isRemote(node.site, from: site(of: primary)) else { return nil }
        let listed = state.synchronous.current?.members.map(\.node) ?? []
        let lacksMembers = state.synchronous.configured != .off && listed.count < state.synchronous.wanted
        guard !listed.contains(node.name), !lacksMembers || node.tags.nosync else { return nil }
        let able = state.dataNodes.filter {
            $0.site == node.site && $0.standing == .ready && $0.tags.replicatefrom == nil && $0.tags.nostream != true
        }
        // With `synchronous.site: remote`, one that commits may wait for must reach the primary, or it could never be listed.
        let relay = able.first { listed.contains($0.name) } ?? able.first { !$0.tags.nosync } ?? able.first
        return relay?.name == node.name ? nil : relay?.name
    }

    /// Whether the node streams from another replica under some primary.
    func mayCascade(_ node: NodeRecord) -> Bool {
        policy.cascade && !state.isStandby && node.site != nil && node.tags.nostream != true
    }
}

extension ClusterState {
    package var sitePlacement: SitePlacement { SitePlacement(state: self) }
}
