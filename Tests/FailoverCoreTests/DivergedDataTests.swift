import ClusterModel
import FailoverCore
import Testing

/// AG29: diverged data is not destroyed while it may be the only copy of something.
@Suite struct DivergedDataTests {
    private func divergedBench(node: String = "a") -> AgentBench {
        let bench: AgentBench = AgentBench(node)
        bench.bServesTimeline3(fork: 800)
        bench.stopped(at(2, 900), wasStandby: node != "a")
        return bench
    }

    private func replacement(_ bench: AgentBench) -> PostgresAction? {
        for _ in 0..<60 where bench.jobs.count < 2 { bench.turn() }
        return bench.jobs.dropFirst().first
    }

    @Test(arguments: ["bootstrap", "standby_promote"])
    func `AG29 a survivor that was not compared with the new primary is left untouched`(reason: String) {
        let bench: AgentBench = divergedBench()
        bench.context.state.timelines[1].reason = reason
        #expect(replacement(bench) == nil)
        #expect(bench.ownReport.failure?.contains("pgbastion node reinit a") == true)
    }

    @Test func `AG29 a stopped delayed replica is left untouched`() {
        let bench: AgentBench = divergedBench(node: "c")
        bench.files.applyDelay = "8h"
        #expect(replacement(bench) == nil)
        #expect(bench.ownReport.failure?.contains("recovery_min_apply_delay = 8h") == true)
    }

    @Test(arguments: [true, false])
    func `AG29 the only other copy is not overwritten, and is kept for good after an unproven failover`(isProven: Bool) {
        let bench: AgentBench = divergedBench()
        bench.context.leaderReport?.items.removeAll { $0.report.node == name("c") }
        bench.certify(provenZero: isProven)
        guard case .clone(_, _, let keepOldSeconds) = replacement(bench) else {
            Issue.record("no clone: \(bench.jobs)")
            return
        }
        #expect((keepOldSeconds == nil) == isProven)
    }

    @Test(arguments: [nil, 60] as [UInt64?])
    func `AG29 node reinit keeps data that was not compared for good, unless it names a time`(asked: UInt64?) {
        let bench: AgentBench = divergedBench()
        bench.context.state.timelines[1].reason = "bootstrap"
        bench.turn()
        bench.context.state.directives = [
            DirectiveRecord(
                id: "d", type: .basebackup, targetNode: name("a"), params: asked.map { ["keep_old_seconds": "\($0)"] } ?? [:],
                token: FencingToken(2), createdAt: 0, ttlMilliseconds: 120_000, term: 1)
        ]
        guard case .clone(_, _, let keepOldSeconds) = replacement(bench) else {
            Issue.record("no clone: \(bench.jobs)")
            return
        }
        let century: UInt64 = 100 * 365 * 86_400
        #expect(keepOldSeconds == asked ?? century)
    }

    @Test(arguments: [true, false])
    func `AG29 a reinit by clone keeps readable data for good after an unproven failover, and replaces other data too`(isReadable: Bool) {
        let bench: AgentBench = divergedBench(node: "c")
        bench.certify(provenZero: false)
        bench.context.state.directives = [directive("d", "c", token: 2)]
        #expect(bench.action(in: bench.evaluate()) == .inspectStopped)
        bench.begin(.inspectStopped)
        bench.finish(.inspectStopped, isReadable ? .inspected(bench.files) : .failed(BastionError(.failed, "test")))
        guard case .clone(_, _, let keepOldSeconds) = replacement(bench) else {
            Issue.record("no clone: \(bench.jobs)")
            return
        }
        #expect((keepOldSeconds != nil) == isReadable)
    }

    @Test(arguments: [true, false])
    func `AG29 a rewind keeps all diverged WAL after an unproven failover`(isProven: Bool) {
        let bench: AgentBench = divergedBench()
        bench.certify(provenZero: isProven)
        guard case .rewind(_, let keepsWAL) = replacement(bench) else {
            Issue.record("no rewind: \(bench.jobs)")
            return
        }
        #expect(keepsWAL != isProven)
    }
}
