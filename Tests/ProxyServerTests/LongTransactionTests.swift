import ClusterModel
import Testing

@testable import ProxyServer

@Suite(.serialized) struct LongTransactionTests {
    private let start: ContinuousClock.Instant = .now

    /// - Parameter milliseconds: Of each transaction that has ended.
    private func history(_ milliseconds: [Int], openSince: Duration? = nil) -> TransactionHistory {
        var history: TransactionHistory = TransactionHistory()
        for duration in milliseconds {
            history.note(isIdle: false, at: start - .milliseconds(duration))
            history.note(isIdle: true, at: start)
        }
        if let openSince { history.note(isIdle: false, at: start + openSince) }
        return history
    }

    @Test func `PX14 a batch job is paused between its transactions, and a busy session that met one stall is not`() {
        let (batch, busy): (TransactionHistory, TransactionHistory) = (history([1, 400]), history([1, 2, 400, 1, 2]))
        let wait: TransactionWait = TransactionWait(histories: [batch, busy], timeout: .seconds(3), at: start)
        #expect(wait.pauses(batch, at: start) && !wait.pauses(busy, at: start) && !wait.pauses(history([]), at: start))
        #expect(!wait.pauses(history([400], openSince: .zero), at: start), "it must be able to end its transaction")
        #expect(!wait.pauses(batch, at: start + .seconds(4)))
    }

    @Test func `PX14 every transaction gets the whole timeout, and none gets it twice`() {
        let (old, late): (TransactionHistory, TransactionHistory) = (
            history([], openSince: .seconds(-60)), history([], openSince: .seconds(2))
        )
        let wait: TransactionWait = TransactionWait(histories: [old], timeout: .seconds(3), at: start)
        let before: ContinuousClock.Instant = start + .milliseconds(2_999)
        #expect(wait.awaits(old, at: before) && !wait.isOverdue(old, at: before))
        #expect(!wait.awaits(old, at: start + .seconds(3)) && wait.isOverdue(old, at: start + .seconds(3)))
        #expect(!wait.awaits(late, at: before) && !wait.isOverdue(late, at: before + .seconds(2)))
        #expect(wait.isOverdue(late, at: start + .seconds(5)))
    }

    @Test func `PX14 if everything is slow or nothing is, transactions are left to the hold`() {
        func isWorthwhile(_ histories: [TransactionHistory], timeout: Duration = .seconds(3)) -> Bool {
            TransactionWait.isWorthwhile(histories: histories, timeout: timeout, at: start)
        }
        let open: TransactionHistory = history([], openSince: .seconds(-1))
        let slow: [TransactionHistory] = [open, history([200]), history([300]), history([150, 50])]
        #expect(isWorthwhile([open]) && isWorthwhile(slow + [history([1, 1, 1])]))
        #expect(!isWorthwhile(slow) && !isWorthwhile([history([1, 99], openSince: .zero)]) && !isWorthwhile([open], timeout: .zero))
        let wait: TransactionWait = TransactionWait(histories: slow, timeout: .seconds(3), at: start)
        #expect(!wait.awaits(open, at: start) && !wait.pauses(slow[1], at: start))
    }

    /// Takes a switchover to its last step before the hold.
    ///
    /// - Returns: A session whose transaction has been open all the time.
    private static func beginLastStep(_ fixture: ProxyFixture) async throws -> ProxyClient {
        fixture.proxy.apply(fixture.table())
        let batch: ProxyClient = try await ProxyClient.session(fixture.primaryPort)
        batch.send(Wire.query("begin"))
        try await batch.record.wait("transaction") { $0.bytes.ends(with: Wire.ready("T")) }
        var table: RoutingTable = fixture.table()
        table.switchover = RoutingTable.Switchover(id: "sw", target: fixture.servers[1].backend)
        fixture.proxy.apply(table)
        try await fixture.events.wait("the step is needed") { preparation(in: $0).map { $0.isPrepared && !$0.isReleased } == true }
        table.switchover?.releasesIdleSessions = true
        fixture.proxy.apply(table)
        return batch
    }

    private static func preparation(in events: [ProxyEvent]) -> SwitchoverStage.Preparation? {
        events.compactMap { event -> SwitchoverStage? in if case .reached(let stage) = event { stage } else { nil } }.last?.preparation
    }

    @Test func `PX14 other sessions work while a long transaction ends, and its session goes on if the switchover is given up`()
        async throws
    {
        try await ProxyFixture.run(settings: { $0.switchoverDrainTimeout = .seconds(30) }) { fixture in
            let batch: ProxyClient = try await Self.beginLastStep(fixture)
            let other: ProxyClient = try await ProxyClient.session(fixture.primaryPort)
            #expect(try await other.who() == "node1")
            #expect(Self.preparation(in: fixture.events.value)?.isReleased == false)
            #expect(try await batch.who() == "node1")
            try await fixture.events.wait("the step is done") { Self.preparation(in: $0)?.isReleased == true }
            batch.send(Wire.query("insert"))
            #expect(try await other.who() == "node1")
            #expect(!fixture.servers[0].record.value.queries.contains("insert"))
            fixture.proxy.apply(fixture.table())
            try await batch.record.wait("answer") { $0.text.contains("INSERT") }
        }
    }

    @Test func `PX14 a paused session goes on if the hold does not begin`() async throws {
        try await ProxyFixture.run(settings: { $0.switchoverDrainTimeout = .milliseconds(100) }) { fixture in
            let batch: ProxyClient = try await Self.beginLastStep(fixture)
            #expect(try await batch.who() + batch.who() == "node1node1")
        }
    }

    @Test func `PX14 the hold does not wait for a transaction that has had its time`() async throws {
        try await ProxyFixture.run(settings: { $0.switchoverDrainTimeout = .milliseconds(100) }) { fixture in
            let batch: ProxyClient = try await Self.beginLastStep(fixture)
            try await fixture.events.wait("the step is done") { Self.preparation(in: $0)?.isReleased == true }
            var table: RoutingTable = fixture.hold()
            table.switchover = RoutingTable.Switchover(id: "sw", target: fixture.servers[1].backend)
            fixture.proxy.apply(table)
            try await fixture.events.wait("drained") { $0.contains(.reached(SwitchoverStage(id: "sw", isDrained: true))) }
            #expect(try await batch.who() == "node1", "only the shutdown ends it")
        }
    }

    @Test func `PX14 a proxy without long transactions needs no last step`() async throws {
        try await ProxyFixture.run(settings: { $0.switchoverDrainTimeout = .seconds(3) }) { fixture in
            var table: RoutingTable = fixture.table()
            table.switchover = RoutingTable.Switchover(id: "sw", target: fixture.servers[1].backend)
            fixture.proxy.apply(table)
            let events: [ProxyEvent] = try await fixture.events.wait("prepared") { Self.preparation(in: $0)?.isPrepared == true }
            #expect(Self.preparation(in: events)?.isReleased == true)
        }
    }
}
