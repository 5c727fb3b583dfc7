import ClusterModel
import Testing

@testable import DataCore

/// AG26: the decisions about a replica's copies of logical slots.
@Suite struct LogicalSlotPlanTests {
    private func row(_ name: String, confirmed: UInt64 = 100, plugin: String = "pgoutput") -> SlotRow {
        var row: SlotRow = SlotRow(name)
        (row.database, row.plugin, row.confirmed, row.catalogXmin) = ("shop", plugin, LSN(confirmed), 700)
        return row
    }

    private func input(primary: [SlotRow], replica: [SlotRow], held: UInt32? = 700) -> LogicalSlotPlan.Input {
        LogicalSlotPlan.Input(primary: primary, replica: replica, replayed: LSN(500), heldCatalogXmin: held, decodesOnReplicas: true)
    }

    private func plan(_ input: LogicalSlotPlan.Input, ledger: String = "") -> LogicalSlotPlan {
        var coverage: SlotCoverage = SlotCoverage()
        return LogicalSlotPlan(input, ledger: SlotLedger(text: ledger), coverage: &coverage)
    }

    @Test func `a copy is ready once the primary has kept for it what it needs`() {
        func slot(_ xmin: UInt32) -> SlotRow {
            var row = SlotRow("cdc")
            row.catalogXmin = xmin
            return row
        }
        var coverage = SlotCoverage()
        func isCovered(_ own: UInt32, of wanted: UInt32, held: UInt32?) -> Bool {
            coverage.isCovered(slot(own), of: slot(wanted), held: held)
        }
        coverage.look(at: "node1 00000002")
        #expect(!isCovered(100, of: 100, held: nil), "the replica's feedback has not come yet")
        #expect(isCovered(100, of: 100, held: 100))
        coverage.look(at: "node2 00000003")
        #expect(!isCovered(100, of: 120, held: 90), "rows up to 120 may be gone since before the feedback")
        #expect(!isCovered(110, of: 150, held: 100))
        #expect(isCovered(120, of: 150, held: 110), "from there on everything was kept")
        #expect(!isCovered(120, of: 150, held: 130), "another copy's feedback does not count for this one")
        #expect(isCovered(UInt32.max, of: UInt32.max - 1, held: UInt32.max - 1))
        #expect(SlotCoverage.precedes(UInt32.max, 3), "ids begin anew")
    }

    @Test func `readiness ends with WAL of a later timeline, also after a restart (AG26)`() {
        var state = input(primary: [row("cdc")], replica: [row("cdc")])
        state.primaryTimeline = 2
        let stored = SlotLedger(text: plan(state).ledger.text)
        #expect(stored.unready(walTimeline: 2).isEmpty)
        #expect(stored.unready(walTimeline: 3) == ["cdc"])
    }

    @Test func `a covered copy is ready before it is advanced, and stops at the replayed position (AG26)`() {
        let plan: LogicalSlotPlan = plan(input(primary: [row("cdc", confirmed: 900)], replica: [row("cdc")]), ledger: "cdc unready\n")
        #expect(plan.actions == [.advance(row("cdc"), to: LSN(500))])
        #expect(plan.copies == [SlotCopy("cdc", .ready)] && plan.ledger.text == "cdc ready\n")
    }

    @Test func `a copy without feedback on the primary is recorded as unready (AG26)`() {
        let plan: LogicalSlotPlan = plan(input(primary: [row("cdc")], replica: [row("cdc")], held: nil), ledger: "cdc ready\n")
        #expect(plan.copies.map(\.state) == [.settling] && plan.ledger.unready(walTimeline: 1) == ["cdc"])
    }

    @Test func `before version 16, a copy that is older than the feedback survives only a switchover (AG26)`() {
        var state: LogicalSlotPlan.Input = input(primary: [row("cdc")], replica: [row("cdc")], held: 720)
        #expect(plan(state).copies == [SlotCopy("cdc", .ready)])
        state.decodesOnReplicas = false
        let exposed: LogicalSlotPlan = plan(state, ledger: "cdc ready\n")
        #expect(exposed.copies.map(\.state) == [.settling] && exposed.copies[0].isReadyForSwitchover && exposed.actions.isEmpty)
        #expect(exposed.ledger.unready(walTimeline: 1) == ["cdc"])
        (state.primary[0].catalogXmin, state.replica[0].catalogXmin) = (720, 720)
        #expect(plan(state).copies == [SlotCopy("cdc", .ready)])
    }

    @Test func `a cascading replica is held only as far as both servers above it say (AG26)`() {
        #expect(SlotCoverage.held(onPrimary: 700, onUpstream: 720) == 720 && SlotCoverage.held(onPrimary: 3, onUpstream: .max) == 3)
        #expect(SlotCoverage.held(onPrimary: 700, onUpstream: nil) == nil)
    }

    @Test func `the copy of a dropped slot is dropped, and a replica's own slot stays (AG26)`() {
        let plan: LogicalSlotPlan = plan(input(primary: [], replica: [row("cdc"), row("own")]), ledger: "cdc ready\ngone ready\n")
        #expect(plan.actions == [.drop("cdc")] && plan.ledger.text == "cdc unready\n")
    }

    @Test func `a different slot of the same name is replaced only if it is a copy (AG26)`() {
        var state: LogicalSlotPlan.Input = input(primary: [row("cdc", plugin: "wal2json")], replica: [row("cdc")])
        state.slotsWithWAL = Set(state.uncopied.map(\.name))
        #expect(plan(state).actions.isEmpty && plan(state).copies.map(\.state) == [.impossible])
        let replacing: LogicalSlotPlan = plan(state, ledger: "cdc ready\n")
        #expect(replacing.actions == [.drop("cdc")] && replacing.copies == [SlotCopy("cdc", .copyable)])
    }

    @Test func `a cascading replica copies failover slots as files, and replaces synchronized copies (AG26)`() {
        var (original, synced): (SlotRow, SlotRow) = (row("cdc"), row("cdc"))
        (original.isFailover, synced.isSynced) = (true, true)
        var state: LogicalSlotPlan.Input = input(primary: [original], replica: [synced])
        #expect(plan(state).copies == [SlotCopy("cdc", .ready)])
        state.synchronizesFailoverSlots = false
        state.slotsWithWAL = Set(state.uncopied.map(\.name))
        #expect(plan(state).copies == [SlotCopy("cdc", .copyable)] && plan(state).actions.isEmpty)
        state.replica = [original]
        #expect(plan(state).copies == [SlotCopy("cdc", .ready)])
    }
}
