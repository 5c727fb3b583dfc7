import ClusterModel

extension DiagnosisCheck {
    /// AG24: the node that it names is promoted last, or keeps replication from being encrypted in the first place.
    static let replicationTLS = machine(
        "security", "replication_tls", .warning, topics: [.postgres],
        asks: "other nodes can require TLS when they connect to PostgreSQL",
        hint: "see docs/security.md, \"Between the PostgreSQL servers\""
    ) { facts in
        guard let server = facts.postgres?.facts?.server else { return .skipped("there is no running server") }
        guard let encryption = server.encryption else { return .skipped("the server does not report it") }
        guard !encryption.isProven else { return .ok("a connection with TLS works") }
        guard encryption.isOn else { return .fail("ssl is off: no replica can stream from this server with TLS") }
        guard let problem = encryption.problem else { return .skipped("not tried yet") }
        return .fail("a connection with TLS fails: \(problem)")
    }
}
