import ClusterModel

/// AG26: what a replica does with its copies of the primary's logical slots, decided from the rows of both servers.
package struct LogicalSlotPlan: Sendable {
    package enum Action: Sendable, Hashable {
        case drop(String)
        case advance(SlotRow, to: LSN)
    }

    package struct Input: Sendable {
        package var primary: [SlotRow]
        package var replica: [SlotRow]
        package var replayed: LSN
        /// The `catalog_xmin` that the replica's feedback holds on the primary.
        package var heldCatalogXmin: UInt32?
        /// PostgreSQL 16 and later: a logical slot may belong to a consumer that reads from this replica.
        package var decodesOnReplicas: Bool
        /// `sync_replication_slots` is on; otherwise failover slots are copied as files too.
        package var synchronizesFailoverSlots: Bool = true
        /// Those of `uncopied` whose WAL is on the replica.
        package var slotsWithWAL: Set<String> = []
        package var primaryTimeline: UInt32?

        package init(primary: [SlotRow], replica: [SlotRow], replayed: LSN, heldCatalogXmin: UInt32?, decodesOnReplicas: Bool) {
            self.primary = primary
            self.replica = replica
            self.replayed = replayed
            self.heldCatalogXmin = heldCatalogXmin
            self.decodesOnReplicas = decodesOnReplicas
        }

        /// The primary's slots that may have to be copied as files.
        package var uncopied: [SlotRow] {
            primary.filter { slot in
                slot.isCarried && !isLeftToPostgres(slot) && !replica.contains { $0.isUsableCopy(of: slot) }
            }
        }

        func isLeftToPostgres(_ slot: SlotRow) -> Bool {
            synchronizesFailoverSlots && (slot.isFailover || replica.contains { $0.name == slot.name && $0.isSynced })
        }
    }

    package private(set) var actions: [Action] = []
    /// Readiness does not depend on the actions: a copy that fails to advance only repeats more changes.
    package private(set) var copies: [SlotCopy] = []
    /// To be stored before the actions run.
    package private(set) var ledger: SlotLedger

    package init(_ input: Input, ledger previous: SlotLedger, coverage: inout SlotCoverage) {
        ledger = SlotLedger(isReady: previous.isReady.filter { entry in input.replica.contains { $0.name == entry.key } })
        ledger.timeline = input.primaryTimeline
        for slot in input.primary where slot.isCarried {
            let copy: SlotCopy = plan(slot, input: input, coverage: &coverage)
            copies.append(copy)
        }
        for own in input.replica where own.database != nil && !own.isActive && !own.isSynced {
            guard !input.primary.contains(where: { $0.name == own.name }) else { continue }
            if !input.decodesOnReplicas || ledger.isReady[own.name] != nil { drop(own.name) }
        }
    }

    /// Whether a former primary keeps a slot as its copy. It does if the consumer is behind, because the WAL would go with the slot.
    package static func keepsSlotAfterDemotion(restart: LSN, redo: LSN, segmentBytes: UInt64) -> Bool {
        restart.rawValue / segmentBytes < redo.rawValue / segmentBytes
    }

    private mutating func plan(_ slot: SlotRow, input: Input, coverage: inout SlotCoverage) -> SlotCopy {
        guard !slot.isLost else { return SlotCopy(slot.name, .impossible, reason: "it is lost on the primary as well") }
        let own: SlotRow? = input.replica.first { $0.name == slot.name }
        if input.isLeftToPostgres(slot) { return planSynchronized(slot, own: own) }
        // A running replica can neither advance nor drop a synchronized slot, so its next start replaces it.
        if let own, !own.isSynced {
            if own.isUsableCopy(of: slot) { return planAdvance(own, following: slot, input: input, coverage: &coverage) }
            guard own.isLost || ledger.isReady[own.name] != nil else {
                return SlotCopy(slot.name, .impossible, reason: "another slot has this name here")
            }
            if !own.isActive { drop(own.name) }
        }
        if input.slotsWithWAL.contains(slot.name) { return SlotCopy(slot.name, .copyable) }
        return SlotCopy(slot.name, .impossible, reason: "its consumer is behind the oldest WAL here and must advance first")
    }

    /// PostgreSQL's slot synchronization stops at a slot of the same name that it did not create.
    private mutating func planSynchronized(_ slot: SlotRow, own: SlotRow?) -> SlotCopy {
        if let own, !own.isSynced { drop(own.name) } else { ledger.isReady[slot.name] = nil }
        if let own, own.isSynced, !own.isLost, slot.isFailover { return SlotCopy(slot.name, .ready) }
        return SlotCopy(slot.name, .settling, reason: "PostgreSQL has not synchronized it yet; its consumer may have to advance first")
    }

    private mutating func planAdvance(_ own: SlotRow, following slot: SlotRow, input: Input, coverage: inout SlotCoverage) -> SlotCopy {
        let isCovered: Bool = coverage.isCovered(own, of: slot, held: input.heldCatalogXmin)
        let position: LSN = own.confirmed ?? .zero
        let isReplayed: Bool = position <= input.replayed
        // Advancing to the same position still updates `catalog_xmin`.
        if let confirmed = slot.confirmed, isReplayed, position < confirmed || !isCovered {
            actions.append(.advance(own, to: min(confirmed, input.replayed)))
        }
        ledger.isReady[own.name] = false
        guard isReplayed else { return SlotCopy(slot.name, .settling, reason: "its position is not replayed yet") }
        guard isCovered else { return SlotCopy(slot.name, .settling, reason: "the primary does not yet retain all that it needs") }
        // Safety: without feedback, the consumer's next step lets vacuum remove rows, which only PostgreSQL 16 and later notice.
        guard input.decodesOnReplicas || coverage.isHeldByFeedback(own) else {
            var copy: SlotCopy = SlotCopy(slot.name, .settling, reason: "a failover drops it unless its consumer advances first")
            copy.sufficesForSwitchover = true
            return copy
        }
        ledger.isReady[own.name] = true
        return SlotCopy(slot.name, .ready)
    }

    private mutating func drop(_ name: String) {
        ledger.isReady[name] = false
        actions.append(.drop(name))
    }
}

extension SlotRow {
    fileprivate func isUsableCopy(of slot: SlotRow) -> Bool {
        name == slot.name && !isLost && !isSynced && database == slot.database && plugin == slot.plugin
    }
}
