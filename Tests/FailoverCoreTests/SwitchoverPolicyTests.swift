import ClusterModel
import FailoverCore
import Testing

/// The phases of a switchover, its undo and its end (D37 to D40).
@Suite struct SwitchoverPolicyTests {
    @Test func `a switchover checkpoints, holds, stops, waits for the receipt, assigns (D37, SW5)`() throws {
        let bench = switching()
        #expect(bench.decide().command == nil, "the checkpoint is under way")
        bench.reports[name("a")]?.directiveResults = ["sw-checkpoint-1": nil]
        #expect(bench.step().advancedTo == .hold)
        #expect(bench.decide().command == nil, "the proxies get a moment")
        bench.wait(30)
        #expect(bench.step().advancedTo == .stop)
        stop(bench, lsn: 1000)
        #expect(bench.decide().command == nil, "the target has not received the shutdown checkpoint")
        bench.set("b", .replica, lsn: 1000)
        guard case .fence(FencingToken(1), _) = bench.decide().orders[name("a")] else {
            Issue.record("the lease is to be released")
            return
        }
        bench.cluster.release(.cleanStop)
        let assigned = try #require(bench.step().assigned)
        #expect(assigned.node == name("b") && assigned.basis == .released)
        #expect(assigned.certificate?.provenZero == true)
        #expect(assigned.certificate?.lastKnownPrimaryLSN == LSN(1000))
        #expect(bench.operation?.phase == .promote)
    }

    @Test(arguments: [true, false])
    func `PX14 the primary stops when every proxy is drained, or when the time is over`(drains: Bool) {
        let bench = switching()
        bench.policy.settings.switchoverDrainTimeout = .milliseconds(500)
        let report: (SwitchoverStage?) -> Void = { stage in
            for node in Array(bench.reports.keys) { bench.reports[node]?.proxy = ProxyReport(stage: stage, movesSessions: true) }
        }
        report(SwitchoverStage(id: "earlier", isDrained: true))
        bench.reports[name("a")]?.directiveResults = ["sw-checkpoint-1": nil]
        #expect(bench.decide().command == nil, "the sessions are not prepared")
        report(SwitchoverStage(id: "sw", isDrained: false))
        #expect(bench.step().advancedTo == .hold)
        #expect(bench.decide().command == nil)
        bench.wait(400)
        #expect(bench.decide().command == nil, "transactions are open")
        if drains { report(SwitchoverStage(id: "sw", isDrained: true)) } else { bench.wait(100) }
        #expect(bench.step().advancedTo == .stop)
        #expect(bench.operation?.detail.contains("transactions are still open") == !drains)
    }

    @Test func `a failed or endless checkpoint ends it, and nothing was changed (D40)`() {
        let failed = switching()
        failed.reports[name("a")]?.directiveResults = ["sw-checkpoint-1": "no space"]
        #expect(failed.step().finished == .failed)
        let slow = switching()
        _ = slow.decide()
        for _ in 0..<60 {
            slow.wait(1000)
            slow.renew()
        }
        #expect(slow.step().finished == .failed)
        #expect(slow.primary?.phase == .serving)
    }

    @Test(arguments: ["slow", "unclean", "not received"])
    func `a stop that fails is undone, the old primary goes on under its lease (SW2, D39, D40)`(_ failure: String) {
        let bench = stopping()
        _ = bench.decide()
        switch failure {
        case "slow": pass(bench, 5)
        case "unclean": bench.set("a", .crashed, lsn: 1000)
        default:
            stop(bench, lsn: 1000)
            pass(bench, 7)
        }
        #expect(bench.step().advancedTo == .undo)
        bench.set("a", .stopped, lsn: 1000)
        #expect(bench.decide().orders[name("a")] == .restartInPlace(FencingToken(1)))
        bench.set("a", .primary, lsn: 1000)
        #expect(bench.step().finished == (failure == "unclean" ? .failed : .undone))
        #expect(bench.cluster.state.finished.last?.message.contains("empties unlogged tables") == (failure == "unclean"))
        #expect(bench.primary?.phase == .serving)
        #expect(bench.primary?.token == FencingToken(1))
    }

    @Test func `an undo that does not succeed becomes a failover (SW2)`() {
        let bench = stopping()
        bench.set("a", .crashed, lsn: 1000)
        #expect(bench.step().advancedTo == .undo)
        _ = bench.decide()
        pass(bench, 30)
        #expect(bench.step().advancedTo == .pledge)
        #expect(bench.primary?.phase == .ended)
        #expect(bench.operation?.kind == .failover)
    }

    @Test(arguments: ["checkpoint", "stop"])
    func `a primary lost during a switchover is failed over (DE2)`(_ phase: String) {
        let bench = phase == "stop" ? stopping() : switching()
        bench.silent = [name("a")]
        _ = bench.decide()
        bench.wait(3100)
        let decision = bench.step()
        #expect(decision.started?.kind == .failover)
        #expect(bench.cluster.state.finished.last?.id == "sw")
    }

    @Test func `a new leader goes on from the committed phase (SW3)`() {
        let bench = stopping()
        bench.policy = FailoverPolicy(settings: PolicySettings())
        stop(bench, lsn: 1000)
        bench.set("b", .replica, lsn: 1000)
        bench.cluster.release(.cleanStop)
        #expect(bench.step().assigned?.node == name("b"))
    }

    @Test func `a checkpoint is waited for while it advances, and for 60 s after that (D40)`() {
        let bench: PolicyBench = switching()
        bench.reports[name("a")]?.facts?.progress = ServerProgress(isRecovery: false, bytes: 1 << 30)
        expectWaiting(bench: bench, phase: .checkpoint, seconds: 200)
        #expect(bench.policy.explanation == "waiting for the primary's checkpoint, which is making progress")
        #expect(bench.cluster.state.directives.last?.status == .running)
        bench.reports[name("a")]?.facts?.progress = nil
        expectWaiting(bench: bench, phase: .checkpoint, seconds: 59)
        pass(bench, 1)
        #expect(bench.step().finished == .failed)
    }

    @Test func `a shutdown checkpoint is waited for, and a stop that is forced after it is not reported as undone (SW1)`() {
        let bench: PolicyBench = stopping()
        bench.reports[name("a")]?.guardStatus?.checkpointBytes = 1 << 30
        expectWaiting(bench: bench, phase: .stop, seconds: 100)
        bench.set("a", .silentServer)
        expectWaiting(bench: bench, phase: .stop, seconds: 4)
        pass(bench, 1)
        #expect(bench.step().advancedTo == .undo)
        bench.set("a", .crashed)
        #expect(bench.decide().orders[name("a")] == .restartInPlace(FencingToken(1)))
        bench.set("a", .silentServer)
        bench.reports[name("a")]?.facts?.progress = ServerProgress(isRecovery: true, bytes: 1 << 30)
        expectWaiting(bench: bench, phase: .undo, seconds: 100)
        bench.set("a", .primary)
        #expect(bench.step().finished == .failed)
    }

    private func expectWaiting(bench: PolicyBench, phase: OperationRecord.Phase, seconds: Int) {
        for _ in 0..<seconds {
            pass(bench, 1)
            bench.step()
        }
        #expect(bench.operation?.phase == phase)
    }

    private func switching() -> PolicyBench {
        let bench = PolicyBench()
        bench.cluster.must(
            .startOperation(operation("sw", .switchover, from: "a", to: "b", fromToken: 1, ballot: 2, automatic: false))
        )
        return bench
    }

    private func stopping() -> PolicyBench {
        let bench = switching()
        bench.cluster.must(.advanceOperation(id: "sw", from: .checkpoint, to: .hold, detail: ""))
        bench.cluster.must(.advanceOperation(id: "sw", from: .hold, to: .stop, detail: ""))
        return bench
    }

    /// `a` shut down cleanly under its lease.
    private func stop(_ bench: PolicyBench, lsn: UInt64) { bench.set("a", .stopped, lsn: lsn) }

    private func pass(_ bench: PolicyBench, _ seconds: Int) {
        for _ in 0..<seconds {
            bench.wait(1000)
            bench.renew()
        }
    }

    private func prepare(_ bench: PolicyBench, movesSessions: Bool = true, _ change: (inout SwitchoverStage.Preparation) -> Void) {
        var preparation = SwitchoverStage.Preparation()
        change(&preparation)
        var report = ProxyReport(stage: nil, movesSessions: movesSessions)
        report.note(SwitchoverStage(id: "sw", isDrained: false, preparation: preparation))
        #expect((report.stage != nil) == preparation.isPrepared, "a leader of 1.2.0 looks only at this")
        bench.reports[name("b")]?.proxy = report
        bench.reports[name("a")]?.directiveResults = ["sw-checkpoint-1": nil]
    }

    @Test func `PX14 the preparation goes on while it makes progress`() {
        let bench = switching()
        for second in 0..<30 {
            prepare(bench) { ($0.progressSeconds, $0.isReleased) = (min(second, 20), true) }
            #expect(bench.decide().command == nil)
            pass(bench, 1)
        }
        #expect(bench.step().advancedTo == .hold)
    }

    @Test(arguments: [true, false])
    func `PX14 many idle sessions leave the primary before the hold`(finishes: Bool) {
        let bench = switching()
        prepare(bench) { $0.sessions = 500 }
        #expect(bench.decide().command == nil, "they are not prepared")
        pass(bench, 5)
        prepare(bench) { ($0.sessions, $0.isPrepared) = (1_000, true) }
        #expect(bench.step().command != nil && bench.operation?.phase == .checkpoint)
        pass(bench, 12)
        #expect(bench.decide().command == nil, "they are leaving")
        if finishes { prepare(bench) { ($0.sessions, $0.isPrepared, $0.isReleased) = (1_000, true, true) } } else { pass(bench, 1) }
        #expect(bench.step().advancedTo == .hold)
    }

    @Test(arguments: [true, false])
    func `PX14 long transactions get the whole drain timeout before the hold`(movesSessions: Bool) {
        let bench = switching()
        bench.policy.settings.switchoverDrainTimeout = .seconds(30)
        prepare(bench, movesSessions: movesSessions) { $0.isPrepared = true }
        #expect(bench.step().command != nil)
        expectWaiting(bench: bench, phase: .checkpoint, seconds: 30)
        prepare(bench, movesSessions: movesSessions) { ($0.isPrepared, $0.isReleased) = (true, true) }
        #expect(bench.step().advancedTo == .hold)
    }

    @Test func `PX14 the last step is left out if no proxy needs it`() {
        let bench = switching()
        prepare(bench) { ($0.isPrepared, $0.isReleased) = (true, true) }
        #expect(bench.step().advancedTo == .hold)
    }

    @Test func `PX14 a silent proxy that moves no sessions delays the hold only briefly`() {
        let bench = switching()
        bench.reports[name("b")]?.proxy = ProxyReport(stage: nil, movesSessions: false)
        bench.reports[name("a")]?.directiveResults = ["sw-checkpoint-1": nil]
        #expect(bench.decide().command == nil)
        bench.wait(500)
        #expect(bench.step().advancedTo == .hold)
    }

    @Test func `PX14 preparing sessions may take longer than the drain, but not forever`() {
        let bench = switching()
        for node in Array(bench.reports.keys) { bench.reports[node]?.proxy = ProxyReport(stage: nil, movesSessions: true) }
        bench.reports[name("a")]?.directiveResults = ["sw-checkpoint-1": nil]
        for _ in 0..<10 {
            #expect(bench.decide().command == nil)
            bench.wait(1_000)
            bench.renew()
        }
        #expect(bench.step().advancedTo == .hold)
    }
}
