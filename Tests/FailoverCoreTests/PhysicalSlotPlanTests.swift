import ClusterModel
import FailoverCore
import Testing

/// AG20: a replica's physical slots keep the positions of their consumers.
@Suite struct PhysicalSlotPlanTests {
    private func slot(_ name: String, at position: UInt64?, isPhysical: Bool = true, isActive: Bool = false) -> SlotFacts {
        var slot: SlotFacts = SlotFacts(name: name, isPhysical: isPhysical, isActive: isActive)
        slot.restartLSN = position.map { LSN($0) }
        return slot
    }

    private func plan(replica: [SlotFacts], primary: [SlotFacts]) -> [String: UInt64] {
        PhysicalSlotPlan.positions(members: ["a", "c"], permanent: ["archive"], replica: replica, replayed: LSN(900), primary: primary)
            .mapValues(\.rawValue)
    }

    @Test func `a slot follows the primary's slot, up to the replayed position (AG20)`() {
        let own: [SlotFacts] = ["a", "c", "archive", "foreign"].map { slot($0, at: 100) }
        let primary: [SlotFacts] = [slot("c", at: 300), slot("archive", at: 950), slot("foreign", at: 500)]
        #expect(plan(replica: own, primary: primary) == ["a": 900, "c": 300, "archive": 900])
        #expect(plan(replica: own, primary: primary + [slot("cdc", at: 200, isPhysical: false)]) == ["a": 200, "c": 200, "archive": 200])
    }

    @Test func `a slot that is in use or further ahead stays, and a lost original retains nothing (AG20)`() {
        #expect(plan(replica: [slot("a", at: 100, isActive: true), slot("c", at: 400)], primary: [slot("c", at: 300)]) == [:])
        #expect(plan(replica: [slot("c", at: 400)], primary: [slot("c", at: nil)]) == ["c": 900])
    }

    @Test func `a permanent slot is created once the primary has it, and again when it is lost (AG20)`() {
        #expect(plan(replica: [], primary: [slot("c", at: 300)]) == [:])
        #expect(plan(replica: [], primary: [slot("archive", at: 300)]) == ["archive": 300])
        #expect(plan(replica: [slot("archive", at: nil)], primary: [slot("archive", at: 300)]) == ["archive": 300])
    }

    @Test func `a replica advances nothing until it knows the primary's slots (AG20)`() {
        let bench: AgentBench = AgentBench("b")
        func moves() -> [PostgresAction] { bench.jobs.filter { if case .moveSlots = $0 { true } else { false } } }
        bench.context.facts?.server?.slots = [slot("c", at: 100)]
        for _ in 0..<8 { bench.turn() }
        #expect(moves().isEmpty)
        var primary: NodeReport = report("a", .primary, lsn: 900)
        primary.facts?.server?.slots = [slot("c", at: 300)]
        bench.context.leaderReport = ClusterReport(
            term: 1, sequence: 1, items: [.init(report: primary, ageMilliseconds: 0)], orders: [:], peers: [], votersReachable: 3,
            splitBrain: false)
        for _ in 0..<8 { bench.turn() }
        #expect(moves() == [.moveSlots(["c": LSN(300)])])
    }
}
