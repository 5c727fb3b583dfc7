import ClusterModel
import Operations
import OperationsKit
import Testing

/// `node tag`, and where tags are shown.
@Suite struct NodeTagTests {
    private func values(_ change: (inout NodeTagValues) -> Void) -> NodeTagValues {
        var values = NodeTagValues()
        change(&values)
        return values
    }

    /// node3 follows node2 and may not take over.
    private var tagged: RecordedGateway {
        example { view in
            view.nodes[2].upstream = ExampleCluster.name("node2")
            view.nodes[2].tags = NodeTagsView(
                file: values { $0.replicatefrom = "node2" },
                ordered: values {
                    $0.nofailover = true
                    $0.syncPriority = 1
                })
        }
    }

    @Test func `words become one request, and the answer says who said what`() async throws {
        let gateway = RecordedGateway(ExampleCluster.healthy) { request, view throws(BastionError) in
            guard case .tag(_, let set, let removed) = request else { throw BastionError(.internal, "\(request)") }
            #expect(removed == [.nosync])
            view.nodes[2].tags = NodeTagsView(file: nil, ordered: set)
            return ClusterReply(summary: "the tags of node3 are changed")
        }
        let input = #"{"node":"node3","tags":["nofailover=true","sync_priority=50","nosync-"]}"#
        let answer = try await run("node.tag", input, on: gateway, wait: .seconds(5))
        #expect(answer.error == nil)
        let shown = try await text("node.tag", #"{"node":"node3","list":true}"#, on: gateway)
        #expect(shown.split(separator: "\n").contains { $0.split(separator: " ") == ["sync_priority", "50", "command"] }, "\(shown)")
        #expect(shown.split(separator: "\n").count == 1 + NodeTag.allCases.count)
    }

    @Test(arguments: [
        ("sync_priority=5000", "0 to 1000"), ("nofailover=maybe", "true or false"), ("nofailver=true", "there is no tag"),
        ("nofailover", "neither TAG=VALUE nor TAG-"),
    ]) func `a wrong word is refused before anything is asked`(word: String, message: String) async throws {
        let gateway = example()
        let answer = try await run("node.tag", #"{"node":"node3","tags":["\#(word)"]}"#, on: gateway)
        #expect(answer.error?.message.contains(message) == true, "\(answer.error?.message ?? "")")
        #expect(await gateway.submissions.isEmpty)
    }

    @Test func `status, topology, node show and explain show tags, and only those that are not as usual`() async throws {
        let plain = try await text("status", on: example())
        #expect(!plain.contains("TAGS"))
        let status = try await text("status", on: tagged)
        #expect(status.contains("TAGS") && status.contains("nofailover=true replicatefrom=node2"), "\(status)")
        #expect(!status.contains("sync_priority"))
        let topology = try await text("topology", on: tagged)
        #expect(topology.contains("└─ node3") && topology.contains("replicatefrom=node2"), "\(topology)")
        for name in ["node.show", "explain"] {
            let shown = try await text(name, #"{"node":"node3"}"#, on: tagged)
            #expect(shown.contains("nofailover=true (command)") && shown.contains("replicatefrom=node2 (file)"), "\(shown)")
        }
    }

    @Test func `an upgrade begins with nodes that nobody needs`() async throws {
        let gateway = example { view in
            view.raft.leader = ExampleCluster.name("node1")
            view.nodes[1].upstream = ExampleCluster.name("node1")
            view.nodes[2].upstream = ExampleCluster.name("node1")
        }
        func order() async throws -> [String]? {
            let envelope = try OperationEnvelope(parsing: try await run("upgrade-check", on: gateway).envelope)
            return envelope.data?["order"]?.elements?.compactMap(\.string)
        }
        #expect(try await order() == ["node2", "node3", "node1"])
        await gateway.update { $0.nodes[2].tags = NodeTagsView(file: values { $0.nofailover = true }, ordered: nil) }
        #expect(try await order() == ["node3", "node2", "node1"])
        await gateway.update {
            $0.nodes[2].tags = nil
            $0.nodes[2].upstream = ExampleCluster.name("node2")
        }
        #expect(try await order() == ["node3", "node2", "node1"], "node3 follows node2")
    }

    @Test func `doctor says who streams from somewhere else`() async throws {
        let gateway = tagged
        await gateway.update { $0.nodes[2].upstream = $0.primary?.name }
        let answer = try await run("doctor", #"{"categories":["replication"]}"#, on: gateway)
        #expect(String(decoding: answer.envelope, as: UTF8.self).contains("node3 should follow node2 but follows node1"))
    }
}
