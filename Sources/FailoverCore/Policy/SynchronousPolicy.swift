import ClusterModel

/// Which replicas a commit waits for (SE7, SE8).
package enum SynchronousPolicy {
    /// The next change of the rule in force, or nil when it is as it should be.
    ///
    /// - Parameters:
    ///   - reports: Of every node, with the instant they arrived.
    ///   - lostSince: When a member was first seen not streaming; the caller keeps it.
    package static func change(
        state: ClusterState, reports: [NodeName: TimedReport], lostSince: [NodeName: ClockStamp],
        settings: PolicySettings, now: ClockStamp
    ) -> ClusterCommand? {
        guard let cluster = state.cluster, let primary = state.primary, primary.phase == .serving,
            let current = state.synchronous.current
        else { return nil }
        let streaming = streamingNodes(state: state, cluster: cluster, reports: reports, primary: primary, settings, now)
        let mode = wantedMode(state: state, streaming: streaming)
        let possible = wantedMembers(current: current, streaming: streaming, lostSince: lostSince, primary, state, settings, now)
        // A replica that could not take over must not be the only one that has a commit.
        let ready: [AckRule.Member] = possible.filter { (member: AckRule.Member) -> Bool in
            let report: NodeReport? = reports[member.node]?.report
            return report?.promotionObstacle(in: state) == nil && report?.facts?.server?.applyDelay == nil
                && state.nodes[member.node].map(state.sitePlacement.mayTakeOver) == true
        }
        var members = preferred(possible, ready: ready, isExact: settings.namesStandbys, under: primary.node, state)
        members = state.sitePlacement.withoutSpareRemoteMembers(members, under: primary.node)
        let floor: SynchronousFloor = SynchronousFloor(state: state, primary: primary.node)
        var count: Int = state.synchronous.wanted
        if !state.synchronous.isSettled {
            // D17: one change at a time, unless the members that this one waits for failed meanwhile: it would never end.
            guard current.required > possible.filter(current.members.contains).count else { return nil }
            // Limit: a change ends by itself with nobody to wait for, or with everybody as soon as enough of them stream.
            if state.synchronous.rules.count >= ClusterState.Caps.ackRules / 2 {
                count = floor.minimum.replicas
                members = count == 0 ? [] : floor.widestSet
            }
        }
        let required = mode == .off ? 0 : min(count, members.count)
        let rule = AckRule(
            token: primary.token, primary: current.primary, members: mode == .off ? [] : members, required: required)
        guard rule != current || mode != state.synchronous.mode else { return nil }
        // The cluster's first rule must be no weaker than the inherited one that it replaces.
        if let inherited = settings.inheritedStandbys, inherited.applies(to: state.synchronous), required < inherited.required {
            return nil
        }
        // D20: the set keeps its lost members, so commits block.
        if floor.isBroken(by: rule, after: current) { return nil }
        return .beginSyncChange(
            token: primary.token, generation: state.synchronous.generation + 1, mode: mode, rule: rule)
    }

    /// The command that commits what the leader's file says, or nil when the cluster has it.
    package static func policyChange(
        state: ClusterState, reports: [NodeName: TimedReport], settings: PolicySettings, now: ClockStamp
    ) -> ClusterCommand? {
        let present: SynchronousRecord = state.synchronous
        var mode: SynchronousMode? = settings.isSynchronousModeAutomatic ? nil : settings.synchronousMode ?? present.configured
        var wanted: Int = present.wanted
        // AG17: the adopted server has never stopped waiting for its standbys.
        if let adopted = settings.inheritedStandbys, adopted.adoptedNames != nil, adopted.applies(to: present) {
            if mode == nil, !settings.isSynchronousModeAutomatic { mode = .strict }
            if settings.synchronousNodeCount == nil { wanted = adopted.required }
        }
        if let count = settings.synchronousNodeCount, let cluster = state.cluster {
            wanted = count
            if mode == .strict {
                // D20: strict accepts no rule below the count. It rises with the replicas, so that the first one is waited for already.
                let streaming: Int? = state.primary.map { (primary: PrimaryRecord) -> Int in
                    // SE16: these come to the primary once the count asks for them.
                    let relayed: [NodeRecord] = state.dataNodes.filter {
                        !$0.tags.nosync && state.sitePlacement.relay(for: $0, under: primary.node) != nil
                            && reports[$0.name]?.report.isStreaming == true
                    }
                    return streamingNodes(state: state, cluster: cluster, reports: reports, primary: primary, settings, now)
                        .union(relayed.map(\.name)).count
                }
                wanted = min(count, max(present.mode == .strict ? present.wanted : 1, streaming ?? 0))
            }
        }
        return mode == present.configured && wanted == present.wanted ? nil : .setSyncPolicy(mode: mode, wanted: wanted)
    }

    /// SE8: the rule of a new primary, from the nodes that can stream from it at once.
    package static func initialRule(
        token: FencingToken, primary: AckRule.Member, followers: [AckRule.Member], state: ClusterState
    ) -> AckRule {
        let wanted: Int = state.synchronous.wanted
        let members: [AckRule.Member] = preferred(followers, ready: followers, isExact: false, under: primary.node, state)
        let rule: AckRule = AckRule(token: token, primary: primary, members: members, required: min(wanted, members.count))
        let floor: SynchronousFloor = SynchronousFloor(state: state, primary: primary.node)
        guard state.synchronous.mode != .off, !floor.admits(rule) else { return rule }
        // D20: commits block until enough replicas stream. In `strict`, a rule without members does that.
        let awaited: [AckRule.Member] = state.synchronous.mode == .strict ? [] : floor.widestSet
        return AckRule(token: token, primary: primary, members: awaited, required: min(floor.minimum.replicas, awaited.count))
    }

    /// `quorum` from the first replica that streams, unless the operator said otherwise. It stays on while there is a second data node.
    private static func wantedMode(state: ClusterState, streaming: Set<NodeName>) -> SynchronousMode {
        if let configured = state.synchronous.configured { return configured }
        guard state.synchronous.mode != .off else { return streaming.isEmpty ? .off : .quorum }
        // A node that rejoins is removed first (RA10). That is no decision to run with fewer nodes.
        return state.dataNodes.count > 1 || state.isReplacingNode ? .quorum : .off
    }

    private static func wantedMembers(
        current: AckRule, streaming: Set<NodeName>, lostSince: [NodeName: ClockStamp], _ primary: PrimaryRecord, _ state: ClusterState,
        _ settings: PolicySettings, _ now: ClockStamp
    ) -> [AckRule.Member] {
        let keeps = current.members.filter { member in
            guard let node = state.nodes[member.node], node.dataID == member.dataID, node.standing == .ready,
                state.mayBeSynchronous(node, under: primary.node)
            else { return false }
            guard let since = lostSince[member.node] else { return true }
            return now.since(since) < settings.degradeAfter
        }
        let added = streaming.sorted().compactMap { name -> AckRule.Member? in
            guard lostSince[name] == nil, !keeps.contains(where: { $0.node == name }), let node = state.nodes[name] else { return nil }
            return AckRule.Member(node: name, dataID: node.dataID)
        }
        return keeps + added
    }

    /// Whose confirmation is worth most: that of nodes where `synchronous.site` asks for (SE14); among them of those that may take over,
    /// so that one has everything; then of the highest `sync_priority`. Others only fill the set up to the count: with more of them, a
    /// commit could miss every preferred one.
    ///
    /// - Parameters:
    ///   - members: Among equals the earlier one is taken, so present members come first.
    ///   - isExact: Not even the best may exceed the count.
    private static func preferred(
        _ members: [AckRule.Member], ready: [AckRule.Member], isExact: Bool, under primary: NodeName, _ state: ClusterState
    ) -> [AckRule.Member] {
        let placement: SitePlacement = state.sitePlacement
        func rank(_ member: AckRule.Member) -> Int {
            let tags = state.nodes[member.node]?.tags ?? NodeTags()
            let fitness: Int = tags.nofailover ? 0 : ready.contains(member) ? 2 : 1
            let place: Int = placement.prefersConfirmation(from: member.node, under: primary) ? 3 : 0
            return (tags.syncPriority ?? 1) + (place + fitness) * (NodeTag.priorities.upperBound + 1)
        }
        let groups: [[AckRule.Member]] = Set(members.map(rank)).sorted(by: >).map { next in members.filter { rank($0) == next } }
        let best: Int = isExact ? 0 : groups.first?.count ?? 0
        return Array(groups.joined().prefix(max(best, state.synchronous.wanted)))
    }

    /// Those of `connectedNodes` that commits may wait for.
    package static func streamingNodes(
        state: ClusterState, cluster: ClusterIdentity, reports: [NodeName: TimedReport], primary: PrimaryRecord,
        _ settings: PolicySettings, _ now: ClockStamp
    ) -> Set<NodeName> {
        connectedNodes(state: state, cluster: cluster, reports: reports, primary: primary).filter { name in
            state.nodes[name].map { state.mayBeSynchronous($0, under: primary.node) } ?? false
        }
    }

    /// Ready replicas that stream directly from the primary under the expected name.
    static func connectedNodes(
        state: ClusterState, cluster: ClusterIdentity, reports: [NodeName: TimedReport], primary: PrimaryRecord
    ) -> Set<NodeName> {
        guard let holder = reports[primary.node], let server = holder.report.facts?.server else { return [] }
        let names = Set(server.replicas.filter { $0.state == "streaming" }.map(\.applicationName))
        let fit = state.dataNodes.filter { node in
            node.name != primary.node && node.standing == .ready
                && names.contains(applicationName(cluster: cluster.id, node: node.name))
                && !hasOtherData(node, reports[node.name]?.report)
        }
        return Set(fit.map(\.name))
    }

    /// The node returned with replaced data, and its new standing is not committed yet: a rule with the old data id could never
    /// be covered by its answer (SE4).
    private static func hasOtherData(_ node: NodeRecord, _ report: NodeReport?) -> Bool {
        guard let reported = report?.facts?.dataID else { return false }
        return reported != node.dataID
    }
}
