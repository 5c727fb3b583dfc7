import ClusterModel
import Testing

@testable import ConfigFiles

/// `node.tags`: by the names and values that Patroni's users know.
@Suite struct NodeTagKeyTests {
    private func file(_ tags: String) -> String { "node: {name: node1, address: 10.0.1.1, tags: {\(tags)}}" }

    @Test func `every tag is read, and one that is not written says nothing`() throws {
        let all = [
            "nofailover: true", "failover_priority: 0", "nosync: false", "sync_priority: 50", "noloadbalance: true", "clonefrom: true",
            "replicatefrom: node2", "nostream: false",
        ]
        let tags = try loaded(file(all.joined(separator: ", "))).configuration.node.tags
        #expect(tags.text == all.map { $0.replacing(": ", with: "=") }.joined(separator: " "))
        #expect(try loaded(file("")).configuration.node.tags == NodeTagValues())
    }

    @Test func `a value out of range names the range`() {
        #expect(errors(file("failover_priority: 1001")).first?.contains("a whole number from 0 to 1000") == true)
        #expect(errors(file("nofailover: 1")).first?.contains("true or false") == true)
    }

    @Test func `a node that follows itself is refused, a contradiction is pointed out`() throws {
        #expect(errors(file("replicatefrom: node1")).first?.contains("names this node") == true)
        let warnings = try loaded(file("nofailover: false, failover_priority: 0")).warnings.map(\.description)
        #expect(warnings.contains { $0.contains("nofailover takes precedence") })
        #expect(try loaded(file("nofailover: true, failover_priority: 0")).warnings.allSatisfy { !$0.description.contains("contradict") })
    }

    @Test func `custom tags are texts under names of their own`() throws {
        let tags = try loaded(file("custom: {rack: 7, dc: east}")).configuration.node.tags
        #expect(tags.text == "dc=east rack=7")
        #expect(try loaded(file("custom: {}")).configuration.node.tags == NodeTagValues())
        #expect(errors(file("custom: {nosync: true}")).first?.contains("set node.tags.nosync") == true)
        #expect(errors(file("custom: {a b: c}")).first?.contains("not the name of a tag") == true)
        #expect(errors(file("custom: {dc: [a]}")).first?.contains("a single value") == true)
        #expect(errors(file("custom: east")).first?.contains("must be a mapping") == true)
    }

    @Test func `a reload takes them over`() throws {
        let before = try loaded(file("nosync: true")).configuration
        let after = try loaded(file("clonefrom: true")).configuration
        #expect(before.reloaded(from: after).node.tags == after.node.tags)
    }
}
