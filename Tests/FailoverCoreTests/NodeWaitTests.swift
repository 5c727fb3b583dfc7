import ClusterModel
import FailoverCore
import Testing

/// A node that neither serves nor follows says what it waits for.
struct NodeWaitTests {
    private func wait(of bench: AgentBench) -> String? { bench.ownReport.job.waitsFor }

    private func evaluatedWait(of bench: AgentBench) -> String? {
        bench.evaluate()
        return wait(of: bench)
    }

    /// With a Raft leader that orders nothing.
    private func led(_ node: String) -> AgentBench {
        let bench = AgentBench(node)
        bench.context.leaderReport = ClusterReport(
            term: 1, sequence: 1, items: [], orders: [:], peers: [], votersReachable: 3, splitBrain: false)
        return bench
    }

    private func clusterStates() -> [ClusterState] {
        let failover = StateBench.serving()
        failover.failover()
        let paused = StateBench.serving()
        paused.must(.pause(pause("p")))
        let (assigned, replaced) = (AgentBench("a"), AgentBench("a"))
        assigned.assignedToB()
        replaced.bServesTimeline3(fork: 800)
        var restored = StateBench.serving().state
        restored.primary = nil
        let withoutPrimary = restored
        restored.barrier = BarrierRecord(nodes: [name("a"): .attested], waitMilliseconds: 0, claimed: nil)
        return [
            ClusterState(), StateBench.serving().state, failover.state, paused.state, assigned.context.state, replaced.context.state,
            withoutPrimary, restored,
        ]
    }

    @Test(arguments: ["a", "b"], GuardState.allCases)
    func `every node that neither serves nor streams names a wait at once, and no other does`(node: String, guardState: GuardState) {
        var streaming = server(inRecovery: true, timeline: 2, lsn: 900)
        streaming.receiver = ReceiverFacts(status: "streaming")
        let servers = [nil, streaming, server(inRecovery: true, timeline: 2, lsn: 900), server(inRecovery: false, timeline: 2, lsn: 900)]
        let processes: [(pid: Int32?, server: ServerFacts?)] = [(nil, nil)] + servers.map { (100, $0) }
        for state in clusterStates() {
            for process in processes {
                for bench in [AgentBench(node), led(node)] {
                    bench.context.state = state
                    bench.context.guardStatus = status(node, guardState, token: state.primary?.token.rawValue, pid: process.pid)
                    bench.context.facts = facts(node, process.server)
                    let isPrimary = state.primary?.node == name(node) && state.primary?.phase == .serving && guardState == .primary
                    let isInService = process.server == streaming || (isPrimary && process.server?.isInRecovery == false)
                    for isFailing in [false, true, false] {
                        let text = wait(of: bench)
                        #expect((text == nil) == isInService && text != "", "\(bench.ownReport.agentState): \(text ?? "nothing")")
                        bench.turn(failing: isFailing)
                    }
                }
            }
        }
    }

    @Test func `a node without its guard or without facts says so`() {
        let bench = led("b")
        bench.context.facts = nil
        #expect(wait(of: bench) == "the first check of its data directory")
        bench.context.guardStatus = nil
        #expect(wait(of: bench) == "a connection to its guard")
    }

    @Test func `AG19 a former primary names each step of its return, and none is an obstacle`() {
        let bench = led("a")
        bench.bServesTimeline3(fork: 800)
        bench.bReports(end: 1800, checkpointOn: 2)
        bench.stopped(at(2, 900), wasStandby: false)
        #expect(bench.action(in: bench.evaluate()) == .inspectStopped)
        bench.begin(.inspectStopped)
        #expect(wait(of: bench) == "pg_waldump to find the end of its WAL" && bench.ownReport.job.obstacle == nil)
        bench.finish(.inspectStopped, .failed(BastionError(.failed, "no room")))
        #expect(wait(of: bench) == "the next attempt after an error: no room")
        bench.wait(500)
        bench.turn()
        bench.evaluate()
        #expect(wait(of: bench) == "the first checkpoint of b after its promotion, which pg_rewind needs")
        bench.bReports(end: 1800)
        if let rewind = bench.action(in: bench.evaluate()) { bench.begin(rewind) }
        #expect(wait(of: bench) == "pg_rewind from b to end" && bench.ownReport.job.obstacle == nil)
    }

    @Test func `a replica that does not stream names the leader, the failover, the promotion or its source`() {
        let bench = led("c")
        bench.context.facts?.server?.receiver = nil
        #expect(evaluatedWait(of: bench) == "WAL from a")
        bench.context.pledgedBallot = FencingToken(2)
        #expect(evaluatedWait(of: bench) == "the failover to which it has pledged")
        bench.assignedToB()
        #expect(evaluatedWait(of: bench) == "the promotion of b")
        bench.context.leaderReport = nil
        #expect(evaluatedWait(of: bench) == "contact with a Raft leader")
    }

    @Test func `an appointed node names its lease, the hook and the replay`() {
        let bench = led("b")
        bench.assignedToB()
        bench.context.facts?.server?.receiver = nil
        #expect(evaluatedWait(of: bench) == "its lease")
        bench.context.guardStatus = status("b", .armed, token: 2)
        bench.context.promotion = .awaited
        #expect(evaluatedWait(of: bench) == "hooks.before_promotion to end")
        bench.context.promotion = .granted
        #expect(evaluatedWait(of: bench) == "its promotion, which first replays all WAL")
    }

    @Test func `AG12 a stopped replica of a paused cluster names the pause`() {
        let cluster = StateBench.serving()
        cluster.must(.pause(pause("p")))
        let bench = led("b")
        bench.context.state = cluster.state
        bench.stopped(at(2, 900), wasStandby: true)
        bench.evaluate()
        #expect(wait(of: bench) == "the end of the pause (`pgbastion resume`)")
    }

    @Test func `a server that starts quotes PostgreSQL, and foreign data wait for an operator`() {
        let bench = led("b")
        bench.context.facts?.server = nil
        bench.context.facts?.startup = StartupFacts(activity: "recovering 0001", bytesRead: 0, isStreaming: false, isBusy: true)
        #expect(wait(of: bench) == "PostgreSQL's recovery: recovering 0001")
        bench.stopped(at(2, 900), wasStandby: true)
        bench.context.facts?.control?.systemIdentifier = 1
        bench.evaluate()
        #expect(wait(of: bench)?.hasPrefix("an operator: D60") == true)
    }
}
