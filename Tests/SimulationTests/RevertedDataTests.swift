import ClusterModel
import FailoverCore
import NodeCore
import Testing

@testable import SimulationKit

/// SE12: the primary's data volume comes back as an older snapshot after a power cut.
@Suite struct RevertedDataTests {
    /// `stale` was down before the snapshot; `complete` acknowledged the later commits and is still down.
    private struct Outage {
        let sim: Simulation
        let primary: SimMachine
        let stale: SimMachine
        let complete: SimMachine

        init(seed: Int, forgetsProgress: Bool = false) throws {
            sim = Simulation(SimPlan(seed: UInt64(seed), nodes: 3), isTold: true)
            try #require(sim.bringUp())
            primary = try #require(sim.primary)
            (stale, complete) = (sim.machines[(primary.index + 1) % 3], sim.machines[(primary.index + 2) % 3])
            sim.run(for: seconds(5))
            stale.crash()
            sim.run(for: seconds(10))
            let revert = primary.snapshotData(withProgress: forgetsProgress)
            let before = sim.checks.commits.protectedCount
            sim.run(for: seconds(5))
            try #require(sim.checks.commits.protectedCount > before)
            primary.crash()
            complete.crash()
            revert()
            primary.boot()
            stale.boot()
        }

        var hints: [RecoveryHint] {
            guard let leader = sim.leader else { return [] }
            return leader.daemon.look { $0.view(now: leader.stamp, wallTime: ($0.state.operation?.startedAt ?? 0) + 60_000).hints ?? [] }
                ?? []
        }

        func expectHealthy() {
            let isHealthy = sim.run(atMost: seconds(90)) { sim.complaint == nil }
            #expect(isHealthy, "\(sim.complaint ?? "")\n\(sim.story.last(30).joined(separator: "\n"))")
            #expect(sim.checks.violation == nil)
        }
    }

    @Test(arguments: Seeds.upTo(3)) func `the cluster waits for the replica that has every commit`(seed: Int) throws {
        let outage = try Outage(seed: seed)
        outage.sim.run(for: seconds(20))
        #expect(!outage.sim.machines.contains { $0.postgres.isWritable })
        outage.complete.boot()
        outage.expectHealthy()
        #expect(outage.sim.primary?.name == outage.complete.name)
    }

    @Test(arguments: Seeds.upTo(3)) func `commits stay synchronous while a node without Raft state rejoins`(seed: Int) throws {
        let sim = Simulation(SimPlan(seed: UInt64(seed), nodes: 3))
        try #require(sim.bringUp())
        sim.run(for: seconds(15))
        let wiped = sim.machines[(try #require(sim.primary).index + 1) % 3]
        wiped.crash()
        wiped.resetMember()
        wiped.boot()
        #expect(!sim.run(atMost: seconds(20)) { sim.checks.newestState.synchronous.mode == .off })
        #expect(sim.checks.newestState.nodes[wiped.name]?.memberID == wiped.memberID)
    }

    @Test func `the hinted failover promotes the reverted data and records an unknown loss`() throws {
        let outage = try Outage(seed: 1)
        outage.sim.run(for: seconds(20))
        let hint = try #require(outage.hints.first)
        #expect(hint.steps.map(\.command) == ["pgbastion failover \(outage.primary.name) --allow-unknown-loss"])
        #expect(hint.mayLoseData && hint.condition?.contains(outage.complete.name.rawValue) == true)
        outage.primary.giveUpMissingCommits()
        outage.sim.operators?.ask(.failover(to: outage.primary.name, allowDataLossBytes: .max))
        #expect(outage.sim.run(atMost: seconds(30)) { outage.primary.postgres.isWritable })
        let certificate = try #require(outage.sim.checks.newestState.certificates.last)
        #expect(!certificate.provenZero && certificate.bytesMax == nil)
        outage.complete.boot()
        outage.expectHealthy()
    }

    @Test func `a replica that disproves a lossless failover keeps its data until it is reinitialized`() throws {
        let outage = try Outage(seed: 1, forgetsProgress: true)
        outage.primary.giveUpMissingCommits()
        #expect(outage.sim.run(atMost: seconds(30)) { outage.primary.postgres.isWritable })
        outage.complete.boot()
        outage.sim.run(for: seconds(30))
        #expect(outage.hints.flatMap(\.steps).map(\.command) == ["pgbastion node reinit \(outage.complete.name)"])
    }
}
