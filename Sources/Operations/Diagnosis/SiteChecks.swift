import ClusterModel

/// What `doctor` asks about sites. A cluster with fewer than two has nothing to answer.
enum SiteChecks {
    static let all: [DiagnosisCheck] = [
        DiagnosisCheck.cluster(
            "cluster", "sites", .warning, asks: "every node has a site, and the cluster's site settings are in effect", judge),
        loss(id: "site.keeps_quorum", severity: .warning),
        loss(id: "site.keeps_commits", severity: .warning),
        // `sites.manual` and mode `strict` ask for this on purpose.
        loss(id: "site.keeps_writes", severity: .info),
    ]

    private static func loss(id: String, severity: DiagnosisCheck.Severity) -> DiagnosisCheck {
        DiagnosisCheck(
            "cluster", id, severity, needs: .cluster, named: true, asks: DiagnosisCheck.summary(id),
            hint: "`pgbastion status` shows each site; see docs/sites.md"
        ) { subject in
            guard let view = subject.view, view.siteLosses != nil else { return .skipped("the nodes are not in several sites") }
            return DiagnosisCheck.ask(id, [], of: view.stateDocument)
        }
    }

    @Sendable private static func judge(view: ClusterView) -> DiagnosisVerdict {
        let sites = Set(view.nodes.compactMap(\.site))
        guard !sites.isEmpty else { return .skipped("no node has a site") }
        let unplaced = view.nodes.filter { $0.site == nil }.map(\.name.rawValue)
        guard unplaced.isEmpty else {
            return .fail("no site is set on \(unplaced.joined(separator: ", "))", hint: "set node.site, then run `pgbastion config reload`")
        }
        let policy = view.sitePolicy ?? SitePolicy()
        let unknown = Set(policy.ranking + policy.manual).subtracting(sites).sorted()
        guard unknown.isEmpty else {
            return .fail("no node is in \(unknown.joined(separator: ", "))", hint: "correct sites.ranking or sites.manual")
        }
        return .ok("\(sites.sorted().joined(separator: ", ")); \(policy.text)")
    }
}
