import ClusterModel

/// The checks of `doctor` on a node's `pg_hba.conf` and `pg_ident.conf`.
enum AccessChecks {
    static let all: [DiagnosisCheck] = [
        check(
            "hba_loaded", .error, asks: "the access rules that this node should have are in force",
            hint: "correct the file and reload PostgreSQL, or run `pgbastion hba set --file FILE`"
        ) { access in
            access.problem.map { .fail($0) } ?? .ok("they are in force")
        },
        check(
            "hba_proxy", .warning, asks: "the clients of every access rule can log in through the proxies",
            hint: "see `pgbastion hba test`; give these clients a role of their own, or let them connect to PostgreSQL's port"
        ) { access in
            guard let effects = access.proxyEffects else { return .skipped("no rules are in force") }
            if let first = effects.sentences.first, !effects.refusals.isEmpty {
                return .fail(first, detail: effects.sentences.joined(separator: "\n"))
            }
            return .ok(effects.sentences.first ?? "every rule works through the proxies")
        },
        check(
            "hba_match", .warning, asks: "pg_hba.conf and pg_ident.conf have the same rules on every node",
            hint: "see `pgbastion hba diff`; `pgbastion hba set --file FILE` gives all nodes the same rules"
        ) { access in
            let others: String = access.differingNodes.map(\.rawValue).joined(separator: ", ")
            return others.isEmpty ? .ok("no node has other rules") : .fail("pg_hba.conf or pg_ident.conf has other rules on \(others)")
        },
    ]

    private static func check(
        _ name: String, _ severity: DiagnosisCheck.Severity, asks: String, hint: String,
        judge: @escaping @Sendable (AccessDiagnosis) -> DiagnosisVerdict
    ) -> DiagnosisCheck {
        DiagnosisCheck("security", name, severity, needs: .daemon, topics: [.machine], asks: asks, hint: hint) { subject in
            subject.diagnosis?.access.map(judge) ?? .skipped("this node has no access rules")
        }
    }
}
