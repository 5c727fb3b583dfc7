import ClusterModel
import FailoverCore
import NodeCore

/// SE15 to SE17: a healthy cluster loses its primary's machine or a whole site for good, and does what `status` has said it would.
package struct SimSiteLoss {
    private let sim: Simulation
    private let state: ClusterState
    private let primary: SimMachine
    private let losses: [SiteLoss]
    private var limit: Int64 { SimRun.recoveryLimit + 2 * milliseconds(sim.plan.recoveryTime?.upperBound ?? 0) }

    /// nil if the cluster does not stay healthy, or an operation is scheduled.
    package init?(_ sim: Simulation) {
        // Long enough for the Raft leader to have moved, and for orders that were on their way.
        sim.run(for: seconds(12))
        guard sim.complaint == nil, let leader = sim.leader, let state = sim.leaderState, let primary = sim.primary,
            state.paused == nil, (state.plans ?? []).open.isEmpty,
            let losses = leader.daemon.look({ $0.view(now: leader.stamp, wallTime: sim.wallTime).siteLosses }) ?? nil
        else { return nil }
        (self.sim, self.state, self.primary, self.losses) = (sim, state, primary, losses)
    }

    func run() {
        if sim.random.chance(0.25) {
            checkCascading()
            return losePrimary()
        }
        let own = sim.random.chance(0.7) ? losses.first(where: \.hasPrimary) : nil
        if let loss = own ?? sim.random.pick(losses) { lose(loss) }
    }

    package func lose(site: String) { if let loss = losses.first(where: { $0.name == site }) { lose(loss) } }

    private func lose(_ loss: SiteLoss) {
        sim.operators?.followsHints = false
        sim.tell("site \(loss.name) is lost for good: \(loss)")
        sim.mark("site lost: failover \(loss.failover.rawValue)")
        let lost = sim.machines.filter { sim.site(of: $0) == loss.name || sim.site(of: $0) == nil }
        let survivors = sim.machines.filter { machine in !lost.contains { $0 === machine } }
        // The links fail first, which is the worst case: the site goes on committing whatever does not need the others.
        for (near, far) in lost.flatMap({ near in survivors.map { (near.index, $0.index) } }) {
            sim.network.set(near, far, isCut: true)
            sim.network.set(far, near, isCut: true)
        }
        let earlier = primary.client.acknowledgedRows.count
        sim.run(for: milliseconds(800))
        for machine in lost { machine.destroy() }
        let kept = Set(survivors.flatMap { $0.postgres.files.records.compactMap(\.row) })
        let hasLostRows = primary.client.acknowledgedRows.dropFirst(earlier).contains { !kept.contains($0) }
        if hasLostRows { sim.mark("commits lost with a site") }
        // Where commits block, none is acknowledged that could be lost.
        let writes = primary.client.lastAcknowledgedAt > sim.now - seconds(2)
        if hasLostRows != loss.commitsAtRisk, writes { wrong(loss, "commits were \(hasLostRows ? "" : "not ")lost") }
        judgeService(loss)
    }

    private func judgeService(_ loss: SiteLoss) {
        let lostAt = sim.now + seconds(1)
        func writes() -> Bool { sim.primary.map { $0.client.lastAcknowledgedAt > lostAt } ?? false }
        func hasNewPrimary() -> Bool { sim.primary.map { $0 !== primary } ?? false }
        sim.run(for: seconds(3))
        let isExpected = sim.run(atMost: loss.keepsWrites || loss.failover == .automatic ? limit : seconds(15)) {
            loss.keepsWrites ? writes() : loss.failover == .automatic && hasNewPrimary()
        }
        if !isExpected, loss.keepsWrites || loss.failover == .automatic {
            return wrong(loss, "there is no service: \(sim.complaint ?? "")")
        }
        if sim.run(atMost: seconds(3), until: { sim.leader != nil }) != loss.keepsQuorum { wrong(loss, "the quorum differs") }
        if hasNewPrimary(), loss.failover != .automatic, loss.failover != .conditional { wrong(loss, "a failover happened") }
        if writes(), !loss.keepsWrites, loss.failover == .notNeeded { wrong(loss, "writes continue") }
        if let next = sim.primary, !loss.commitsAtRisk { sim.judgeCommits(on: next) }
    }

    private func wrong(_ loss: SiteLoss, _ what: String) { sim.violate("SE17", "\(what), and the forecast was \(loss)") }

    /// SE15: a replica beside the primary that has as much WAL as the chosen one is not passed over.
    private func losePrimary() {
        guard !sim.plan.settings.policy.asksBeforePromotion else { return }
        primary.destroy()
        guard sim.run(atMost: seconds(15), until: { sim.checks.newestState.lastToken > state.lastToken }),
            let certificate = sim.checks.newestState.certificates.last, let chosen = sim.machine(sim.checks.newestState.primary?.node)
        else { return }
        let site = sim.site(of: primary)
        if sim.site(of: chosen) == site { return sim.mark("failover stayed in its site") }
        for answer in certificate.answers where answer.position >= certificate.chosen {
            guard site != nil, let node = state.nodes[answer.node], node.site == site, !node.tags.nofailover else { continue }
            sim.violate("SE15", "\(chosen.name) is promoted, although \(node.name) in the primary's site has as much WAL")
        }
    }

    /// SE16: no more streams cross to a site than commits wait for.
    private func checkCascading() {
        guard state.sitePolicy?.cascade == true, sim.plan.tags.isEmpty, !sim.plan.faults.contains(.tag) else { return }
        func isEconomical() -> Bool {
            let sites = (primary.postgres.server?.downstreams ?? []).compactMap { sim.site(of: $0.downstream.machine) }
            return sites.allSatisfy { site in
                !SitePolicy.isRemote(site, from: sim.site(of: primary)) || sites.count { $0 == site } <= state.synchronous.wanted
            }
        }
        // A relay that failed before is avoided for a minute.
        if !sim.run(atMost: seconds(90), until: isEconomical) { sim.violate("SE16", "a site receives the WAL more often than needed") }
        if sim.machines.contains(where: { $0.postgres.upstreamName.map { $0 != primary.name.rawValue } ?? false }) {
            sim.mark("site cascade")
        }
    }
}
