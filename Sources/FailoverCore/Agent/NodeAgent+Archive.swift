import ClusterModel

/// AG25: a replica tagged `nostream` gets its WAL by `restore_command` alone.
extension NodeAgent {
    /// The upkeep of a running replica that has no upstream. It is never re-cloned for missing WAL, because a new copy would meet the
    /// same broken archive.
    mutating func followArchive(server: ServerFacts, primary: PrimaryRecord, _ c: AgentContext) -> [AgentStep] {
        guard memory.backgroundJob == nil, memory.retryAt == nil else { return [] }
        if c.facts?.unfinishedJob != nil, server.timeline == primary.timeline { return [.act(.finishRejoin)] }
        let step: AgentStep? = slots(c) ?? advanceReplicaSlots(following: primary.node, c) ?? dropSlotCopies(server: server, c)
        return step.map { [$0] } ?? []
    }

    /// Copies of logical slots from its time as a streaming replica are not advanced any more, and would retain WAL.
    private mutating func dropSlotCopies(server: ServerFacts, _ c: AgentContext) -> AgentStep? {
        let copies: [String] = server.slots.carried.filter { !$0.isActive && memory.slots.known?[$0.name] != nil }.map(\.name)
        guard !copies.isEmpty, memory.slots.copiesDroppedAt.map({ c.now.since($0) >= .seconds(10) }) ?? true else { return nil }
        memory.slots.copiesDroppedAt = c.now
        return .act(.dropCopies(copies))
    }

    /// Why the tag does not work on this replica; nil if it does, or is not set.
    func archiveObstacle(missingWAL: String?, _ c: AgentContext) -> String? {
        guard c.state.isTaggedNostream(c.me), c.server?.isInRecovery == true, c.state.primary != nil else { return nil }
        guard c.restoresWAL else {
            return "it is tagged nostream, but streams because there is no restore_command; set one with `pgbastion pgconfig set`"
        }
        guard c.isReplayingArchive, let missing = missingWAL else { return nil }
        return "restore_command does not deliver its next WAL segment: \(missing); repair the archive, or `pgbastion node reinit \(c.me)`"
    }
}

extension AgentContext {
    /// The archive may have what the primary has not.
    var restoresWAL: Bool {
        let command: String? = localParameters["restore_command"] ?? state.postgresParameters?.values["restore_command"]
        return command.map { !$0.isEmpty } ?? (facts?.restoresWAL == true)
    }

    /// SE7: as long as a rule names this node, commits wait for it, so it goes on streaming.
    var usesArchiveOnly: Bool {
        state.isTaggedNostream(me) && restoresWAL && !state.synchronous.rules.contains { $0.members.contains { $0.node == me } }
    }

    var isReplayingArchive: Bool { usesArchiveOnly && server?.isInRecovery == true && server?.receiver == nil }

    /// The slot that other nodes keep for this one.
    var ownSlot: String? { state.isTaggedNostream(me) ? nil : me.slotName }
}
