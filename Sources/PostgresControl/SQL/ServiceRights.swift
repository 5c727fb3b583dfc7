/// What the service roles must be allowed to do, and a question that tells what is missing.
enum ServiceRights {
    /// Called by `pg_rewind` on its source (PostgreSQL manual, pg_rewind).
    static let functions = [
        "pg_ls_dir(text,boolean,boolean)", "pg_stat_file(text,boolean)", "pg_read_binary_file(text)",
        "pg_read_binary_file(text,bigint,bigint,boolean)",
    ]

    /// The part of `question` that replicas depend on.
    static func replicationQuestion(replicationUser: String) -> String {
        let role: String = "FROM pg_catalog.pg_roles WHERE rolname = \(ServerWorker.literal(replicationUser))"
        return """
            SELECT 'role "' || rolname || '" may not log in' \(role) AND \(cannotLogIn)
            UNION ALL SELECT 'role "' || rolname || '" may not replicate' \(role) AND NOT (rolreplication OR rolsuper)
            """
    }

    private static let cannotLogIn: String = "(NOT rolcanlogin OR rolconnlimit = 0 OR rolvaliduntil < now())"

    /// One row per right that a role lacks, in words; roles that do not exist are left out.
    static func question(replicationUser: String, rewindUser: String) -> String {
        let rewind = ServerWorker.literal(rewindUser)
        let calls = functions.map { "('pg_catalog.\($0)')" }.joined(separator: ", ")
        return """
            \(replicationQuestion(replicationUser: replicationUser))
            UNION ALL SELECT 'role "' || rolname || '" may not log in' FROM pg_catalog.pg_roles
              WHERE rolname = \(rewind) AND \(cannotLogIn)
            UNION ALL SELECT 'role "' || rolname || '" may not connect to database "' || current_database() || '"' FROM pg_catalog.pg_roles
              WHERE rolname = \(rewind) AND NOT has_database_privilege(oid, current_database(), 'CONNECT')
            UNION ALL SELECT 'role "' || rolname || '" may not call ' || f FROM pg_catalog.pg_roles, (VALUES \(calls)) v (f)
              WHERE rolname = \(rewind) AND NOT has_function_privilege(oid, f, 'EXECUTE')
            """
    }
}
