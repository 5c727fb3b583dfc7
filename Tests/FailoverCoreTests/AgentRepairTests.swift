import ClusterModel
import FailoverCore
import Testing

/// What the agent does about a server whose configuration or roles are wrong.
@Suite struct AgentRepairTests {
    private let stop: AgentStep = .order(.stop(budgetMilliseconds: 3000))

    private func pledgingReplica() -> AgentBench {
        let bench: AgentBench = AgentBench("b")
        bench.context.pledgedBallot = FencingToken(2)
        bench.agent.received(pledgeRequest: FencingToken(2))
        return bench
    }

    private func failToStopReceiver(on bench: AgentBench, code: ErrorCode) throws {
        let action: PostgresAction = try #require(bench.action(in: bench.evaluate()))
        bench.begin(action)
        bench.finish(action, .failed(BastionError(code, "test")))
    }

    @Test func `a replica that cannot reload is stopped and pledges from its files (SE3)`() throws {
        let bench: AgentBench = pledgingReplica()
        try failToStopReceiver(on: bench, code: .invalidConfiguration)
        #expect(bench.evaluate().contains(stop))
        #expect(bench.pledges.isEmpty)
        bench.stopped(at(2, 900), wasStandby: true)
        for _ in 0..<4 { bench.turn() }
        let pledge: Pledge = try #require(bench.pledges.last)
        #expect(pledge.isStopped && pledge.position == at(2, 900))
    }

    @Test(arguments: [ErrorCode.unavailable, ErrorCode.timeout])
    func `other errors stop a replica after 3 s, and timeouts never (SE3)`(code: ErrorCode) throws {
        let bench: AgentBench = pledgingReplica()
        try failToStopReceiver(on: bench, code: code)
        try failToStopReceiver(on: bench, code: code)
        bench.wait(3000)
        try failToStopReceiver(on: bench, code: code)
        #expect(bench.evaluate().contains(stop) == (code != .timeout))
    }

    @Test func `replay that PostgreSQL paused causes a restart, and an operator's pause does not (D58)`() {
        let bench: AgentBench = AgentBench("b")
        bench.context.facts?.server?.isReplayPaused = true
        #expect(!bench.evaluate().contains(stop))
        bench.context.facts?.server?.insufficientSettings = ["max_connections"]
        #expect(bench.evaluate().contains(stop))
    }

    @Test func `a replica with insufficient settings pledges as stopped and starts without a primary (D58)`() {
        let bench: AgentBench = pledgingReplica()
        bench.context.state.primary?.phase = .ended
        bench.context.facts?.server?.isReplayPaused = true
        bench.context.facts?.server?.insufficientSettings = ["max_connections"]
        let steps: [AgentStep] = bench.evaluate()
        #expect(steps.contains(stop) && bench.action(in: steps) == nil)
        bench.stopped(at(2, 900), wasStandby: true)
        for _ in 0..<4 { bench.turn() }
        #expect(bench.pledges.map(\.isReplayPaused) == [false])
        #expect(bench.starts.contains(.startStandby))
    }

    @Test func `the primary repairs changed roles, at intervals (AG23)`() {
        let bench: AgentBench = AgentBench("a")
        func repairs(inTurns count: Int) -> Int {
            let before: Int = bench.jobs.count
            for _ in 0..<count {
                bench.turn()
                switch bench.jobs.last {
                case .applySettings(let settings), .proveSynchronousWait(let settings):
                    bench.context.facts?.server?.synchronousStandbyNames = settings.synchronousStandbyNames
                default: break
                }
            }
            return bench.jobs.dropFirst(before).count { $0 == .ensureRoles }
        }
        #expect(repairs(inTurns: 20) == 1)
        bench.context.facts?.server?.roleProblems = ["role \"replicator\" has a different password"]
        #expect(repairs(inTurns: 6) == 1)
        bench.context.facts?.server?.roleProblems = nil
        #expect(repairs(inTurns: 20) == 0)
    }
}
