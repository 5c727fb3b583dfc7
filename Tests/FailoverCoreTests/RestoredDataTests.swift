import ClusterModel
import Testing

@testable import FailoverCore

/// A data directory that came from a backup finishes archive recovery before the agent does anything else with it.
@Suite struct RestoredDataTests {
    private func restored(_ node: String, _ pending: PendingRecovery) -> AgentBench {
        let bench = AgentBench(node)
        bench.stopped(at(2, 900), wasStandby: true)
        bench.context.facts?.pendingRecovery = pending
        return bench
    }

    private func request(_ bench: AgentBench) -> RecoveryRequest? {
        if case .recover(let request) = bench.action(in: bench.evaluate()) { request } else { nil }
    }

    @Test(arguments: [PendingRecovery.signalFile, .backupLabel, .running])
    func `the first node of a new cluster recovers to the operator's target`(pending: PendingRecovery) {
        let bench = restored("a", pending)
        bench.context.state.lastToken = .never
        bench.context.state.primary = nil
        bench.context.mayInitialise = true
        #expect(request(bench)?.allowsTarget == true)
    }

    @Test func `a member whose recovery fails neither starts nor pledges, says why, and retries`() throws {
        let bench = restored("b", .signalFile)
        bench.agent.received(pledgeRequest: FencingToken(2))
        let first = try #require(request(bench))
        #expect(!first.allowsTarget)
        var progress = JobProgress()
        progress.kind = "restore"
        bench.begin(.recover(first))
        _ = bench.agent.progressed(progress)
        bench.finish(.recover(first), .failed(BastionError(.io, "archive error")))
        #expect((0..<20).flatMap { _ in bench.evaluate() }.isEmpty)
        #expect(bench.ownReport.job.obstacle == "archive error")
        bench.wait(10_000)
        #expect(request(bench) == first)
    }

    @Test func `a primary whose data were restored gives up its lease instead of restarting`() {
        let bench = restored("a", .backupLabel)
        bench.context.guardStatus = status("a", .armed, token: 1, pid: nil)
        bench.order(.restartInPlace(FencingToken(1)))
        #expect(bench.evaluate() == [.order(.fence(token: FencingToken(1), reason: "SE1: its data directory was restored from a backup"))])
    }

    @Test func `a plain base backup streams from the serving primary`() {
        let bench = restored("b", .backupLabel)
        #expect(bench.action(in: bench.evaluate()) == .inspectStopped)
    }
}
