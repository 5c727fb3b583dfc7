import ClusterModel

/// AG26: the logical slots of the primary are on the replicas as well, so that their consumers go on after a change of the primary.
///
/// PostgreSQL reads slots when it starts and at no other time, so a replica is restarted to get its first copy of one. That happens
/// once for each slot, to one replica after the other; a node that starts anyway gets all of them on the way.
extension NodeAgent {
    /// A running replica: bring its copies to where the primary's slots are.
    mutating func carrySlots(_ primary: PrimaryRecord, _ c: AgentContext) -> AgentStep? {
        let hasOwn = c.server?.slots.carried.isEmpty == false
        guard memory.slots.isLookDue(c.now, hasOwn: hasOwn, isAwaited: isSwitchoverTarget(c)),
            let source = c.state.endpoint(of: primary.node)
        else { return nil }
        let via: PostgresEndpoint? = memory.applied?.upstream.flatMap { $0.node == primary.node ? nil : $0 }
        return .act(.carrySlots(from: source, coveredBy: (via?.node ?? c.me).slotName, via: via))
    }

    /// The server is to be stopped so that its next start brings copies of slots that it lacks.
    mutating func restartsForSlots(_ primary: PrimaryRecord, _ c: AgentContext) -> Bool {
        let missing = (memory.slots.copies ?? []).filter { $0.state == .copyable }.map(\.name)
        guard !missing.isEmpty, memory.backgroundJob == nil, mayRestartForSlots(missing, primary, c) else { return false }
        memory.slots.restartedAt = c.now
        memory.slots.restartedFor = isSwitchoverTarget(c) ? missing : isOld(missing, c)
        return true
    }

    private func mayRestartForSlots(_ missing: [String], _ primary: PrimaryRecord, _ c: AgentContext) -> Bool {
        let rest = memory.slots.restartedAt.map { c.now.since($0) }
        if isSwitchoverTarget(c) { return !c.wouldLoseStream && rest.map { $0 >= SlotMemory.shortPause } ?? true }
        guard c.state.operation == nil, c.state.paused == nil, c.state.hold == nil, memory.directives.running == nil,
            rest.map({ $0 >= SlotMemory.pause }) ?? true, !isOld(missing, c).isEmpty, !c.wouldLoseStream
        else { return false }
        // One after the other, by name, and only while all others stream: commits and readers go on.
        return c.state.dataNodes.allSatisfy { node in
            guard node.name != c.me, node.name != primary.node, node.standing == .ready else { return true }
            guard !c.state.isTaggedNostream(node.name) else { return true }
            guard let report = c.report(of: node.name), report.isStreaming else { return false }
            return node.name > c.me || report.slotCopies?.contains { $0.state == .copyable } != true
        }
    }

    private func isOld(_ names: [String], _ c: AgentContext) -> [String] {
        names.filter { name in memory.slots.known?[name].map { c.now.since($0) >= SlotMemory.patience } ?? false }
    }

    /// A stopped replica: copies of slots before it starts. nil: it may start.
    mutating func copySlots(_ wanted: ManagedSettings, _ c: AgentContext) -> AgentStep? {
        guard wanted.upstream != nil, !c.state.isStandby, !memory.slots.isCopied, let primary = c.state.primary,
            primary.phase == .serving, primary.node != c.me, let source = c.state.endpoint(of: primary.node)
        else { return nil }
        memory.slots.isCopied = true
        let names = slotsToCopy(from: primary, context: c)
        return names.isEmpty ? nil : .act(.copySlots(from: source, names.sorted()))
    }

    private func slotsToCopy(from primary: PrimaryRecord, context c: AgentContext) -> [String] {
        // There are no reports while the Raft leader changes, and the next restart would be 10 minutes later.
        guard let slots = c.report(of: primary.node)?.facts?.server?.slots.carried else { return memory.slots.restartedFor }
        let plain = slots.filter { $0.isFailover != true }.map(\.name)
        // A failover slot is meant to last, whatever its age.
        let failover = slots.filter { $0.isFailover == true && c.copiesFailoverSlots }.map(\.name)
        return (isSwitchoverTarget(c) ? plain : isOld(plain, c)) + failover
    }

    /// A switchover to this node waits until it has every slot.
    func isSwitchoverTarget(_ c: AgentContext) -> Bool {
        c.state.operation?.kind == .switchover && c.state.operation?.phase == .checkpoint && c.state.operation?.to == c.me
    }

    /// Before a promotion: a copy that is not ready would give its consumer wrong changes, so it is better gone. nil: there is none.
    mutating func dropUnreadyCopies(_ c: AgentContext) -> AgentStep? {
        let settling = (memory.slots.copies ?? []).filter { $0.state == .settling }.map(\.name)
        let hasDiverged = hasDivergedFromLaterPrimary(c)
        let unready = hasDiverged ? c.server?.slots.carried.map(\.name) ?? [] : settling
        var isCarrying = false
        if case .carrySlots = memory.backgroundJob { isCarrying = true }
        // Only the adapter's durable record tells which copies are still ready, after a restart or WAL from another primary.
        let hasCopies = c.server?.slots.carried.isEmpty == false
        guard !unready.isEmpty || isCarrying || hasCopies, !memory.slots.isSorted else { return nil }
        memory.slots.isSorted = true
        let mayAdvance = c.state.operation?.kind == .switchover && !hasDiverged
        return .act(.dropCopies(unready, finalPositions: mayAdvance ? memory.slots.finalPositions : [:]))
    }

    /// Its WAL continues past the fork of a timeline that has served. A consumer's position from there would skip rows here.
    private func hasDivergedFromLaterPrimary(_ c: AgentContext) -> Bool {
        guard let server = c.server, let replayed = server.replayedLSN else { return false }
        return c.state.timelines.contains {
            $0.parent == server.timeline && $0.timeline > server.timeline && $0.forkLSN ?? replayed < replayed
        }
    }

    // MARK: The primary

    /// Before the first commit under this token: the old primary was not shut down, so a consumer may be ahead of this node.
    /// nil: the promotion may be reported.
    mutating func leaveGap(_ primary: PrimaryRecord, _ server: ServerFacts, _ c: AgentContext) -> [AgentStep]? {
        // D68: a primary that was adopted on its own timeline is behind no consumer.
        let isPromotedAfterRestore = c.state.barrier != nil && primary.timeline != c.state.lastServedTimeline?.timeline
        guard let operation = c.state.operation, operation.kind == .failover || isPromotedAfterRestore, c.guardStatus?.state == .primary,
            c.holdsLease, !server.slots.carried.isEmpty
        else { return nil }
        if memory.slots.gapFor != primary.token {
            memory.slots.gapFor = primary.token
            memory.slots.consumers.notePromotion(of: server)
            memory.slots.gap = plannedGap(after: operation, server: server, c)
        }
        guard var gap = memory.slots.gap else { return nil }
        let step = gap.nextStep(flushed: server.flushLSN, now: c.now)
        memory.slots.gap = step == .extend ? gap : nil
        if step == .timedOut { memory.slots.consumers.recordIncomplete(gap: gap, now: c.now) }
        guard step == .extend else { return nil }
        return memory.retryAt == nil ? [.act(.leaveGap), .watchClosely] : [.watchClosely]
    }

    /// Consumers of failover slots wait for the candidates that stream from the primary. They need a gap only if this node may not have
    /// been one of those.
    private func plannedGap(after operation: OperationRecord, server: ServerFacts, _ c: AgentContext) -> WALGap? {
        let certificates = c.state.certificates.filter { $0.operationID == operation.id }
        let fork = server.history.last?.switchPoint ?? server.flushLSN ?? .zero
        // Not pledges: under load the old primary's end of WAL is beyond even a replica that consumers waited for.
        let reported = ([operation.lsn] + certificates.map(\.lastKnownPrimaryLSN)).compactMap { $0 }.reduce(fork, max)
        let wasAwaited = operation.kind == .failover && !c.copiesFailoverSlots && c.record?.tags.nosync != true && reported == fork
        if wasAwaited, server.slots.carried.allSatisfy({ $0.isFailover == true }) { return nil }
        let end = max(reported, FormerPrimaryPosition.highestCertified(in: c.state) ?? fork)
        let lacking: UInt64? = c.state.barrier == nil && certificates.count == 1 ? certificates.first?.bytesMax : nil
        return WALGap(fork: fork, reported: end, lacking: lacking, timeLimit: c.promoteTimeout / 2, now: c.now)
    }

    /// The target of the switchover gets its slots before the checkpoint that makes the stop short.
    mutating func isAwaitingSlots(_ operation: OperationRecord, _ c: AgentContext) -> Bool {
        let since = memory.slots.begin(operation, c.now)
        // A slot may have been made a moment ago.
        guard (c.facts?.begunAt ?? c.now).raw >= since.raw else { return true }
        guard let server = c.server, let target = operation.to.flatMap({ c.report(of: $0) }) else { return false }
        return SlotForecast.awaited(of: server, on: target, under: c.state.primary?.token) != nil
    }

    /// Drops a slot whose consumer must not go on, and keeps those that the configuration asks for.
    mutating func keepConsumerSlots(_ server: ServerFacts, _ c: AgentContext) -> AgentStep? {
        if let name = memory.slots.consumers.takeRefusedSlot(now: c.now) { return .act(.dropCopies([name])) }
        let due = memory.slots.takePermanentSlots(on: server, c)
        return due.isEmpty ? nil : .act(.keepSlots(due))
    }

    /// Consumers of changes wait for the replicas that could take over, as long as these stream: then none of them is ever behind a
    /// consumer. Only slots that PostgreSQL carries itself know of this; nil: there is none.
    func awaitedSlots(_ c: AgentContext) -> [String]? {
        guard c.isAppointed, let server = c.server, !server.isInRecovery, server.slots.contains(where: { $0.isFailover == true }) else {
            return nil
        }
        let candidates = c.state.dataNodes.filter {
            $0.name != c.me && $0.standing == .ready && !$0.tags.nofailover && !$0.tags.nosync
        }
        return candidates.map(\.name.slotName).filter { slot in
            memory.slots.streams[slot].map { c.now.since($0) < .seconds(3) } ?? false
        }
    }
}

extension AgentContext {
    /// A cascading replica cannot use PostgreSQL's slot synchronization. The tag or `sites.cascade` decides, not the present upstream,
    /// because each change of method costs the copies.
    var copiesFailoverSlots: Bool { record.map { $0.tags.replicatefrom != nil || state.sitePlacement.mayCascade($0) } ?? false }
}
