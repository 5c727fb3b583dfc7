import ClusterModel

extension DiagnosisCheck {
    /// AG24: the node that it names keeps replication between all nodes from being encrypted.
    static let replicationTLS = machine(
        "security", "replication_tls", .warning, topics: [.postgres],
        asks: "other nodes can require TLS when they connect to PostgreSQL",
        hint: "see docs/security.md, \"Between the PostgreSQL servers\""
    ) { facts in
        guard let server = facts.postgres?.facts?.server else { return .skipped("there is no running server") }
        guard let encryption = server.encryption else { return .skipped("the server does not report it") }
        guard !encryption.isProven else { return .ok("a connection with TLS works") }
        guard encryption.isOn else { return .fail("ssl is off: replication between all nodes is unencrypted") }
        guard let problem = encryption.problem else { return .skipped("not tried yet") }
        return .fail("a connection with TLS fails: \(problem)")
    }
}
