import ClusterModel
import FailoverCore
import Testing

/// What is said of a node's part, by whom, and what the state makes of it.
@Suite struct NodeTagTests {
    private func values(_ texts: [NodeTag: String]) -> NodeTagValues {
        var values = NodeTagValues()
        for (tag, text) in texts {
            let isValue = values.set(tag, to: text)
            #expect(isValue, "\(tag) \(text)")
        }
        return values
    }
    private func file(_ node: String, _ texts: [NodeTag: String]) -> ClusterCommand {
        .setFileTags(node: name(node), memberID: member(node), values(texts))
    }
    private func order(_ node: String, _ texts: [NodeTag: String] = [:], removed: [NodeTag] = []) -> ClusterCommand {
        .tagNode(node: name(node), memberID: member(node), set: values(texts), removed: removed)
    }

    @Test func `a command wins over the file until it is taken back`() {
        let bench = StateBench.serving()
        let tags = { bench.state.nodes[name("c")]?.tags }
        bench.must(file("c", [.nofailover: "true", .clonefrom: "true"]))
        #expect(tags()?.nofailover == true && tags()?.clonefrom == true)
        bench.must(order("c", [.nofailover: "false"]))
        #expect(tags()?.nofailover == false && tags()?.clonefrom == true)
        bench.must(file("c", [.nofailover: "true", .nosync: "true"]))
        #expect(tags()?.nofailover == false && tags()?.nosync == true && tags()?.clonefrom == false)
        bench.must(order("c", removed: [.nofailover]))
        #expect(tags()?.nofailover == true)
        #expect(bench.state.nodes[name("c")]?.orderedTags == nil)
        bench.must(file("c", [:]))
        #expect(tags() == NodeTags())
        #expect(bench.state.nodes[name("c")]?.fileTags == nil)
    }

    @Test func `a new address of the same member changes no tag`() {
        let bench = StateBench.serving()
        bench.must(order("c", [.nofailover: "true"]))
        var moved = record("c")
        moved.host = "127.0.0.2"
        bench.must(.registerNode(moved))
        #expect(bench.state.nodes[name("c")]?.tags.nofailover == true)
        #expect(bench.state.nodes[name("c")]?.host == "127.0.0.2")
    }

    @Test func `priorities are Patroni's: 1 is usual, 0 is never, and a flag wins over them`() {
        let tags = { (texts: [NodeTag: String]) in NodeTags(file: values(texts), ordered: nil) }
        #expect(tags([.failoverPriority: "1", .syncPriority: "1"]) == NodeTags())
        #expect(tags([.failoverPriority: "2"]).priority > NodeTags().priority)
        #expect(tags([.failoverPriority: "0"]).nofailover && tags([.syncPriority: "0"]).nosync)
        #expect(!tags([.failoverPriority: "0", .nofailover: "false"]).nofailover)
        #expect(!tags([.syncPriority: "0", .nosync: "false"]).nosync)
        #expect(tags([.failoverPriority: "5", .nofailover: "true"]).nofailover)
    }

    @Test(arguments: [
        (NodeTag.nofailover, "yes"), (.failoverPriority, "1001"), (.failoverPriority, "-1"), (.syncPriority, "high"), (.syncPriority, ""),
        (.replicatefrom, "Node 2"),
    ]) func `what is no value is refused`(tag: NodeTag, text: String) {
        var values = NodeTagValues()
        let isValue = values.set(tag, to: text)
        #expect(!isValue && values == NodeTagValues())
    }

    @Test func `nobody follows himself, a stranger, a witness or in a circle (AG25)`() {
        let bench = StateBench.serving()
        for source in ["c", "x", "w"] { bench.refuses(order("c", [.replicatefrom: source]), "replicatefrom.possible") }
        bench.must(order("c", [.replicatefrom: "b"]))
        bench.must(order("b", [.replicatefrom: "a"]))
        bench.refuses(order("a", [.replicatefrom: "c"]), "replicatefrom.possible")
        #expect(bench.state.objection(to: name("c"), asUpstreamOf: name("a")) == "that is a circle: a from c from b from a")
        bench.must(order("c", [.replicatefrom: ""]))
        bench.must(order("a", [.replicatefrom: "c"]))
    }

    @Test func `what files say in a circle is not followed (AG25)`() {
        let bench = StateBench.serving()
        bench.must(file("b", [.replicatefrom: "c"]))
        #expect(bench.state.wantedUpstream(of: name("b"), under: name("a")) == name("c"))
        bench.must(file("c", [.replicatefrom: "b"]))
        for node in ["b", "c"] { #expect(bench.state.wantedUpstream(of: name(node), under: name("a")) == nil) }
        #expect(bench.state.wantedUpstream(of: name("b"), under: name("c")) == nil, "c is the primary")
        bench.must(file("c", [.replicatefrom: "x"]))
        #expect(bench.state.wantedUpstream(of: name("c"), under: name("a")) == nil)
    }

    @Test func `the leader commits what files say`() {
        let bench = PolicyBench()
        bench.reports[name("c")]?.fileTags = values([.nosync: "true"])
        bench.reports[name("b")]?.fileTags = NodeTagValues()
        let commands = (0..<5).compactMap { _ in bench.step().command }
        #expect(commands.filter { if case .setFileTags = $0 { true } else { false } }.count == 1)
        #expect(bench.cluster.state.nodes[name("c")]?.tags.nosync == true)
    }

    @Test func `others are copied from a replica tagged clonefrom that keeps up (AG16)`() {
        let bench = StateBench.serving()
        bench.must(order("b", [.clonefrom: "true"]))
        var reports = ["a": report("a", .primary, lsn: 900), "b": report("b", .replica, lsn: 900)]
        reports["b"]?.facts?.server?.slots = [SlotFacts(name: "c", isPhysical: true, isActive: false)]
        func source(besides failed: Set<NodeName> = []) -> NodeName {
            CloneSources(for: name("c"), site: nil, under: name("a"), besides: failed, state: bench.state) { reports[$0.rawValue] }.best
        }
        #expect(source() == name("b"))
        #expect(source(besides: [name("b")]) == name("a"), "it failed")
        reports["a"]?.facts?.server?.flushLSN = LSN(65 << 20)
        #expect(source() == name("a"), "it is far behind")
        reports["a"]?.facts?.server?.flushLSN = LSN(900)
        reports["b"]?.facts?.server?.slots = []
        #expect(source() == name("a"), "it has no slot for c yet")
    }
}
