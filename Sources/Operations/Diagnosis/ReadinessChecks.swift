import ClusterModel

/// What `doctor` makes of the readiness results that the nodes report.
enum ReadinessChecks {
    static let all: [DiagnosisCheck] = [
        .cluster(
            "postgres", "ready", .error, asks: "every server could accept a session, reload, restart and be promoted now",
            hint: "correct it on that node before the next restart or failover; the node checks again within seconds"
        ) { (view: ClusterView) -> DiagnosisVerdict in
            let checked: [NodeView] = view.nodes.filter { $0.readiness != nil }
            guard !checked.isEmpty else { return .skipped("no node has reported its readiness") }
            let problems: [String] = checked.flatMap { node in (node.readinessProblems ?? []).map { "\(node.name): \($0)" } }
            return verdict(problems: problems, otherwise: DiagnosisCheck.count(checked.count, "server") + " checked")
        },
        settings(name: "settings_match", severity: .warning, asks: "a failover would change no behavior", changesBehavior: true),
        settings(name: "tuning_matches", severity: .info, asks: "the replicas are tuned like the primary", changesBehavior: false),
    ]

    private static func settings(name: String, severity: DiagnosisCheck.Severity, asks: String, changesBehavior: Bool) -> DiagnosisCheck {
        let hint: String = "set one value for all nodes with `pgbastion pgconfig set NAME=VALUE`, or correct that node's own files"
        return .cluster("postgres", name, severity, asks: asks, hint: hint) { (view: ClusterView) -> DiagnosisVerdict in
            guard view.primaryNode?.readiness?.settings != nil else { return .skipped("no primary has reported its settings") }
            let differences: [SettingsComparison.Difference] = view.nodes.flatMap(view.settingsDifferences)
            let texts: [String] = differences.filter { $0.changesBehavior == changesBehavior }.map(\.text)
            return verdict(problems: texts, otherwise: "no replica differs from the primary")
        }
    }

    private static func verdict(problems: [String], otherwise summary: String) -> DiagnosisVerdict {
        guard let first = problems.first else { return .ok(summary) }
        guard problems.count > 1 else { return .fail(first) }
        return .fail("\(first), and \(problems.count - 1) more", detail: problems.dropFirst().joined(separator: "\n"))
    }
}
