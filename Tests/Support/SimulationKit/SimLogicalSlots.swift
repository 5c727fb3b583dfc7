import ClusterModel
import DataCore

/// A logical slot as PostgreSQL stores it. A transaction id is modelled as the number of WAL records before it.
struct SimSlot: Hashable {
    var confirmed: UInt64
    var catalogXmin: UInt32
}

/// The logical slots of one server, as PostgreSQL 15 keeps them: it does not notice that catalog rows of a slot were vacuumed.
/// The adapter's part runs the shipped `LogicalSlotPlan`.
final class SimLogicalSlots {
    private static let segmentBytes: UInt64 = 16 << 20
    private static let runningTransactionsBytes: UInt64 = 56

    private unowned let postgres: SimPostgres
    /// In the state directory.
    private var ledger = SlotLedger()
    /// In the daemon's memory.
    private var coverage = SlotCoverage()

    init(_ postgres: SimPostgres) { self.postgres = postgres }

    // MARK: PostgreSQL

    /// PostgreSQL writes and flushes a record of the running transactions first, so a new slot never begins before an earlier vacuum's
    /// horizon. That record is modelled only where the flushed position is before such a horizon.
    func create(_ name: String) {
        let flushed: Int = postgres.files.flushed
        let isBehindVacuum: Bool = postgres.files.records[flushed...].contains { Int($0.vacuumHorizon) > flushed }
        if isBehindVacuum { postgres.writeWAL(bytes: Self.runningTransactionsBytes) }
        postgres.files.slots[name] = postgres.files.slot(at: postgres.files.flushedEnd)
    }

    func advance(_ name: String, to position: UInt64) {
        guard let slot = postgres.files.slots[name], slot.confirmed <= position, position <= postgres.files.flushedEnd else { return }
        postgres.files.slots[name] = postgres.files.slot(at: position)
    }

    /// The oldest transaction for which this server's slots, logical and physical, keep catalog rows.
    private var catalogXmin: UInt32? { (postgres.files.slots.values.map(\.catalogXmin) + postgres.files.heldCatalogXmin.values).min() }

    /// `hot_standby_feedback`.
    func sendFeedback() {
        guard let server = postgres.server, !server.process.isFrozen, let stream = server.upstream, let slot = server.settings?.slot,
            postgres.sim.network.isConnected(postgres.machine.index, stream.upstream.machine.index)
        else { return }
        stream.upstream.files.heldCatalogXmin[slot] = server.settings?.carriesSlots == false ? nil : catalogXmin
    }

    /// Removes every catalog row that no slot keeps.
    func vacuum() {
        guard postgres.isWritable, !postgres.isRogue else { return }
        let horizon = catalogXmin ?? UInt32(postgres.files.records.count)
        postgres.append(row: nil)
        postgres.files.records[postgres.files.records.count - 1].vacuumHorizon = horizon
    }

    // MARK: The adapter

    func daemonDied() { coverage = SlotCoverage() }

    func clearLedger() { ledger = SlotLedger() }

    func recordSlotsOfFormerPrimary() {
        if !postgres.files.slots.isEmpty { ledger = SlotLedger(slotsOfFormerPrimary: postgres.files.slots.keys.sorted()) }
    }

    func recordTimeline() { if ledger.lacksTimeline { ledger.timeline = postgres.files.timeline } }

    func synchronize(with primary: SimPostgres, feedbackSlot: String, replayed: UInt64) -> [SlotCopy] {
        var input = LogicalSlotPlan.Input(
            primary: primary.files.slotRows, replica: postgres.files.slotRows, replayed: LSN(replayed),
            heldCatalogXmin: primary.files.heldCatalogXmin[feedbackSlot], decodesOnReplicas: false)
        input.slotsWithWAL = Set(primary.files.slots.keys)
        input.primaryTimeline = primary.files.timeline
        coverage.look(at: "\(primary.machine.name) \(primary.files.timeline)")
        let plan = LogicalSlotPlan(input, ledger: ledger, coverage: &coverage)
        ledger = plan.ledger
        for action in plan.actions {
            switch action {
            case .advance(let slot, let position):
                if !postgres.sim.random.chance(postgres.sim.faults?.isActive == true ? postgres.sim.plan.slotAdvanceFailureRate : 0) {
                    advance(slot.name, to: position.rawValue)
                }
            case .drop(let name): drop(name)
            }
        }
        return plan.copies
    }

    func copy(_ names: [String], from primary: SimPostgres) {
        for name in names where postgres.files.slots[name] == nil {
            guard let slot = primary.files.slots[name] else { continue }
            ledger.isReady[name] = false
            postgres.files.slots[name] = slot
        }
    }

    var unready: [String] { ledger.unready(walTimeline: postgres.files.timeline) }

    func dropUnready(including names: [String], finalPositions: [String: LSN]) {
        let positions = ledger.isOutdated(walTimeline: postgres.files.timeline) ? [:] : finalPositions
        for name in names + unready {
            let end = positions[name]?.rawValue ?? .max
            advance(name, to: end)
            if postgres.files.slots[name]?.confirmed ?? 0 >= end { ledger.isReady[name] = true } else { drop(name) }
        }
    }

    func deleteSlotsAfterDemotion(keepsCopies: Bool) {
        let redo = postgres.files.control.redoLSN
        for (name, slot) in postgres.files.slots {
            let isBehind = LogicalSlotPlan.keepsSlotAfterDemotion(restart: LSN(slot.confirmed), redo: redo, segmentBytes: Self.segmentBytes)
            if keepsCopies, isBehind {
                (ledger.isReady[name], ledger.timeline) = (true, postgres.files.timeline)
            } else {
                postgres.files.slots[name] = nil
            }
        }
    }

    private func drop(_ name: String) {
        if postgres.files.slots.removeValue(forKey: name) != nil { postgres.sim.tell("\(postgres.machine.name) drops slot \(name)") }
        ledger.isReady[name] = nil
    }
}

extension SimFiles {
    /// A slot whose consumer has confirmed `position`.
    fileprivate func slot(at position: UInt64) -> SimSlot {
        SimSlot(confirmed: position, catalogXmin: UInt32((records.lastIndex { $0.end <= position } ?? -1) + 1))
    }

    fileprivate var slotRows: [SlotRow] {
        slots.sorted { $0.key < $1.key }.map { name, slot in
            var row = SlotRow(name)
            (row.database, row.plugin, row.confirmed, row.catalogXmin) = ("shop", "pgoutput", LSN(slot.confirmed), slot.catalogXmin)
            return row
        }
    }
}
