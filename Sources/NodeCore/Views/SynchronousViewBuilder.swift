import ClusterModel
import FailoverCore

/// What commits wait for, and what stands in their way.
struct SynchronousViewBuilder {
    let observed: ClusterObservation

    private var state: ClusterState { observed.state }
    private var record: SynchronousRecord { state.synchronous }
    private var primary: NodeName? { state.primary?.phase == .serving ? state.primary?.node : nil }
    private var primaryFacts: PostgresFacts? { primary.flatMap { observed.reports[$0]?.report.facts } }

    var view: SynchronousView {
        var view: SynchronousView = SynchronousView()
        view.mode = record.mode.rawValue
        view.isAutomatic = record.configured == nil ? true : nil
        view.isChanging = record.isSettled ? nil : true
        view.required = record.current?.required ?? 0
        view.members = record.current?.members.map(\.node) ?? []
        // The file counts too: the cluster may not have taken its value yet.
        let wanted: Int = max(record.wanted, observed.settings.synchronousNodeCount ?? 1)
        view.wanted = wanted > 1 ? wanted : nil
        let isWeaker: Bool = view.required < wanted || record.rules.contains(where: state.sitePlacement.lacksRemoteConfirmation)
        view.degraded = record.mode == .off ? awaitsFirstSet : record.degraded || isWeaker
        view.unsettledRules = record.isSettled ? nil : record.rules.dropLast().map(\.facts)
        view.namedStandbys = observed.settings.namesStandbys ? record.alwaysConfirming : nil
        view.problem = blockage ?? bypass
        return view
    }

    /// D19: a replica is there to take over, but no commit waits for it, so no failover could prove that it has them all.
    private var awaitsFirstSet: Bool {
        guard let primary, record.configured != .off, primaryFacts?.server?.synchronousStandbyNames.isEmpty == true else { return false }
        return !state.possibleSuccessors(of: primary).isEmpty
    }

    /// D20.
    private var blockage: String? {
        guard let primary, let cluster = state.cluster, let server = primaryFacts?.server, let rule = record.current, record.mode != .off,
            state.operation == nil
        else { return nil }
        let floor: SynchronousFloor = SynchronousFloor(state: state, primary: primary)
        guard record.mode == .strict || floor.admits(rule) else { return nil }
        let names: Set<String> = Set(server.replicas.filter { $0.state == "streaming" }.map(\.applicationName))
        let streaming: [NodeRecord] = state.dataNodes.filter {
            names.contains(applicationName(cluster: cluster.id, node: $0.name)) && state.mayBeSynchronous($0, under: primary)
        }
        guard !floor.minimum.isMet(replicaSites: streaming.map(\.site), primarySite: state.nodes[primary]?.site) else { return nil }
        let lacking: String = streaming.count < floor.minimum.replicas ? "too few replicas stream" : "no replica in another site streams"
        return "commits are blocked: \(lacking); to accept the risk instead, set synchronous.mode: quorum on every node and reload"
    }

    /// A value that reached the primary without an override, as by `ALTER SYSTEM`.
    private var bypass: String? {
        guard record.mode != .off, let value = primaryFacts?.readiness?.settings?[SynchronousCommit.name],
            SynchronousCommit.bypassesWait(value: value),
            !SynchronousCommit.bypassesWait(value: state.postgresParameters?.values[SynchronousCommit.name])
        else { return nil }
        return "commits do not wait: \(SynchronousCommit.danger(of: value)); run `pgbastion pgconfig set synchronous_commit=on`"
    }
}
