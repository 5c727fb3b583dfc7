import ClusterModel
import FailoverCore
import Testing

/// What the primary's agent does when lost replicas are no longer waited for (SE7).
@Suite struct DegradeTests {
    @Test func `the new set is applied while a checkpoint runs, and counts when no commit waits any more (SE9, D34)`() {
        let state = StateBench.synchronous()
        let bench = AgentBench("a")
        bench.context.state = state.state
        var isCheckpointing = false
        for _ in 0..<20 {
            guard let action = bench.action(in: bench.evaluate()) else { continue }
            bench.begin(action)
            if action == .checkpoint { isCheckpointing = true } else { carryOut(action, bench) }
        }
        #expect(isCheckpointing, "the checkpoint after a promotion has not ended")
        #expect(bench.context.facts?.server?.synchronousStandbyNames.isEmpty == false)

        state.must(.beginSyncChange(token: FencingToken(1), generation: 3, mode: .quorum, rule: rule(1, "a", [], 0)))
        bench.context.state = state.state
        guard let action = bench.action(in: bench.evaluate()), case .applySettings(let settings) = action else {
            Issue.record("the checkpoint holds the settings up")
            return
        }
        #expect(settings.synchronousStandbyNames.isEmpty)
        bench.begin(action)
        carryOut(action, bench)

        bench.context.facts?.server?.commitsWaiting = 2
        for _ in 0..<8 { _ = bench.evaluate() }
        let held = bench.ownReport
        #expect(held.settledGeneration != 3)
        #expect(held.job.obstacle == "2 commits wait for unreachable replicas until the running checkpoint ends")
        bench.context.facts?.server?.commitsWaiting = 0
        _ = bench.evaluate()
        let settled = bench.ownReport
        #expect(settled.settledGeneration == 3 && settled.job.obstacle == nil)
    }

    /// The server shows afterwards what it was told.
    private func carryOut(_ action: PostgresAction, _ bench: AgentBench) {
        bench.finish(action, .done)
        switch action {
        case .applySettings(let settings), .proveSynchronousWait(let settings):
            bench.context.facts?.server?.synchronousStandbyNames = settings.synchronousStandbyNames
        default: break
        }
    }
}
