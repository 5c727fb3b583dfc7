import ClusterModel

/// Whom a node streams from and copies its data from, when that need not be the primary.
extension NodeAgent {
    /// AG25: the server to stream from while `root` has the newest WAL.
    ///
    /// - Parameter timeline: The one that `root` writes; nil when nobody here writes.
    mutating func streamSource(under root: NodeName, _ timeline: TimelineID?, _ c: AgentContext) -> PostgresEndpoint? {
        let wanted = c.state.wantedUpstream(of: c.me, under: root)
        let isUsable = wanted.map { canFollow($0, timeline, c) } ?? false
        let source = memory.cascade.choose(wanted, isUsable: isUsable, idleSince: memory.watch.since, c)
        return c.state.endpoint(of: source ?? root)
    }

    /// Data on the primary's timeline cannot leave its history any more, so whoever follows them cannot either.
    private func canFollow(_ source: NodeName, _ timeline: TimelineID?, _ c: AgentContext) -> Bool {
        guard let item = c.leaderReport?.items.first(where: { $0.report.node == source }), item.ageMilliseconds <= 1500,
            item.report.isStreaming, let server = item.report.facts?.server
        else { return false }
        return (timeline == nil || server.timeline == timeline) && server.hasSlot(for: c.me)
    }

    /// AG16: the server to copy the data from when nobody named one.
    func cloneSource(under root: NodeName, _ c: AgentContext) -> PostgresEndpoint? {
        c.state.endpoint(of: cloneSources(under: root, context: c).best)
    }

    /// SE16: a new member is ready to clone before the replicas have made its slot. A few seconds save a copy between sites.
    mutating func awaitsLocalCloneSource(under root: NodeName, context c: AgentContext) -> Bool {
        let isPending: Bool = cloneSources(under: root, context: c).isLocalSourcePending
        memory.localSourceAwaitedSince = isPending ? memory.localSourceAwaitedSince ?? c.now : nil
        return memory.localSourceAwaitedSince.map { c.now.since($0) < .seconds(5) } ?? false
    }

    private func cloneSources(under root: NodeName, context c: AgentContext) -> CloneSources {
        CloneSources(for: c.me, site: c.site, under: root, besides: memory.copies.failedSources, state: c.state, report: c.report)
    }

    /// AG20: nobody connects to the slot of a replica that follows another one. It is moved after the replica, so that the replica
    /// can come here at any time, and the primary keeps no WAL that it has.
    mutating func moveSlots(_ primary: PrimaryRecord, _ server: ServerFacts, _ c: AgentContext) -> AgentStep? {
        guard memory.physicalSlots.mayAdvance(now: c.now) else { return nil }
        var positions: [String: LSN] = [:]
        for node in c.state.dataNodes where c.state.wantedUpstream(of: node.name, under: c.me) != nil {
            guard let report = c.report(of: node.name), report.isStreaming, let end = report.position, end.timeline == primary.timeline,
                let slot = server.slots.first(where: { $0.name == node.name.slotName }), !slot.isActive, let kept = slot.restartLSN,
                end.lsn - kept >= NodeAgent.segment
            else { continue }
            positions[slot.name] = end.lsn
        }
        guard !positions.isEmpty else { return nil }
        memory.physicalSlots.noteAdvanced(now: c.now)
        return .act(.moveSlots(positions))
    }

    /// AG20, on a replica. Without a report of `source`, nothing is advanced.
    ///
    /// - Parameter source: The node whose slots the consumers use; nil: this node, in a standby cluster.
    mutating func advanceReplicaSlots(following source: NodeName?, _ c: AgentContext) -> AgentStep? {
        guard memory.physicalSlots.mayAdvance(now: c.now), let server = c.server,
            let replayed = server.replayedLSN
        else { return nil }
        var originals: [SlotFacts] = []
        if let source {
            guard let reported = c.report(of: source)?.facts?.server else { return nil }
            originals = reported.slots
        }
        let members = c.state.dataNodes.map(\.name.slotName)
        let permanent = c.permanentSlots.filter { $0.consumer == nil && !members.contains($0.name) }.map(\.name)
        let positions = PhysicalSlotPlan.positions(
            members: members.filter { $0 != c.me.slotName }, permanent: c.state.isStandby ? [] : permanent, replica: server.slots,
            replayed: replayed, primary: originals, archive: c.facts?.archiveProgress)
        guard !positions.isEmpty else { return nil }
        memory.physicalSlots.noteAdvanced(now: c.now)
        return .act(.moveSlots(positions))
    }

    /// WAL is removed by whole files.
    private static let segment: UInt64 = 16 << 20
}

extension ServerFacts {
    func hasSlot(for node: NodeName) -> Bool { slots.contains { $0.name == node.slotName && $0.isPhysical } }
}
