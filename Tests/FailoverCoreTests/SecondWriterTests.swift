import ClusterModel
import FailoverCore
import Testing

/// DE8: a report that is out of date is no split brain, and a second writer is one.
@Suite struct SecondWriterTests {
    /// `b` serves token 2, and `a` still reports that it is writable under token 1.
    private func afterFailover() -> PolicyBench {
        let cluster: StateBench = StateBench()
        let agent: AgentBench = AgentBench("a")
        agent.bServesTimeline3(fork: 900)
        cluster.state = agent.context.state
        let bench: PolicyBench = PolicyBench(cluster)
        bench.set("b", .primary, timeline: 3, token: 2)
        return bench
    }

    @Test func `DE8 a delayed report has its token fenced, and raises no alarm`() {
        let bench: PolicyBench = afterFailover()
        bench.silent = [name("a")]
        #expect(bench.decide().orders[name("a")] != nil)
        for _ in 0..<8 {
            #expect(!bench.decide().splitBrain)
            bench.wait(250)
        }
    }

    @Test func `DE8 a node that keeps reporting it for a second raises the alarm`() {
        let bench: PolicyBench = afterFailover()
        #expect(!bench.decide().splitBrain)
        bench.wait(1000)
        #expect(bench.decide().splitBrain)
    }

    @Test func `DE8 current evidence raises the alarm at once, and it lasts until the server is gone`() {
        let bench: PolicyBench = afterFailover()
        bench.reports[name("a")]?.isSecondWriter = true
        #expect(bench.decide().splitBrain)
        bench.reports[name("a")]?.isSecondWriter = nil
        bench.reports[name("a")]?.guardStatus?.state = .fencing
        #expect(bench.decide().splitBrain)
        bench.set("a", .stopped)
        #expect(!bench.decide().splitBrain)
    }

    @Test func `DE8 what a daemon saw before its stall is no evidence`() {
        let bench: AgentBench = AgentBench("a")
        bench.context.guardStatus?.deadline = stamp(3000)
        bench.context.facts?.begunAt = stamp(0)
        #expect(bench.ownReport.isSecondWriter == nil, "its token is current")
        bench.bServesTimeline3(fork: 900)
        #expect(bench.ownReport.isSecondWriter == true, "its clock is slow")
        bench.context.now = ClockStamp(raw: 0, suspended: 10_000_000_000)
        #expect(bench.ownReport.isSecondWriter == nil, "the machine was suspended")
        bench.context.now = stamp(10_000)
        #expect(bench.ownReport.isSecondWriter == nil, "the daemon was stalled")
        bench.context.facts?.begunAt = stamp(9990)
        #expect(bench.ownReport.isSecondWriter == true, "the guard has not suspended the server")
        bench.context.guardStatus?.suspension = GuardSuspension(since: stamp(9995), isConfirmed: true)
        #expect(bench.ownReport.isSecondWriter == nil)
    }
}
