import ClusterModel
import FailoverCore
import FoundationEssentials
import Testing

/// State, obstacle and wait all show what the last evaluation decided.
struct SituationTests {
    private func stoppedReplica(paused isPaused: Bool) -> AgentBench {
        let cluster: StateBench = StateBench.serving()
        if isPaused { cluster.must(.pause(pause("p"))) }
        let bench: AgentBench = AgentBench("b")
        bench.context.state = cluster.state
        bench.order(.restartInPlace(FencingToken(9)))
        bench.stopped(at(2, 900), wasStandby: true)
        return bench
    }

    @Test func `D60 foreign data are shown as the cause even in a pause, and only while they are there`() {
        let bench: AgentBench = stoppedReplica(paused: true)
        bench.context.facts?.control?.systemIdentifier = 1
        bench.evaluate()
        bench.wait(60_000)
        bench.evaluate()
        #expect(bench.ownReport.knownState == .failed && bench.ownReport.job.obstacle?.hasPrefix("D60") == true)
        bench.stopped(at(2, 900), wasStandby: true)
        bench.evaluate()
        #expect(bench.situation == .paused && bench.ownReport.knownState == .stopped && bench.ownReport.failure == nil)
        #expect(bench.ownReport.job.obstacle == "it is not started while the cluster is paused")
    }

    @Test func `a node without data waits for a copy, not for a start`() {
        let bench: AgentBench = stoppedReplica(paused: false)
        bench.context.facts = PostgresFacts(dataDirectory: .missing)
        bench.evaluate()
        #expect(bench.situation == .copying(cause: nil) && bench.ownReport.job.waitsFor == "the next attempt to copy its data")
    }

    private static let words: [(String, AgentState?)] = [
        ("starting", .starting), ("running", .running), ("streaming", .streaming), ("catching_up", .catchingUp),
        ("cloning", .cloning), ("rewinding", .rewinding), ("stopped", .stopped), ("suspended", .suspended), ("fenced", .fenced),
        ("failed", .failed), ("of_a_later_release", nil),
    ]

    @Test(arguments: words)
    func `a state is sent as its plain word, and an unknown one is passed on`(word: String, state: AgentState?) throws {
        var sent: NodeReport = report("b", .replica, lsn: 900)
        sent.agentState = word
        let bytes: Data = try JSONEncoder().encode(sent)
        #expect(String(decoding: bytes, as: UTF8.self).contains("\"agentState\":\"\(word)\""))
        let received: NodeReport = try JSONDecoder().decode(NodeReport.self, from: bytes)
        #expect(received.knownState == state && received.agentState == word)
    }
}
