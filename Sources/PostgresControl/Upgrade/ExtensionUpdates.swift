import ClusterModel

/// What `pg_upgrade`'s script `update_extensions.sql` does, in the rehearsal and after the upgrade.
struct ExtensionUpdates: Sendable {
    struct Failure: Sendable {
        var database: String
        var statement: String
        /// It names the extension and the database.
        var error: BastionError
    }

    private static let outdated: String = "FROM pg_available_extensions WHERE installed_version <> default_version"

    /// Of the new version.
    let sessions: DatabaseSessions

    /// An update that fails changes nothing, and does not prevent the others.
    func run() async throws(BastionError) -> [Failure] {
        let question: String = "SELECT quote_ident(name) \(Self.outdated) ORDER BY 1"
        var failures: [Failure] = []
        for database in try await sessions.names() {
            for name in try await sessions.run(question, in: database, purpose: "list the extensions")[0].column {
                let statement: String = "ALTER EXTENSION \(name) UPDATE"
                do { try await sessions.run(statement, in: database, purpose: "update extension \(name)") } catch {
                    failures.append(Failure(database: database, statement: statement, error: error))
                }
            }
        }
        return failures
    }

    /// The indexes of a `CatalogCopy` consist of zeros, on which a script that uses its extension's tables would fail.
    func rehearse() async throws(BastionError) -> [Failure] {
        let question: String = """
            SELECT c.oid::regclass FROM pg_class c JOIN pg_depend d ON d.classid = c.tableoid AND d.objid = c.oid AND d.deptype = 'e'
              JOIN pg_extension e ON e.oid = d.refobjid WHERE c.relkind IN ('r', 'm') AND e.extname IN (SELECT name \(Self.outdated))
            """
        for database in try await sessions.names() {
            for table in try await sessions.run(question, in: database, purpose: "list the extensions' tables")[0].column {
                try await sessions.run("REINDEX TABLE " + table, in: database, purpose: "reindex the copy of \(table)")
            }
        }
        return try await run()
    }
}
