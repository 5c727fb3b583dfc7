import ClusterModel
import FailoverCore

/// SE14 and SE15, judged by where the machines really are.
final class SiteChecker {
    private var lastToken = FencingToken.never
    /// Mode `strict` has waited for another site. No run takes that setting back, but a standby cluster has no mode.
    private var isStrictlyRemote = false

    func applied(_ state: ClusterState, _ sim: Simulation) {
        guard sim.plan.sites != nil else { return }
        if state.isStandby { isStrictlyRemote = false }
        guard state.lastToken > lastToken else { return }
        lastToken = state.lastToken
        // A node that has rejoined a moment ago has no site in the state yet.
        guard let node = state.primary?.node, let site = state.nodes[node]?.site, state.sitePolicy?.manual.contains(site) == true,
            site != sim.site(of: sim.machine(state.lastServedTimeline?.node))
        else { return }
        sim.mark("manual site entered")
        if state.operation?.isAutomatic == true { sim.violate("SE15", "\(node) in the manual site \(site) is promoted automatically") }
    }

    func acknowledged(_ row: UInt64, end: UInt64, on machine: SimMachine, _ sim: Simulation) {
        let state = sim.checks.newestState
        guard let sites = sim.plan.sites, state.sitePolicy?.synchronous == .remote, state.synchronous.mode != .off,
            let server = machine.postgres.server, server.token == state.primary?.token
        else { return }
        let isPromised = !state.synchronous.rules.contains(where: state.sitePlacement.lacksRemoteConfirmation)
        if isPromised, state.synchronous.mode == .strict, state.synchronous.configured == .strict { isStrictlyRemote = true }
        guard isPromised || isStrictlyRemote else { return }
        sim.mark("commit waited for another site")
        if !server.downstreams.contains(where: { $0.confirmed >= end && sites.isRemote(machine.index, $0.downstream.machine.index) }) {
            sim.violate("SE14", "\(machine.name) acknowledged row \(row) before it had left the site")
        }
    }

    /// CH13: what a healthy cluster has made of its sites; nil if all is as it should be.
    static func complaint(_ state: ClusterState, primary: NodeName, _ sim: Simulation) -> String? {
        guard let sites = sim.plan.sites else { return nil }
        if let node = state.sortedNodes.first(where: { $0.site != sim.site(of: sim.machine($0.name)) }) {
            return "\(node.name) has no site"
        }
        let spansSites = Set(state.dataNodes.compactMap(\.site)).count > 1
        guard state.sitePlacement.policy == sites.settings.applied(to: SitePolicy(), spansSites: spansSites, isStrict: false) else {
            return "the site policy is not committed"
        }
        guard let rule = state.synchronous.current, state.synchronous.mode != .off else { return nil }
        let wanted = state.dataNodes.filter {
            $0.name != primary && state.mayBeSynchronous($0, under: primary)
                && state.sitePlacement.policy.prefersConfirmation(from: $0.site, primarySite: state.nodes[primary]?.site)
        }.map(\.name)
        let others = rule.members.count { !wanted.contains($0.node) }
        return wanted.isEmpty || others < rule.required ? nil : "commits do not wait where synchronous.site asks for"
    }

    /// SE14: mode `strict` is to wait for another site, and no replica there may confirm.
    static func lacksRemoteReplica(_ state: ClusterState, primary: NodeName) -> Bool {
        state.synchronous.configured == .strict && state.sitePolicy?.synchronous == .remote
            && !state.dataNodes.contains {
                SitePolicy.isRemote($0.site, from: state.nodes[primary]?.site) && state.mayBeSynchronous($0, under: primary)
            }
    }
}
