import ClusterModel

/// Version 1.2.0 lets members without a common secret talk in plain text. After an upgrade they would not reach each other.
package enum CommonSecret {
    package static let remedy: String =
        "first give all nodes the same API token or raft.secret_file, and run `pgbastion config reload --all`"

    /// - Parameter report: `doctor security --all` of that version.
    package static func results(report: DoctorReport) -> [DiagnosisResult] {
        let check: DiagnosisCheck = DiagnosisCheck(
            "upgrade", "cluster_secret", .error, needs: .cluster, asks: "the members have a secret in common", hint: remedy
        ) { _ in .ok("") }
        return report.categories.flatMap(\.checks).filter { $0.id == "security.peer_tls" && $0.result == .fail }.map {
            DiagnosisResult(check, node: $0.node, .fail($0.message))
        }
    }
}
