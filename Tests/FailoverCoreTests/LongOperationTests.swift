import ClusterModel
import FailoverCore
import Testing

/// Recovery that takes long, commands that cannot succeed, and delayed replicas.
@Suite struct LongOperationTests {
    private let recovery: ServerProgress = ServerProgress(isRecovery: true, bytes: 3 << 20)

    /// The first second in which the policy decides what `matches` looks for.
    private func firstSecond(bench: PolicyBench, within seconds: Int, matches: (PolicyDecision) -> Bool) -> Int? {
        (1...seconds).first { (_: Int) -> Bool in
            bench.wait(1000)
            bench.renew()
            return matches(bench.decide())
        }
    }

    private func ordered(type: DirectiveRecord.Kind) -> AgentBench {
        let bench: AgentBench = AgentBench("b")
        bench.context.state.directives = [
            DirectiveRecord(
                id: "d", type: type, targetNode: name("b"), params: ["pid": "100"], token: FencingToken(1), createdAt: 0,
                ttlMilliseconds: 120_000, term: 1)
        ]
        bench.order(.lower(FencingToken(9), .endHold(id: 1)))
        return bench
    }

    @Test func `the crash recovery of an appointed node is abandoned only 30 s after its last progress (SE10)`() {
        let cluster: StateBench = StateBench.serving()
        cluster.failover(released: true)
        cluster.must(.assignPrimary(assignment(2, "b", timeline: 3, parent: 2, .released, operation: "op")))
        let bench: PolicyBench = PolicyBench(cluster)
        bench.set("a", .stopped)
        bench.set("b", .silentServer, token: 2)
        bench.reports[name("b")]?.facts?.progress = recovery
        #expect(firstSecond(bench: bench, within: 300, matches: { $0.abandoned != nil }) == nil)
        bench.reports[name("b")]?.facts?.progress = nil
        #expect(firstSecond(bench: bench, within: 60, matches: { $0.abandoned != nil }) == 30)
    }

    @Test(arguments: [true, false])
    func `a primary that recovers in place is replaced only if that loses nothing (DE3)`(isSynchronous: Bool) {
        let bench: PolicyBench = PolicyBench()
        if !isSynchronous { bench.cluster.state.synchronous.mode = .off }
        bench.set("a", .silentServer)
        bench.reports[name("a")]?.facts?.progress = recovery
        let expected: Int? = isSynchronous ? 31 : nil
        #expect(firstSecond(bench: bench, within: 100, matches: { $0.started != nil }) == expected)
    }

    @Test func `status shows how far recovery is`() {
        let bench: AgentBench = AgentBench("b")
        bench.context.facts?.server = nil
        bench.context.facts?.progress = recovery
        #expect(bench.ownReport.job.obstacle == "recovery in progress, 3 MiB read and written")
    }

    @Test func `a restart whose stop was forced says so`() {
        let bench: AgentBench = ordered(type: .restart)
        let running: AgentContext = bench.context
        bench.evaluate()
        bench.stopped(at(2, 900), wasStandby: true)
        bench.context.guardStatus?.lastExit = PostmasterExit(cause: .fenced, waitStatus: 512)
        bench.evaluate()
        bench.context.guardStatus = status("b", .standby, pid: 101)
        bench.context.facts = running.facts
        bench.evaluate()
        #expect(bench.ownReport.directiveResults["d"]??.contains("the stop was forced") == true)
    }

    @Test func `a reinit ends with the error that its clone keeps meeting`() {
        let bench: AgentBench = ordered(type: .basebackup)
        bench.stopped(at(2, 900), wasStandby: true)
        bench.context.facts?.unfinishedJob = .clone
        bench.turn(failing: true)
        #expect(bench.agent.cloneReason == "requested by `pgbastion node reinit`")
        for _ in 0..<30 { bench.turn(failing: true) }
        #expect(bench.ownReport.directiveResults.isEmpty)
        for _ in 0..<60 { bench.turn(failing: true) }
        #expect(bench.ownReport.directiveResults["d"]??.hasPrefix("test; the node keeps trying") == true)
    }

    @Test func `a reinit ends when the new data do not start, whatever the old data did`() {
        let bench: AgentBench = ordered(type: .basebackup)
        bench.stopped(at(2, 900), wasStandby: true)
        bench.turn()
        #expect(bench.jobs == [.inspectStopped])
        for count in 5...7 {
            bench.context.facts?.refusal = StartRefusal(count: count, reason: "no key")
            bench.turn()
            let result: String? = bench.ownReport.directiveResults["d"] ?? nil
            #expect((result?.hasPrefix("PostgreSQL does not start: no key") == true) == (count == 7))
        }
    }

    @Test func `a delayed replica is cloned only after its own WAL is replayed, and is not promoted`() {
        let bench: AgentBench = AgentBench("c")
        bench.bServesTimeline3(fork: 8000)
        bench.bReports(end: 9000, oldestWAL: 4000)
        var delayed: ServerFacts = server(inRecovery: true, timeline: 2, lsn: 900)
        delayed.primaryConninfoHost = bench.context.state.nodes[name("b")]?.endpoint.host
        delayed.primaryConninfoPort = bench.context.state.nodes[name("b")]?.endpoint.port
        delayed.applyDelay = "8h"
        delayed.isReplayHeld = true
        bench.context.facts = facts("c", delayed)
        bench.turn()
        let stop: AgentStep = .order(.stop(budgetMilliseconds: 3000))
        for _ in 0..<400 { #expect(!bench.evaluate().contains(stop)) }
        #expect(bench.ownReport.job.obstacle?.hasSuffix("waits for recovery_min_apply_delay = 8h") == true)
        #expect(bench.ownReport.unfitToLead?.hasPrefix("SE5: it is a delayed replica") == true)
        bench.context.facts?.server?.isReplayHeld = nil
        let stoppedAt: Int? = (1...100).first { (_: Int) -> Bool in bench.evaluate().contains(stop) }
        #expect(stoppedAt == 80)
    }

    @Test func `a delayed replica that was appointed while stopped refuses its promotion`() {
        let bench: AgentBench = AgentBench("b")
        bench.assignedToB()
        bench.context.guardStatus = status("b", .armed, token: 2)
        bench.context.facts?.server?.applyDelay = "8h"
        bench.evaluate()
        #expect(bench.ownReport.failedToken == FencingToken(2))
    }
}
