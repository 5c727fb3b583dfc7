import ClusterModel
import FailoverCore
import Testing

/// The replicated journals of runs, and the feature level that they need.
@Suite struct RunJournalTests {
    private let bench = StateBench.serving()

    @discardableResult
    private func apply(_ command: ClusterCommand, index: UInt64 = 0) -> String? {
        let result = bench.state.apply(ClusterEntry(actor: "test", proposedTerm: 1, wallTime: 50, command: command), term: 1, index: index)
        return if case .rejected(let rule, _) = result { rule } else { nil }
    }

    private func lock(_ run: String, fencing: UInt64) {
        #expect(apply(.acquireLock(RunLock(runID: run, runbook: "r", node: nil, holder: "ann@host", at: 5)), index: fencing) == nil)
    }

    private func append(_ lines: [String], at offset: Int, run: String = "r1", fencing: UInt64 = 10) -> String? {
        apply(.appendJournal(JournalChunk(runID: run, fencing: fencing, offset: offset, lines: lines)))
    }

    private func record(_ status: String) {
        apply(.recordRun(RunSummary(id: "r1", runbook: "r", sha256: "", status: status, user: "ann@host", startedAt: 0)))
    }

    @Test func `lines are appended without gaps, and a late repetition removes nothing`() {
        #expect(append(["a"], at: 0) == "lock.held")
        lock("r1", fencing: 10)
        #expect(append(["a", "b"], at: 0) == nil)
        #expect(append(["d"], at: 3) == "journal.contiguous")
        #expect(append(["d"], at: -1) == "journal.contiguous")
        #expect(append(["c"], at: 2) == nil)
        #expect(append(["b"], at: 1) == nil)
        #expect(bench.state.journal(ofRun: "r1") == ["a", "b", "c"])
    }

    @Test func `after a takeover the earlier process writes nothing, even when the run has ended`() {
        lock("r1", fencing: 10)
        #expect(append(["a", "b"], at: 0) == nil)
        lock("r1", fencing: 20)
        #expect(append(["c"], at: 2) == "locked")
        #expect(append(["a", "x"], at: 0, fencing: 20) == nil)
        #expect(bench.state.journal(ofRun: "r1") == ["a", "x"])
        apply(.releaseLock(runID: "r1"))
        record("succeeded")
        #expect(append(["c"], at: 2) == "locked")
    }

    @Test func `a journal is kept while its run can be retried, and never reaches a backup`() throws {
        lock("r1", fencing: 10)
        #expect(append(["a"], at: 0) == nil)
        record("failed")
        #expect(bench.state.journal(ofRun: "r1") == ["a"])
        #expect(try ArchivedState(bench.state).clusterState().journals == nil)
        record("aborted")
        #expect(bench.state.journals == nil)
    }

    @Test func `the size and the number of journals are limited`() {
        for number in 0...ClusterState.Caps.journals {
            lock("r\(number)", fencing: 10)
            #expect(append(["a"], at: 0, run: "r\(number)") == nil)
            #expect(append([String(repeating: "x", count: ClusterState.Caps.journalBytes)], at: 1, run: "r\(number)") == "journal.size")
            apply(.releaseLock(runID: "r\(number)"))
        }
        #expect(bench.state.journals?.map(\.runID) == (1...ClusterState.Caps.journals).map { "r\($0)" })
    }
}
