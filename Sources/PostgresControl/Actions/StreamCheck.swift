import ClusterModel

/// AG22: a reload that changes `primary_conninfo` or `primary_slot_name` ends the stream. A replica that streams therefore takes other
/// values only when it has logged in with them.
struct StreamCheck: Sendable {
    let session: SQLSession
    /// With the database that `primary_conninfo` is to name.
    let input: PostgresSettingsInput

    /// - Throws: `unavailable` if the settings would end a working stream, and no new one could begin.
    func requireReconnection(settings: ManagedSettings, version: PostgresVersion) async throws(BastionError) {
        guard let upstream = settings.upstream else { return }
        let question: String = """
            SELECT current_setting('primary_conninfo'), current_setting('primary_slot_name'), sender_host, sender_port
            FROM pg_stat_wal_receiver WHERE status = 'streaming'
            """
        guard let present = try await session.query(question, purpose: "look for the WAL receiver").rows.first, present.count == 4,
            present[0] != ConnectionText.upstream(upstream, settings, input, version) || present[1] != settings.slot ?? ""
        else { return }
        let isSameServer: Bool = present[2] == upstream.host && present[3] == "\(upstream.port)"
        guard let reason = Self.obstacle(result: try await logIn(to: upstream), isSameServer: isSameServer) else { return }
        let obstacle: String = ConnectionText.explained(reason, of: upstream)
        let message: String = "could not connect to \(upstream.host) with the new replication settings, so the stream is kept"
        input.keptStream.value = "\(message): \(obstacle.prefix(400))"
        throw BastionError(.unavailable, message, detail: obstacle, hint: "correct the cause; the change is retried automatically")
    }

    static func obstacle(result: PostgresDiagnosis.Connection, isSameServer: Bool) -> String? {
        switch result {
        case .connected: nil
        // All WAL senders are in use, one of them by the stream that ends.
        case .refused("53300", _) where isSameServer: nil
        case .refused(_, let reason), .unreachable(let reason): reason
        }
    }

    private func logIn(to upstream: PostgresEndpoint) async throws(BastionError) -> PostgresDiagnosis.Connection {
        try SecretStore(input: input).writePassfiles(forReceiver: nil, lasting: false)
        // Not the member's `application_name`, for which commits wait.
        let parameters: [(String, String)] = [
            ("host", upstream.host), ("port", "\(upstream.port)"), ("user", input.replicationUser), ("passfile", input.jobPassfile),
            ("replication", "true"), ("application_name", "pgbastion_login"),
        ]
        return await ConnectionTest.run((parameters + ConnectionText.security(upstream, input)).map { (key: $0.0, value: $0.1) })
    }
}
