import ClusterModel
import FailoverCore
import Testing

/// AG28: a primary with unlogged data stops and starts under one fencing token.
@Suite struct UnloggedDataTests {
    private func benchWithRows() -> PolicyBench {
        let bench: PolicyBench = PolicyBench()
        bench.reports[name("a")]?.facts?.readiness = Readiness()
        bench.reports[name("a")]?.facts?.readiness?.unloggedRelations = ["shop.public.carts"]
        return bench
    }

    private func benchWithRecordedStop() -> PolicyBench {
        let bench: PolicyBench = benchWithRows()
        bench.reports[name("a")]?.isStopping = true
        bench.step()
        #expect(UnloggedStop.record(in: bench.cluster.state) != nil)
        return bench
    }

    private func startsFailover(_ bench: PolicyBench) -> Bool {
        for _ in 0..<10 {
            bench.wait(10_000)
            if bench.step().started?.kind == .failover { return true }
        }
        return false
    }

    /// The node of a recorded stop, after a reboot.
    private func rebootedAgent() -> AgentBench {
        let bench: AgentBench = AgentBench("a")
        bench.context.state = benchWithRecordedStop().cluster.state
        bench.stopped(at(2, 900), wasStandby: false)
        bench.files.unloggedFiles = ["base/5/16384"]
        bench.context.guardStatus = status("a", .empty, pid: nil, life: 2)
        bench.order(.restartInPlace(FencingToken(1)))
        return bench
    }

    private let resume: AgentStep = .order(.resume(token: FencingToken(1), incarnation: guardOf("a", life: 1)))

    @Test func `AG28 a primary that was shut down is waited for, and started in place`() {
        let bench: PolicyBench = benchWithRecordedStop()
        bench.silent = [name("a")]
        #expect(!startsFailover(bench))
        #expect(bench.policy.explanation.contains("shop.public.carts"))

        bench.silent = []
        bench.set("a", .stopped)
        bench.reports[name("a")]?.stopped?.unloggedFiles = ["base/5/16384"]
        bench.renew()
        #expect(bench.step().orders[name("a")] == .restartInPlace(FencingToken(1)))
        bench.set("a", .primary)
        bench.step()
        #expect(UnloggedStop.record(in: bench.cluster.state) == nil)
    }

    @Test func `AG28 a primary that vanishes, or whose stop was not clean, is replaced`() {
        let vanished: PolicyBench = benchWithRows()
        vanished.silent = [name("a")]
        #expect(startsFailover(vanished))

        let unclean: PolicyBench = benchWithRecordedStop()
        unclean.set("a", .crashed)
        #expect(startsFailover(unclean))
    }

    @Test func `AG28 the declaration ends the wait`() {
        let bench: PolicyBench = benchWithRecordedStop()
        bench.silent = [name("a")]
        bench.cluster.must(.patchPostgresParameters(expectedVersion: nil, set: [UnloggedData.setting: "disposable"], unset: []))
        #expect(startsFailover(bench))
    }

    @Test func `AG28 the primary is shut down before the quorum leaves`() {
        let bench: PolicyBench = benchWithRows()
        bench.reports[name("w")] = NodeReport(node: name("w"), memberID: member("w"), version: "1.0")
        bench.reports[name("b")]?.isStopping = true
        bench.step()
        #expect(UnloggedStop.record(in: bench.cluster.state) == nil)
        bench.reports[name("c")]?.isStopping = true
        bench.step()
        #expect(UnloggedStop.record(in: bench.cluster.state)?.params["pid"] == "100")
    }

    @Test func `AG28 a switchover ends when rows appear before the stop`() {
        let bench: PolicyBench = benchWithRows()
        var record: OperationRecord = operation("sw", .switchover, to: "b", fromToken: 1, ballot: 2)
        (record.phase, record.from) = (.checkpoint, name("a"))
        bench.cluster.must(.startOperation(record))
        #expect(bench.step().finished == .failed)
    }

    @Test func `AG28 a new guard takes the token up again`() {
        let bench: AgentBench = rebootedAgent()
        bench.turn()
        #expect(bench.evaluate().contains(resume))
        #expect(bench.starts.isEmpty, "nothing starts without the lease")
    }

    @Test func `AG28 reverted or replaced data does not continue the timeline`() {
        let reverted: AgentBench = rebootedAgent()
        reverted.context.knownPositions[name("b")] = KnownPosition(dataID: dataOf("b"), position: at(2, 901))
        let replaced: AgentBench = rebootedAgent()
        replaced.context.facts?.dataID = dataOf("c")
        for bench in [reverted, replaced] {
            bench.turn()
            #expect(!bench.evaluate().contains(resume))
            #expect(bench.ownReport.failedToken == FencingToken(1))
        }
    }

    @Test func `AG28 a stopped server whose files cannot be read is given up`() {
        let bench: AgentBench = rebootedAgent()
        for _ in 0..<12 where bench.ownReport.failedToken == nil {
            bench.wait(500)
            guard let action = bench.action(in: bench.evaluate()) else { continue }
            bench.begin(action)
            bench.finish(action, .failed(BastionError(.io, "could not read pg_control")))
        }
        #expect(bench.ownReport.failedToken == FencingToken(1))
    }

    @Test func `LE10 a token whose release was sent is not taken up again`() {
        let bench: AgentBench = rebootedAgent()
        let recorded: ClusterState = bench.context.state
        bench.context.state = StateBench.synchronous().state
        bench.context.guardStatus = status("a", .fenced, token: 1, pid: nil)
        #expect(bench.release(in: bench.evaluate()) != nil)
        bench.context.state = recorded
        bench.turn()
        #expect(!bench.evaluate().contains(resume))
    }
}
