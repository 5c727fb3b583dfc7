import ClusterModel

/// Whether the backups can be opened without the cluster.
enum RecoveryKitChecks {
    static let all: [DiagnosisCheck] = [
        .configured(
            "backup", "kit", .warning, asks: "a recovery kit was saved if pgBackRest's repository has a passphrase, and is up to date",
            hint: "run `pgbastion backup setup --ssh --kit HOST:PATH` with a host outside the cluster"
        ) { (facts: NodeDiagnosis) -> DiagnosisVerdict in
            facts.backup.kitProblem.map { .fail($0) } ?? .ok("no recovery kit is missing or out of date")
        }
    ]
}
