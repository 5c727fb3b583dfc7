import ClusterModel
import FailoverCore
import RaftCore
import Testing

@testable import NodeCore

/// A node that contradicts itself stops, and says why.
@Suite struct NodeInvariantTests {
    @Test func `a node that counts a membership too early halts with the sentence that is broken`() throws {
        let bench = try TestNodes("a")
        var node = try #require(bench.nodes["a"])
        #expect(halts(node.step(.tick, now: bench.now, wallTime: 0)).isEmpty)
        node.appliedMembership = AppliedMembership(index: LogIndex(1000), membership: node.appliedMembership.membership)
        let told = halts(node.step(.tick, now: bench.now, wallTime: 0))
        #expect(told == ["broken invariant: a membership counts before its entry is applied"])
    }

    private func halts(_ effects: [NodeEffect]) -> [String] {
        effects.compactMap { if case .halt(.internal, let why) = $0 { why } else { nil } }
    }
}
