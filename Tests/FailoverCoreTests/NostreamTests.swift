import ClusterModel
import FailoverCore
import Testing

/// AG25: a replica that gets its WAL from the archive alone.
@Suite struct NostreamTests {
    private var nostream: NodeTagValues {
        var values = NodeTagValues()
        values.nostream = true
        return values
    }

    /// The agent of `node`, in a cluster whose node `c` is tagged.
    private func bench(_ node: String, hasArchive: Bool = true) -> AgentBench {
        let bench = AgentBench(node)
        bench.context.state.nodes[name("c")]?.tags = NodeTags(file: nostream, ordered: nil)
        bench.context.facts?.restoresWAL = hasArchive ? true : nil
        bench.context.facts?.server?.slots = ["a", "b", "c"].filter { $0 != node }.map {
            SlotFacts(name: $0, isPhysical: true, isActive: false)
        }
        return bench
    }

    private func settings(_ bench: AgentBench) -> ManagedSettings? {
        bench.turn()
        for case .applySettings(let settings) in bench.jobs.reversed() { return settings }
        return nil
    }

    @Test func `AG25 it has no upstream, no slots, and counts as following`() throws {
        let bench: AgentBench = bench("c")
        let applied: ManagedSettings = try #require(settings(bench))
        #expect(applied.upstream == nil && applied.slot == nil && applied.usesArchive == true)
        bench.context.facts?.server?.receiver = nil
        bench.turn()
        #expect(bench.jobs.last == .ensureSlots(keep: [], drop: ["a", "b"]))
        bench.wait(120_000)
        #expect(!bench.evaluate().contains(.watchClosely))
        let report: NodeReport = bench.ownReport
        #expect(report.isFollowing && !report.isStreaming && report.job.obstacle == nil)
    }

    @Test func `AG20 other nodes drop its slot once it has left it`() {
        let bench: AgentBench = bench("b")
        bench.context.facts?.server?.slots[1].isActive = true
        for _ in 0..<2 { bench.turn() }
        #expect(bench.jobs.last == .ensureSlots(keep: ["a"], drop: []))
        bench.context.facts?.server?.slots[1].isActive = false
        bench.wait(10_000)
        bench.turn()
        #expect(bench.jobs.last == .ensureSlots(keep: ["a"], drop: ["c"]))
    }

    @Test func `SE7 it streams while commits wait for it`() {
        let bench: AgentBench = bench("c")
        bench.context.state.synchronous.rules = [rule(1, "a", ["c"], 1), rule(1, "a", ["b"], 1)]
        #expect(settings(bench)?.upstream?.node == name("a"))
        bench.context.state.synchronous.rules.removeFirst()
        #expect(settings(bench)?.usesArchive == true)
    }

    @Test func `AG25 without a restore_command it streams, and says why`() {
        let bench: AgentBench = bench("c", hasArchive: false)
        #expect(settings(bench)?.upstream?.node == name("a"))
        #expect(bench.ownReport.job.obstacle?.contains("no restore_command") == true)
    }

    @Test func `AG11 a gap in the archive is reported, and replaces no data`() {
        let bench: AgentBench = bench("c")
        let tags: NodeTags? = bench.context.state.nodes[name("c")]?.tags
        bench.bServesTimeline3(fork: 900)
        bench.context.state.nodes[name("c")]?.tags = tags ?? NodeTags()
        bench.bReports(end: 90_000, oldestWAL: 50_000)
        bench.context.facts?.server?.receiver = nil
        for _ in 0..<3 { bench.turn() }
        for _ in 0..<4 {
            bench.wait(30_000)
            #expect(!bench.evaluate().contains { if case .order(.stop) = $0 { true } else { false } })
        }
        #expect(bench.ownReport.job.obstacle?.contains("repair the archive") == true)
    }

    @Test func `SE5 it is neither candidate, synchronous replica nor upstream`() throws {
        let bench = StateBench.serving()
        bench.must(.tagNode(node: name("c"), memberID: member("c"), set: nostream, removed: []))
        let node: NodeRecord = try #require(bench.state.nodes[name("c")])
        #expect(CandidateForecast.objections(to: node, bench.state, report: nil, isFresh: false).first == "SE5: tagged nostream")
        #expect(!bench.state.mayBeSynchronous(node, under: name("a")))
        #expect(bench.state.objection(to: name("c"), asUpstreamOf: name("b")) != nil)
    }

    @Test func `the tag is committed, and custom tags never enter the state`() {
        let bench = PolicyBench()
        bench.reports[name("c")]?.fileTags = nostream
        bench.reports[name("c")]?.fileTags?.custom = ["dc": "east"]
        for _ in 0..<5 { bench.step() }
        #expect(bench.cluster.state.nodes[name("c")]?.fileTags == nostream)
    }
}
