import ClusterModel
import FailoverCore
import Testing

/// A replica whose recovery target is the timeline of an abandoned promotion.
@Suite struct BlockedTimelineTests {
    private let restart = AgentStep.stopForTimeline(TimelineID(3))

    /// `c` is at the fork of the serving timeline, with the right settings, and does not stream.
    private func blockedReplica() -> AgentBench {
        let bench = AgentBench("c")
        bench.bServesTimeline3(fork: 900)
        var blocked = server(inRecovery: true, timeline: 2, lsn: 900)
        blocked.primaryConninfoHost = bench.context.state.nodes[name("b")]?.endpoint.host
        blocked.primaryConninfoPort = bench.context.state.nodes[name("b")]?.endpoint.port
        blocked.blockedTimeline = TimelineID(3)
        bench.context.facts = facts("c", blocked)
        bench.turn()
        return bench
    }

    /// Evaluations are 250 ms apart.
    private func firstRestart(bench: AgentBench, before: (Int) -> Void = { _ in }) -> Int? {
        (1...100).first { evaluation in
            before(evaluation)
            return bench.evaluate().contains(restart)
        }
    }

    @Test func `AG18 it is restarted after 3 s, and only once for a timeline`() {
        let bench = blockedReplica()
        #expect(firstRestart(bench: bench) == 12)
        #expect(firstRestart(bench: bench) == 1, "the order is repeated until the server has stopped")
        let running = bench.context
        bench.stopped(at(2, 900), wasStandby: true)
        bench.evaluate()
        bench.context.guardStatus = running.guardStatus
        bench.context.facts = running.facts
        bench.turn()
        #expect(firstRestart(bench: bench) == nil)
        bench.context.facts?.server?.blockedTimeline = TimelineID(5)
        #expect((1...100).contains { _ in bench.evaluate().contains(.stopForTimeline(TimelineID(5))) })
    }

    @Test func `AG18 a replica that only reads the archive is restarted too`() {
        let bench = blockedReplica()
        var tags = NodeTagValues()
        tags.nostream = true
        bench.context.state.nodes[name("c")]?.tags = NodeTags(file: tags, ordered: nil)
        bench.context.facts?.restoresWAL = true
        bench.context.facts?.server?.primaryConninfoHost = nil
        bench.context.facts?.server?.primaryConninfoPort = nil
        bench.turn()
        #expect(firstRestart(bench: bench) != nil)
    }

    @Test func `AG18 it keeps running while replay advances`() {
        let bench = blockedReplica()
        #expect(firstRestart(bench: bench) { bench.context.facts?.server?.replayedLSN = LSN(UInt64($0)) } == nil)
    }

    @Test(arguments: ["streams", "replay is held", "replay is paused", "cluster is paused", "has switched"])
    func `AG18 it keeps running if something else explains the wait`(reason: String) {
        let bench = blockedReplica()
        switch reason {
        case "streams": bench.context.facts?.server?.receiver = ReceiverFacts(status: "streaming")
        case "replay is held": bench.context.facts?.server?.isReplayHeld = true
        case "replay is paused": bench.context.facts?.server?.isReplayPaused = true
        case "cluster is paused": bench.context.state.paused = pause("p")
        default: bench.context.facts?.server?.blockedTimeline = nil
        }
        #expect(firstRestart(bench: bench) == nil)
    }
}
