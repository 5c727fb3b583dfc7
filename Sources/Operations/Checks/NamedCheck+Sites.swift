import ClusterModel

/// What the loss of a site would mean (SE17).
extension NamedCheck {
    static let sites: [NamedCheck] = [
        NamedCheck("site.exists", "a member is in the site", [.ofCheck("site", .text)]) { asked in
            asked.state.pass("nodes[*].site", try asked.siteLosses().flatMap(\.nodes).map(\.rawValue).joined(separator: ", "))
        },
        loss(id: "site.keeps_quorum", summary: "a majority of the voters outlives the loss of a site") {
            $0.keepsQuorum ? nil : "would leave no quorum"
        },
        loss(id: "site.keeps_commits", summary: "every acknowledged commit outlives the loss of a site") {
            $0.commitsAtRisk ? "could lose acknowledged commits" : nil
        },
        loss(id: "site.keeps_writes", summary: "after the loss of a site, writes continue without an operator") {
            $0.keepsWrites ? nil : $0.failover == .conditional && !$0.blocksCommits ? "could stop writes" : "would stop writes"
        },
    ]

    /// - Parameter problem: What the loss would do; nil if the check passes.
    private static func loss(id: String, summary: String, problem: @escaping @Sendable (SiteLoss) -> String?) -> NamedCheck {
        NamedCheck(id, summary, [ParameterDefinition(name: "site", kind: .text, help: "the site that is lost; without it, each")]) {
            asked in
            let losses = try asked.siteLosses()
            let problems = losses.compactMap { loss in
                problem(loss).map { "the loss of \(loss.name) \($0) (\(loss.advice.joined(separator: "; ")))" }
            }
            return asked.state.judge(
                "nodes[*].site", problems.isEmpty, "\(summary): \(losses.map(\.name).joined(separator: ", "))",
                or: problems.joined(separator: "; "), expected: "be spread so that \(summary)")
        }
    }
}

extension CheckSubject {
    /// Of the site that the argument names, or of every site.
    fileprivate func siteLosses() throws(CheckEnd) -> [SiteLoss] {
        let facts = changeChecks.facts
        let site = text("site")
        guard site.isEmpty else {
            if let missing = facts.objection(toSite: site) {
                throw CheckEnd(result: state.fail("nodes[*].site", missing.message, expected: "include \(VisibleText.line(site))"))
            }
            return [SiteForecast(losing: site, facts: facts).loss]
        }
        guard !facts.sites.isEmpty else { throw CheckEnd(result: ConditionResult(.unknown, path: "nodes[*].site", "no node has a site")) }
        return SiteForecast.losses(facts: facts)
    }
}
