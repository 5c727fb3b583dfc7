import ClusterModel
import NodeCore
import Testing

@testable import FailoverCore

/// RA20: a cluster has one feature level, and never decides below that of 1.2.0.
@Suite struct FeatureFloorTests {
    private func state(_ change: (inout ClusterState) -> Void) throws -> ClusterState {
        var state = try TestNodes("a").state("a")
        state.nodes[name("a")]?.kind = .data
        change(&state)
        return state
    }

    @Test(arguments: [(nil, nil, false), (3, nil, false), (3, 4, true)] as [(UInt32?, UInt32?, Bool)])
    func `RA20 the leader raises a cluster of an earlier release, and locks no client out`(
        programs: UInt32?, createdAt: UInt32?, enforcesRules: Bool
    ) throws {
        let before = try state {
            $0.cluster?.programs = programs
            $0.cluster?.finalizedLevel = createdAt
        }
        #expect(before.featureLevel < FeatureLevel.floor && before.enforcesAccessRules == enforcesRules)
        let bench = try TestNodes(restored: before, on: "a")
        #expect(bench.run(until: { bench.state("a").featureLevel == FeatureLevel.floor }))
        #expect(bench.state("a").enforcesAccessRules == enforcesRules)
        let settings = ["wal_level": "logical", "search_path": "shop"]
        _ = try #require(bench.ask("a", .patchPostgresParameters(expectedVersion: nil, set: settings, unset: []))).get()
        #expect(bench.state("a").postgresParameters?.values == settings)
        #expect(bench.state("a").cluster?.programs == 3, "1.2.0 runs no scheduled operation without it")
        #expect(try #require(bench.ask("a", .finalizeUpgrade)).get().alreadySo)
    }

    @Test func `RA20 a new standby cluster takes tags and scheduled operations`() throws {
        var before = try state { _ in }
        let follow = ClusterEntry(
            actor: "test", proposedTerm: 1, wallTime: 0, command: .followCluster(StandbyUpstream(host: "upstream", port: 5432, slot: nil)))
        #expect(before.apply(follow, term: 1) == .applied && before.isStandby)
        let bench = try TestNodes(restored: before, on: "a")
        var tags = NodeTagValues()
        tags.clonefrom = true
        _ = try #require(bench.ask("a", .tag(node: name("a"), set: tags, removed: []))).get()
        #expect(bench.state("a").nodes[name("a")]?.tags.clonefrom == true)
        _ = try #require(bench.ask("a", .plan(.restartPending(node: nil), at: 7_200_000, zoneMinutes: 0))).get()
        #expect(bench.state("a").plans?.count == 1)
    }
}
