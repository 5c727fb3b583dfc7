import ClusterModel
import Host

/// The service roles and their privileges.
actor RoleManager: ServerComponent {
    let server: LocalServer
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) { self.server = server }

    /// AG23: makes the replication and the rewind role, and gives them our passwords as SCRAM verifiers.
    func ensureRoles() async throws(BastionError) {
        // Privileges are granted per database, and the session may still be in a fallback database.
        await session.close()
        guard try await query("SELECT pg_is_in_recovery()", "ask for the server's role").value == "f" else {
            throw BastionError(.preconditionFailed, "cannot make roles: the server is a replica")
        }
        if try store.load() == nil, input.restorePlan == nil { try await requireOwnReplicationRole() }
        var secrets = try store.load() ?? .generated()
        try store.save(secrets)
        secrets.replicationVerifier = try await ensureRole(
            input.replicationUser, "LOGIN REPLICATION", secrets.replicationPassword, secrets.replicationVerifier)
        secrets.rewindVerifier = try await ensureRole(
            input.rewindUser, "LOGIN", secrets.rewindPassword, secrets.rewindVerifier)
        try await grantConnect(to: input.rewindUser)
        if try version().syncsSlots { try await grantConnect(to: input.replicationUser) }
        try await grantRewindFunctions()
        try store.save(secrets)
    }

    /// AG17: others may log in with the password of a role that an adopted server has. The rewind role shows that it was pgbastion's.
    private func requireOwnReplicationRole() async throws(BastionError) {
        let foreign: SQLTable = try await query(
            """
            SELECT 1 FROM pg_authid WHERE rolname = \(ServerWorker.literal(input.replicationUser)) AND rolpassword IS NOT NULL
              AND NOT EXISTS (SELECT FROM pg_authid WHERE rolname = \(ServerWorker.literal(input.rewindUser)))
            """, "look for role \"\(input.replicationUser)\"")
        guard !foreign.rows.isEmpty else { return }
        throw BastionError(
            .invalidConfiguration, "cannot use role \"\(input.replicationUser)\" for replication: it exists and has a password",
            detail: "The role was not changed. No node can join until this is corrected.",
            hint: "set postgresql.replication_user to an unused name on every node, and restart the daemon")
    }

    /// On a primary whose roles do not have the stored passwords yet. Any other server gets them by replication, or when it is promoted.
    func applyNewPasswords() async throws(BastionError) {
        guard try store.load()?.rewindVerifier == nil, DataDirectory.hasPostmaster(input.dataDirectory),
            !Files.exists(input.standbySignal)
        else { return }
        try await ensureRoles()
    }

    /// A session that logged in with an old password would otherwise go on for as long as it likes.
    func terminateSessions(sparingSlots slots: [String]) async throws(BastionError) {
        guard DataDirectory.hasPostmaster(input.dataDirectory) else { return }
        let roles: String = [input.replicationUser, input.rewindUser].map(ServerWorker.literal).joined(separator: ", ")
        let spared: String = (slots + [""]).map(ServerWorker.literal).joined(separator: ", ")
        try await query(
            """
            SELECT pg_terminate_backend(pid) FROM pg_stat_activity a WHERE usename IN (\(roles))
              AND NOT EXISTS (SELECT FROM pg_replication_slots s WHERE s.active_pid = a.pid AND s.slot_name IN (\(spared)))
            """, "terminate the sessions of the service roles")
    }

    /// - Returns: The verifier the role has now.
    private func ensureRole(
        _ name: String, _ options: String, _ password: String, _ known: String?
    ) async throws(BastionError) -> String {
        let role = ServerWorker.identifier(name)
        // A rule for everybody, such as passwords that expire, is not meant for a service.
        let lasting = options + " CONNECTION LIMIT -1 VALID UNTIL 'infinity'"
        let stored = try await query(
            """
            SELECT rolpassword, rolcanlogin AND rolconnlimit < 0 AND coalesce(rolvaliduntil, 'infinity') = 'infinity'
              AND (rolreplication OR \(!options.contains("REPLICATION")))
            FROM pg_authid WHERE rolname = \(ServerWorker.literal(name))
            """, "look for role \"\(name)\"")
        if stored.rows.isEmpty { try await query("CREATE ROLE \(role) \(lasting)", "make role \"\(name)\"") }
        if let known, stored.value == known, stored.rows.first?.last == "t" { return known }
        let verifier: String
        do {
            verifier = try await session.verifier(of: password, user: name, within: .seconds(5))
        } catch {
            throw error.error("could not encrypt the password of role \"\(name)\"")
        }
        try await query(
            """
            SET LOCAL pg_stat_statements.track_utility = off;
            ALTER ROLE \(role) \(lasting) PASSWORD \(ServerWorker.literal(verifier))
            """, "set up role \"\(name)\"")
        return verifier
    }

    /// By name: hardened servers take the right from PUBLIC. Only slot synchronization needs it for the replication role.
    private func grantConnect(to user: String) async throws(BastionError) {
        let missing: SQLTable = try await query(
            """
            SELECT datname FROM pg_database d WHERE datname = current_database()
              AND NOT EXISTS (SELECT FROM aclexplode(d.datacl) a JOIN pg_roles r ON r.oid = a.grantee
                WHERE a.privilege_type = 'CONNECT' AND r.rolname = \(ServerWorker.literal(user)))
            """, "read the privileges of role \"\(user)\"")
        guard let database = missing.value else { return }
        try await query(
            "GRANT CONNECT ON DATABASE \(ServerWorker.identifier(database)) TO \(ServerWorker.identifier(user))",
            "let role \"\(user)\" connect")
    }

    /// The functions `pg_rewind` calls on its source (PostgreSQL manual, pg_rewind).
    private func grantRewindFunctions() async throws(BastionError) {
        let user = ServerWorker.literal(input.rewindUser)
        for function in ServiceRights.functions {
            let granted = try await query(
                "SELECT has_function_privilege(\(user), 'pg_catalog.\(function)', 'EXECUTE')",
                "read the privileges of role \"\(input.rewindUser)\"")
            guard granted.value != "t" else { continue }
            try await query(
                "GRANT EXECUTE ON FUNCTION pg_catalog.\(function) TO \(ServerWorker.identifier(input.rewindUser))",
                "grant role \"\(input.rewindUser)\" what pg_rewind needs")
        }
    }
}
