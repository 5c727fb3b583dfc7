import ClusterModel
import FailoverCore
import Testing

/// A standby is promoted only when its first commit would wait. Each evaluation of the bench takes 250 ms.
@Suite struct PlaceholderTests {
    private let promote: AgentStep = .order(.promote(token: FencingToken(2)))

    @Test(arguments: [SynchronousMode.quorum, .strict])
    func `SE8: a standby that gets the placeholder at its promotion waits a second for the reload`(mode: SynchronousMode) {
        let bench = replica(mode: .off)
        appoint(bench, mode: mode)
        bench.turn()
        #expect(ordersOfPromotion(bench) == [false, false, false, false, true])
    }

    @Test func `SE8: a standby that has had the placeholder for a second is promoted at once`() {
        let bench = replica(mode: .quorum)
        appoint(bench, mode: .quorum)
        bench.turn()
        #expect(bench.evaluate().contains(promote))
    }

    @Test func `SE8: the second begins again after synchronous replication was off`() {
        let bench = replica(mode: .quorum)
        bench.context.state.synchronous.mode = .off
        bench.turn()
        appoint(bench, mode: .quorum)
        bench.turn()
        #expect(ordersOfPromotion(bench) == [false, false, false, false, true])
    }

    @Test func `SE8: a new daemon counts the second from when it first sees the placeholder`() {
        let bench = AgentBench("b")
        bench.context.facts?.server?.synchronousStandbyNames = AckRule.placeholder
        appoint(bench, mode: .quorum)
        bench.turn()
        #expect(ordersOfPromotion(bench) == [false, false, false, true, true])
    }

    @Test func `SE8: a server that starts with the placeholder is promoted at once`() {
        let bench = AgentBench("b")
        appoint(bench, mode: .quorum)
        bench.stopped(at(2, 900), wasStandby: true, guardState: .armed, token: 2)
        for _ in 0..<2 { bench.turn() }
        #expect(bench.starts == [.startStandby])
        bench.context.guardStatus = status("b", .armed, token: 2)
        bench.context.facts = facts("b", server(inRecovery: true, timeline: 2, lsn: 900))
        #expect(bench.evaluate().contains(promote))
    }

    /// It has followed the primary in this mode for two seconds, and its server shows the settings.
    private func replica(mode: SynchronousMode) -> AgentBench {
        let bench = AgentBench("b")
        bench.context.state.synchronous.mode = mode
        bench.context.facts?.server?.synchronousStandbyNames = mode == .off ? "" : AckRule.placeholder
        for _ in 0..<8 { bench.turn() }
        return bench
    }

    private func appoint(_ bench: AgentBench, mode: SynchronousMode) {
        bench.assignedToB()
        bench.context.state.synchronous.mode = mode
        bench.context.guardStatus = status("b", .armed, token: 2)
    }

    /// Whether each of the next five evaluations orders the promotion.
    private func ordersOfPromotion(_ bench: AgentBench) -> [Bool] { (0..<5).map { _ in bench.evaluate().contains(promote) } }
}
