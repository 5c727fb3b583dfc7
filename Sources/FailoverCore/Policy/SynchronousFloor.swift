import ClusterModel

/// D20: keeps the rules of one primary at the `SynchronousMinimum`.
package struct SynchronousFloor: Sendable {
    package let minimum: SynchronousMinimum
    private let state: ClusterState
    private let primary: NodeName
    /// The nodes that commits may wait for, whether they run or not. One that holds another cluster's data is no replica.
    private let replicas: [NodeRecord]

    package init(state: ClusterState, primary: NodeName) {
        self.state = state
        self.primary = primary
        replicas = state.dataNodes.filter { $0.name != primary && $0.standing != .refused && state.mayBeSynchronous($0, under: primary) }
        let policy: SitePolicy = state.sitePlacement.policy
        minimum =
            switch state.synchronous.configured {
            case nil: SynchronousMinimum(replicaSites: replicas.map(\.site), primarySite: state.nodes[primary]?.site, policy: policy)
            case .strict: SynchronousMinimum(strictCount: state.synchronous.wanted, policy: policy)
            case .quorum, .off: SynchronousMinimum()
            }
    }

    package func admits(_ rule: AckRule) -> Bool { rule.required >= minimum.replicas && !lacksSite(rule) }

    /// Whether `next` gives up a part of the minimum that holds now. In mode `auto`, a cluster that has not reached the minimum yet
    /// takes whatever replica comes first.
    func isBroken(by next: AckRule, after current: AckRule) -> Bool {
        guard state.synchronous.configured == nil, state.synchronous.mode != .strict else { return !admits(next) }
        return (next.required < minimum.replicas && current.required >= minimum.replicas) || (lacksSite(next) && !lacksSite(current))
    }

    /// Every node whose confirmation would meet the minimum. Under a rule with these, commits go on as soon as one of them streams.
    var widestSet: [AckRule.Member] {
        replicas.filter { !minimum.isRemote || state.sitePlacement.prefersConfirmation(from: $0.name, under: primary) }
            .map { AckRule.Member(node: $0.name, dataID: $0.dataID) }
    }

    /// The mode of a primary that takes over data without a rule, after a restore or from the cluster that this one followed. `strict`
    /// without members blocks commits until the first set replaces it.
    var firstMode: SynchronousMode { minimum.replicas > 0 ? .strict : .off }

    private func lacksSite(_ rule: AckRule) -> Bool { minimum.isRemote && state.sitePlacement.lacksRemoteConfirmation(rule) }
}
