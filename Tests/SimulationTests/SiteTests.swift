import ClusterModel
import FailoverCore
import NodeCore
import SimulationKit
import Testing

/// Two data sites with two nodes each, and a witness in a third one.
@Suite struct SiteTests {
    private func cluster(seed: UInt64, _ change: (inout SimPlan) -> Void = { _ in }) throws -> Simulation {
        var plan = SimPlan(seed: seed, nodes: 5)
        plan.witnesses = 1
        plan.sites = SimSites(names: ["east", "east", "west", "west", "north"])
        plan.sites?.settings.synchronous = .remote
        change(&plan)
        let sim = Simulation(plan)
        try #require(sim.bringUp(), "\(sim.complaint ?? "")")
        sim.run(for: seconds(15))
        return sim
    }

    private func view(_ sim: Simulation) throws -> ClusterView {
        let leader = try #require(sim.leader)
        return try #require(leader.daemon.look { $0.view(now: leader.stamp, wallTime: 0) })
    }

    private func loss(of site: String, _ sim: Simulation) throws -> SiteLoss {
        try #require(try view(sim).siteLosses?.first { $0.name == site })
    }

    private func listed(_ sim: Simulation) -> [String] { sim.leaderState?.synchronous.current?.members.map(\.node.rawValue) ?? [] }

    @Test(arguments: Seeds.upTo(3))
    func `SE14 the other site takes over within 5 s, and shows that commits stay there`(seed: UInt64) throws {
        let sim = try cluster(seed: seed)
        #expect(listed(sim) == ["node3", "node4"] && sim.leader?.name.rawValue == "node5")
        #expect(try view(sim).siteLosses?.allSatisfy { $0.keepsWrites && !$0.commitsAtRisk && $0.advice.isEmpty } == true)
        let survivor = sim.machines[2].client
        survivor.watchPauses()
        for machine in sim.machines.prefix(2) { machine.crash() }
        sim.run(for: seconds(10))
        #expect(sim.site(of: sim.primary) == "west" && survivor.longestPause < seconds(5))
        #expect(try view(sim).synchronous.degraded && listed(sim).count == 1)
        for machine in sim.machines.prefix(2) { machine.boot() }
        #expect(sim.run(atMost: seconds(60)) { sim.complaint == nil && listed(sim) == ["node1", "node2"] }, "\(sim.complaint ?? "")")
        #expect(try !view(sim).synchronous.degraded && sim.checks.violation == nil)
    }

    @Test(arguments: [
        (["east", "east", "west", "west", "north"], [], "node2"),
        (["east", "west", "west", "west", "north"], ["west"], "node1"),
    ])
    func `SE15 a rolling restart keeps the primary in its site`(sites: [String], manual: [String], primary: String) throws {
        let sim = try cluster(seed: 1) {
            $0.sites = SimSites(names: sites)
            $0.sites?.settings.manual = manual
        }
        let servers = sim.machines.prefix(4).map(\.postgres)
        for server in servers { server.awaitsRestart = true }
        sim.run(for: seconds(2))
        sim.operators?.ask(.plan(.restartPending(node: nil), at: nil, zoneMinutes: 0)) { _ in }
        #expect(sim.run(atMost: seconds(120)) { sim.leaderState?.plans?.last?.status == .done && sim.complaint == nil })
        #expect(sim.primary?.name.rawValue == primary)
        #expect(servers.allSatisfy { !$0.awaitsRestart } && sim.checks.violation == nil)
    }

    /// A simulated replica never notices a cut link, so only the lab covers a site that still reaches the witness.
    @Test func `SE14 commits wait only briefly for a site that has fallen silent`() throws {
        let sim = try cluster(seed: 1)
        #expect(try view(sim).nodes.map(\.state).last == "running", "the witness leads")
        sim.machines[0].client.watchPauses()
        for (far, near) in [2, 3].flatMap({ far in [0, 1, 4].map { (far, $0) } }) {
            sim.network.set(far, near, isCut: true)
            sim.network.set(near, far, isCut: true)
        }
        sim.run(for: seconds(15))
        #expect(listed(sim) == ["node2"] && sim.machines[0].client.lastAcknowledgedAt > sim.now - seconds(1))
        #expect(sim.machines[0].client.longestPause < seconds(7) && sim.checks.violation == nil)
    }

    @Test(arguments: Seeds.upTo(3))
    func `RA17 leadership stays while a site that receives nothing is replaced`(seed: UInt64) throws {
        let sim = try cluster(seed: seed)
        let leader = try #require(sim.leader)
        for far in 2...4 { for near in 0...1 { sim.network.set(far, near, isCut: true) } }
        #expect(sim.run(atMost: seconds(8)) { sim.leader !== leader || sim.site(of: sim.primary) == "west" })
        #expect(sim.leader === leader && sim.checks.violation == nil)
    }

    @Test(arguments: [[(0, 4)], [(4, 0)], [(0, 4), (4, 0)]])
    func `RA17 leadership moves when only other members reach the primary`(links: [(Int, Int)]) throws {
        let sim = try cluster(seed: 1)
        try #require(sim.leader === sim.machines[4])
        for (source, target) in links { sim.network.set(source, target, isCut: true) }
        #expect(sim.run(atMost: seconds(5)) { sim.leader != nil && sim.leader !== sim.machines[4] })
        sim.run(for: seconds(10))
        #expect(sim.checks.newestState.lastToken == FencingToken(1) && sim.checks.violation == nil)
    }

    @Test func `RA17 a leader beside a failed primary replaces it before it leaves the site`() throws {
        let sim = try cluster(seed: 1)
        let neighbor = sim.machines[1]
        sim.operators?.ask(.transferLeadership(to: neighbor.name))
        try #require(sim.run(atMost: seconds(5)) { sim.leader === neighbor })
        // It would transfer after 10 s, while it waits for the lease.
        sim.run(for: seconds(8))
        sim.machines[0].crash()
        #expect(sim.run(atMost: seconds(5)) { sim.leader !== neighbor || sim.checks.newestState.lastToken > FencingToken(1) })
        #expect(sim.leader === neighbor && sim.checks.violation == nil)
    }

    @Test func `SE14 strict blocks without the other site, as it was foretold`() throws {
        let sim = try cluster(seed: 1) { $0.settings.policy.synchronousMode = .strict }
        #expect(try loss(of: "west", sim).blocksCommits && !loss(of: "north", sim).blocksCommits)
        for machine in sim.machines[2...3] { machine.crash() }
        sim.run(for: seconds(1))
        let last = sim.machines[0].client.lastAcknowledgedAt
        sim.run(for: seconds(20))
        #expect(sim.machines[0].client.lastAcknowledgedAt == last && sim.checks.violation == nil)
    }

    @Test func `SE14 in strict mode a new primary acknowledges nothing until another site returns`() throws {
        let sim = try cluster(seed: 1) { $0.settings.policy.synchronousMode = .strict }
        for machine in sim.machines.prefix(2) { machine.crash() }
        let lostAt = sim.now + seconds(1)
        sim.run(for: seconds(20))
        let primary = try #require(sim.primary)
        #expect(sim.site(of: primary) == "west" && primary.client.lastAcknowledgedAt < lostAt)
        sim.machines[1].boot()
        #expect(sim.run(atMost: seconds(60)) { primary.client.lastAcknowledgedAt > lostAt })
        #expect(sim.checks.violation == nil)
    }

    @Test(arguments: [SitePolicy.Synchronous.any, .local])
    func `SE17 commits that may stay in the site are at risk, and no failover hides that`(place: SitePolicy.Synchronous) throws {
        let sim = try cluster(seed: 1) { $0.sites?.settings.synchronous = place }
        let east = try loss(of: "east", sim)
        #expect(east.commitsAtRisk && east.failover == .manual && east.advice.joined().contains("synchronous.site: remote"))
        try #require(SimSiteLoss(sim)).lose(site: "east")
        #expect(sim.checks.violation == nil && sim.checks.newestState.lastToken == FencingToken(1))
    }

    @Test func `SE17 two sites without a witness lose the quorum with either`() throws {
        let sim = try cluster(seed: 1) { ($0.nodes, $0.witnesses) = (4, 0) }
        #expect(try view(sim).siteLosses?.allSatisfy { !$0.keepsQuorum && $0.advice.joined().contains("witness in a third site") } == true)
    }

    @Test(arguments: Seeds.upTo(3))
    func `SE15 a failover stays in the primary's site`(seed: UInt64) throws {
        let sim = try cluster(seed: seed) { $0.sites?.names = ["east", "west", "west", "east", "north"] }
        sim.machines[0].crash()
        #expect(sim.run(atMost: seconds(10)) { sim.primary?.name.rawValue == "node4" })
    }

    @Test func `SE15 a manual site waits for the operator, who is told so`() throws {
        let sim = try cluster(seed: 1) { $0.sites?.settings.manual = ["west"] }
        #expect(try loss(of: "east", sim).failover == .manual && !loss(of: "east", sim).commitsAtRisk)
        for machine in sim.machines.prefix(2) { machine.crash() }
        sim.run(for: seconds(90))
        #expect(sim.checks.newestState.lastToken == FencingToken(1))
        let command = try #require(try view(sim).hints?.first?.steps.first?.command)
        let target = try #require(sim.machines.first { command == "pgbastion failover \($0.name)" })
        sim.operators?.ask(.failover(to: target.name, allowDataLossBytes: nil))
        #expect(sim.run(atMost: seconds(10)) { sim.primary === target })
        #expect(sim.checks.newestState.certificates.last?.provenZero == true && sim.checks.violation == nil)
    }

    @Test func `SE16 a remote site receives the WAL once, also after its relay is lost`() throws {
        let sim = try cluster(seed: 1) { $0.sites?.settings.cascade = true }
        #expect(sim.run(atMost: seconds(30)) { sim.machines[3].postgres.upstreamName == "node3" && listed(sim) == ["node3"] })
        #expect(sim.machines[3].daemon.route.localReplicas?.map(\.rawValue) == ["node3", "node4"])
        sim.machines[2].crash()
        #expect(sim.run(atMost: seconds(30)) { listed(sim) == ["node4"] })
        sim.machines[2].boot()
        #expect(sim.run(atMost: seconds(30)) { sim.machines[2].postgres.upstreamName == "node4" } && sim.checks.violation == nil)
    }
}
