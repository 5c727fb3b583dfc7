/// SE17: predicts what the Raft leader would decide after the loss of a site. The simulator compares the two.
///
/// - Safety: Nodes that do not answer now, and nodes without a site, count as lost with every site.
package struct SiteForecast: Sendable {
    private let facts: ClusterFacts
    private let site: String
    /// The nodes that are left.
    private let survivors: [ClusterFacts.Node]

    package init(losing site: String, facts: ClusterFacts) {
        self.facts = facts
        self.site = site
        survivors = facts.nodes.filter { SitePolicy.isRemote($0.site, from: site) && $0.isInContact }
    }

    package static func losses(facts: ClusterFacts) -> [SiteLoss] { facts.sites.map { SiteForecast(losing: $0, facts: facts).loss } }

    package var loss: SiteLoss {
        SiteLoss(
            name: site, nodes: facts.nodes.filter { $0.site == site }.map(\.name), hasPrimary: facts.primarySite == site,
            keepsQuorum: quorumAdvice == nil, failover: failover, commitsAtRisk: commitsAtRisk, blocksCommits: blocksCommits,
            advice: [membersAdvice, quorumAdvice, commitAdvice, failoverAdvice, blockingAdvice].compactMap { $0 })
    }

    // MARK: The answers

    private var dataSurvivors: [ClusterFacts.Node] { survivors.filter { !$0.isWitness && $0.assessment.reporting } }

    private var losesPrimary: Bool {
        guard let primary = facts.primary else { return false }
        return primary.phase != .serving || !dataSurvivors.contains { $0.name == primary.name }
    }

    /// The nodes that an operator could promote.
    private var promotable: [ClusterFacts.Node] {
        let checks = ChangeChecks(facts: facts)
        return dataSurvivors.filter { checks.objection(toPromoting: $0.name) == nil && !$0.isReplayPaused }
    }

    private var candidates: [ClusterFacts.Node] { promotable.filter { $0.assessment.difference == nil && !facts.needsOperator(for: $0) } }

    /// SE4: one of these nodes has every commit that was acknowledged under the rule.
    private func isCovered(_ rule: ClusterFacts.Rule, by nodes: [ClusterFacts.Node]) -> Bool {
        let names = Set(nodes.map(\.name))
        return names.contains(rule.primary) || rule.members.count { !names.contains($0) } < rule.required
    }

    private var commitsAtRisk: Bool { losesPrimary && !(facts.rules.last != nil && facts.rules.allSatisfy(isCoveredBySurvivors)) }

    private func isCoveredBySurvivors(_ rule: ClusterFacts.Rule) -> Bool { isCovered(rule, by: dataSurvivors) }

    private var failover: SiteLoss.Failover {
        guard losesPrimary else { return .notNeeded }
        guard !dataSurvivors.isEmpty else { return .impossible }
        guard quorumAdvice == nil, !facts.isPaused, !candidates.isEmpty else { return .manual }
        // D19: in mode `off` the lag decides. While the set changes, later rules can cover earlier ones.
        if facts.synchronousMode == "off", facts.isSynchronousModeAutomatic { return .manual }
        guard facts.synchronousMode != "off", facts.rules.count == 1, let rule = facts.rules.last else { return .conditional }
        return isCovered(rule, by: candidates) ? .automatic : isCoveredBySurvivors(rule) ? .conditional : .manual
    }

    /// D20, SE14: under any of the nodes that may be the primary afterwards.
    private var blocksCommits: Bool {
        let successors = candidates.isEmpty ? promotable : candidates
        return (losesPrimary ? successors : dataSurvivors.filter { $0.name == facts.primary?.name }).contains { primary in
            let confirming = dataSurvivors.filter { $0.mayConfirm(under: primary.name) }
            return !facts.synchronousMinimum(under: primary.name).isMet(replicaSites: confirming.map(\.site), primarySite: primary.site)
        }
    }

    // MARK: What to change

    private var membersAdvice: String? {
        let unplaced = facts.nodes.filter { $0.site == nil }.map(\.name.rawValue)
        return unplaced.isEmpty ? nil : "set node.site on \(unplaced.joined(separator: ", ")), which counts as lost with every site"
    }

    /// nil if a majority of the voters is left.
    private var quorumAdvice: String? {
        let voters = facts.nodes.filter(\.isVoter)
        guard survivors.count(where: \.isVoter) * 2 <= voters.count else { return nil }
        let outside = voters.filter { $0.site != site }
        guard outside.count * 2 <= voters.count else {
            let absent = outside.filter { voter in !survivors.contains { $0.name == voter.name } }.map(\.name.rawValue)
            return "the majority would need \(absent.joined(separator: ", "))"
        }
        let own = voters.count - outside.count
        let remedy = own == outside.count && facts.sites.count == 2 ? "add a witness in a third site" : "spread them over three sites"
        return "\(site) has \(own) of the \(voters.count) voters: \(remedy)"
    }

    private var commitAdvice: String? {
        guard commitsAtRisk else { return nil }
        if dataSurvivors.isEmpty { return "start or add a replica outside \(site)" }
        if facts.synchronousMode == "off" { return "set synchronous.mode: quorum and synchronous.site: remote" }
        guard facts.sitePolicy.synchronous == .remote else { return "set synchronous.site: remote, so that commits wait for another site" }
        return "commits do not wait for a replica outside \(site) now; see `pgbastion replication status`"
    }

    private var failoverAdvice: String? {
        guard losesPrimary, !dataSurvivors.isEmpty else { return nil }
        guard quorumAdvice == nil else { return "the other nodes can continue with the runbook recover-lost-site" }
        if facts.isPaused { return "automatic failover is paused: `pgbastion resume`" }
        guard candidates.isEmpty else {
            guard failover == .conditional, !commitsAtRisk, facts.rules.count == 1 else { return nil }
            let others = facts.rules.flatMap(\.members).filter { name in !candidates.contains { $0.name == name } }
            return "commits can be confirmed by \(others.map(\.rawValue).joined(separator: ", ")), which would not take over"
        }
        guard let manual = promotable.first(where: facts.needsOperator)?.site else {
            return "no replica outside \(site) can take over; see `pgbastion status -o wide`"
        }
        return "\(manual) is in sites.manual: it takes over by `pgbastion failover --site \(manual)`"
    }

    private var blockingAdvice: String? {
        blocksCommits ? "commits would block: add a replica in another site, or set synchronous.mode: quorum" : nil
    }
}
