import ClusterModel
import Testing

@testable import FailoverCore

@Suite struct RecordedCauseTests {
    /// A cluster in which a node was removed to rejoin, and a failover replaces a primary whose disk fails.
    private func state(level: UInt32) -> ClusterState {
        let bench = StateBench.serving()
        bench.must(.finalizeUpgrade(level: level))
        let commands: [(ClusterCommand, String)] = [
            (.removeNode(name: name("c"), memberID: member("c")), "RA10"),
            (.startOperation(operation("op", .failover, from: "a", fromToken: 1, ballot: 2)), "DE4"),
        ]
        for (command, rule) in commands {
            var entry = ClusterEntry(requestID: nil, actor: "test", proposedTerm: 1, wallTime: 1, command: command)
            entry.rules = [rule]
            #expect(bench.state.apply(entry, term: 1) == .applied)
        }
        return bench.state
    }

    @Test func `RA10 and DE4 still decide after their decision records were dropped`() throws {
        var state = state(level: FeatureLevel.recordedCauses)
        state.decisions = []
        let operation = try #require(state.operation)
        #expect(state.isReplacingNode && state.wasStartedForFault(operation))
    }

    @Test func `RA20 a lower feature level stores no new field, and decides alike`() throws {
        let state = state(level: FeatureLevel.floor - 1)
        let operation = try #require(state.operation)
        #expect(state.lastRemovalWasRejoin == nil && operation.replacesFaultyPrimary == nil)
        #expect(state.isReplacingNode && state.wasStartedForFault(operation))
    }
}
