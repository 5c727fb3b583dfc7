import ClusterModel
import FailoverCore
import NodeCore
import RaftCore
import Testing

/// `node tag`, as the leader answers it.
@Suite struct NodeTagRequestTests {
    private func set(_ tag: NodeTag, _ text: String) -> NodeTagValues {
        var values = NodeTagValues()
        let isValue = values.set(tag, to: text)
        #expect(isValue)
        return values
    }
    private func tag(_ node: String, _ tag: NodeTag, _ text: String) -> ClusterRequest {
        .tag(node: name(node), set: set(tag, text), removed: [])
    }
    private func failure(_ result: Result<ClusterReply, BastionError>?) -> BastionError? {
        if case .failure(let error) = result { error } else { nil }
    }

    /// Data nodes `a`, which leads, `b` and `c`, and witness `w`; only `a` runs.
    private func bench() throws -> TestNodes {
        var state = try TestNodes("a").state("a")
        for node in ["a", "b", "c", "w"] {
            state.nodes[name(node)] = NodeRecord(
                name: name(node), memberID: member(node), host: "host-\(node)", raftPort: 7000, postgresPort: 5432,
                kind: node == "w" ? .witness : .data)
        }
        return try TestNodes(restored: state, on: "a")
    }

    @Test func `a tag is replicated, shown with who said it, and taken back`() throws {
        let bench = try bench()
        #expect(!(try #require(bench.ask("a", tag("b", .nosync, "true"))).get().alreadySo))
        #expect(try #require(bench.ask("a", tag("b", .nosync, "true"))).get().alreadySo)
        #expect(bench.state("a").nodes[name("b")]?.tags.nosync == true)
        let shown = bench.view("a")?.nodes.first { $0.name == name("b") }?.tags
        #expect(shown?.ordered?.nosync == true && shown?.file == nil)
        let plan = try #require(bench.ask("a", .tag(node: name("b"), set: .init(), removed: [.nosync]), rehearses: true)).get().plan
        #expect(plan?.steps == ["nosync: true -> false (default)"])
        _ = bench.ask("a", .tag(node: name("b"), set: .init(), removed: [.nosync]))
        #expect(bench.state("a").nodes[name("b")]?.tags == NodeTags())
    }

    @Test func `what cannot be is refused with its reason`() throws {
        let bench = try bench()
        #expect(failure(bench.ask("a", tag("x", .nosync, "true")))?.code == .notFound)
        #expect(failure(bench.ask("a", tag("w", .nosync, "true")))?.checks.first?.id == "node.has_data")
        for source in ["b", "w", "x"] {
            #expect(failure(bench.ask("a", tag("b", .replicatefrom, source)))?.checks.first?.id == "replicatefrom.possible", "\(source)")
        }
        _ = try #require(bench.ask("a", tag("b", .replicatefrom, "c"))).get()
        #expect(failure(bench.ask("a", tag("c", .replicatefrom, "b")))?.message.contains("circle: c from b from c") == true)
    }

    @Test func `the last node that may take over stays one, unless somebody insists`() throws {
        let bench = try bench()
        for node in ["a", "b"] { _ = try #require(bench.ask("a", tag(node, .nofailover, "true"))).get() }
        let refused = failure(bench.ask("a", tag("c", .failoverPriority, "0")))
        #expect(refused?.checks.first?.id == "successor.left" && refused?.checks.first?.overridable == true)
        #expect(refused?.hint?.contains("--override successor.left") == true)
        _ = try #require(bench.ask("a", tag("c", .failoverPriority, "0"), overrides: ["successor.left"])).get()
        #expect(bench.state("a").nodes[name("c")]?.tags.nofailover == true)
    }

    @Test func `a reload of a node's file is taken over while it runs`() throws {
        let bench = try bench()
        var settings = PolicySettings()
        settings.tags = set(.failoverPriority, "3")
        bench.feed("a", .settingsChanged(settings))
        #expect(bench.run(until: { bench.state("a").nodes[name("a")]?.tags.priority == 300 }))
        bench.feed("a", .settingsChanged(PolicySettings()))
        #expect(bench.run(until: { bench.state("a").nodes[name("a")]?.tags == NodeTags() }))
    }
}
