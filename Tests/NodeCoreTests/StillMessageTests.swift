import ClusterModel
import FailoverCore
import NodeCore
import Testing

/// Reports are said once, and then that they still hold.
@Suite struct StillMessageTests {
    @Test func `what nobody changes is not told again, and stays fresh everywhere`() throws {
        let nodes = try TestNodes("a")
        try nodes.add("b")
        try nodes.add("c")
        nodes.run(seconds: 3)
        let before = nodes.stillSaid
        nodes.run(seconds: 10)
        for node in ["a", "b", "c"] {
            // Twice a second, the leader to two others.
            #expect((nodes.stillSaid[node] ?? 0) - (before[node] ?? 0) >= 15, "\(node)")
            for seen in nodes.view(node)?.nodes ?? [] { #expect((seen.lastSeenSeconds ?? .infinity) < 1.2, "\(seen.name) on \(node)") }
        }
        #expect(nodes.halts.isEmpty)
    }

    @Test func `a node that missed a report gets it again`() throws {
        let nodes = try TestNodes("a")
        try nodes.add("b")
        try nodes.add("c")
        nodes.run(seconds: 3)
        nodes.cut = ["b"]
        var settings = try #require(nodes.nodes["c"]).policy.settings
        settings.site = "east"
        nodes.feed("c", .settingsChanged(settings))
        nodes.run(seconds: 1)
        nodes.cut = []
        nodes.run(seconds: 3)
        #expect(nodes.view("b")?.nodes.allSatisfy { ($0.lastSeenSeconds ?? .infinity) < 1.2 } == true)
        #expect(nodes.halts.isEmpty)
    }
}
