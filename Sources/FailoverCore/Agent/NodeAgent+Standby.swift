import ClusterModel

/// The data nodes of a cluster that follows another one (`standby_cluster`): one streams from the other cluster, the others from
/// that one. Nothing is rewound or replaced without an order: the other cluster may only be away for a while.
extension NodeAgent {
    mutating func followUpstream(_ standby: StandbyRecord, _ c: AgentContext) -> AgentDecision {
        let hold: Situation? = reasonNotToReceive(standby, c)
        let origin = hold == nil ? origin(standby, c) : nil
        let copy = c.state.operation == nil ? cloneOrigin(standby, c) : nil
        let isSource = standby.source == c.me
        let replica = isSource || origin == nil ? nil : standby.source.flatMap { streamSource(under: $0, nil, c) }
        var wanted = settings(upstream: replica ?? origin?.endpoint, c)
        wanted.slot = origin?.slot
        let sender: String = standby.source.flatMap { isSource ? nil : "\($0)" } ?? standby.upstream.address
        if c.guardStatus?.postmasterPID != nil {
            return AgentDecision(hold ?? .following(source: sender, missingWAL: nil), keepRunning(wanted, c))
        }
        // As after a switchover, the former primary starts again during a pause too.
        let wasPrimary: Bool = standby.demotion?.node == c.me && c.facts?.control?.state == .shutDown
        guard c.state.paused == nil || memory.directives.running != nil || wasPrimary else { return AgentDecision(.paused) }
        let (starting, copying): (Situation, Situation) = (hold ?? .starting, hold ?? .awaitingCopy(source: sender))
        guard c.isStopped, memory.retryAt == nil else { return AgentDecision(starting) }
        if c.facts?.dataDirectory != .present { return AgentDecision(copying, cloneFrom(copy, reason: "the data directory is empty")) }
        if let job = c.facts?.unfinishedJob, !job.isComplete {
            return AgentDecision(copying, cloneFrom(copy, reason: "D48: the last \(job) did not finish"))
        }
        guard let stopped = memory.stopped else { return AgentDecision(starting, [.act(.inspectStopped)]) }
        if let foreign = foreignData(stopped.control.systemIdentifier, c) { return AgentDecision(foreign) }
        let isAsDemoted: Bool = standby.demotion?.node == c.me && standby.demotion?.end == stopped.end
        guard stopped.wasStandby || stopped.hasBackupLabel == true || isAsDemoted else {
            let why: String = "D42: its server was writable, so its data may differ from that of \(standby.upstream.address)"
            return AgentDecision(.failed("\(why); replace it with `pgbastion node reinit \(c.me)`"))
        }
        return AgentDecision(starting, startAsStandby(wanted, c))
    }

    private func reasonNotToReceive(_ standby: StandbyRecord, _ c: AgentContext) -> Situation? {
        // From the begin of a promotion on nobody receives: positions are compared.
        if c.state.operation != nil { return .withoutPrimary }
        if c.state.hasDiverged(data: c.facts?.dataID) { return .diverged }
        return standby.source == nil ? .withoutSource(upstream: standby.upstream.address) : nil
    }

    /// Where this node's data come from: the other cluster for the source, the source for the others; nil: not known yet.
    private func origin(_ standby: StandbyRecord, _ c: AgentContext) -> (endpoint: PostgresEndpoint, slot: String?)? {
        guard let source = standby.source else { return nil }
        if source == c.me { return standby.upstream.endpoint.map { ($0, standby.upstream.slot) } }
        // Until it streams nobody knows whether its data are those of the other cluster.
        guard c.state.systemIdentifier != nil, !c.state.hasDiverged(data: c.state.nodes[source]?.dataID) else { return nil }
        return c.state.endpoint(of: source).map { ($0, c.me.slotName) }
    }

    /// The same for a clone. While the source's data has diverged, only the other cluster has usable data.
    func cloneOrigin(_ standby: StandbyRecord, _ c: AgentContext) -> (endpoint: PostgresEndpoint, slot: String?)? {
        origin(standby, c) ?? (c.state.isDemoted ? standby.upstream.endpoint.map { ($0, nil) } : nil)
    }

    private mutating func cloneFrom(_ origin: (endpoint: PostgresEndpoint, slot: String?)?, reason: String) -> [AgentStep] {
        guard let origin else { return [] }
        memory.cloneReason = reason
        return [.act(.clone(source: origin.endpoint, slot: origin.slot))]
    }

    private mutating func keepRunning(_ wanted: ManagedSettings, _ c: AgentContext) -> [AgentStep] {
        guard let server = c.server, server.isInRecovery, memory.retryAt == nil else { return [] }
        let streams = server.receiver?.status == "streaming"
        if memory.applied != wanted || (!streams && !isInForce(wanted, server, c)) {
            return [.act(.applySettings(wanted)), .watchClosely]
        }
        if streams, c.facts?.unfinishedJob != nil, memory.backgroundJob == nil { return [.act(.finishRejoin)] }
        if c.state.operation == nil, let restart = restartForBlockedTimeline(server: server, context: c) { return restart }
        // No clone has created the slot of a demoted cluster.
        if !streams, c.state.isDemoted, wanted.upstream?.isOutside == true, memory.backgroundJob == nil,
            let upstream = c.state.standby?.upstream, upstream.slot != nil,
            let step = memory.upstream.ask(upstream: upstream, creatingSlot: upstream.slot, interval: .seconds(2), now: c.now)
        {
            return [step]
        }
        // AG20: the others stream from here, or from the next source.
        let sender = wanted.upstream.flatMap { $0.isOutside ? nil : $0.node }
        if memory.backgroundJob == nil, let step = slots(c) ?? advanceReplicaSlots(following: sender, c) { return [step] }
        return c.state.operation == nil ? [] : [.watchClosely]
    }

    /// A server that runs in the data directory is taken over when it is a standby. One that is writable is none of this cluster's
    /// business: it is neither stopped nor followed.
    mutating func adoptFollower(_ stranger: StrangerServer, _ c: AgentContext) -> AgentDecision {
        guard let server = c.facts?.server else { return AgentDecision(.stranger, [.watchClosely]) }
        if server.isInRecovery { return AgentDecision(.stranger, adoptStandby(stranger, c)) }
        return AgentDecision(.failed("AS4: a writable server runs in the data directory, and this cluster follows another one"))
    }
}
