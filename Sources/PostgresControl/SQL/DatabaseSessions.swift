import ClusterModel

/// Short sessions in each database of one server.
struct DatabaseSessions: Sendable {
    /// Limit: of a batch that recovery cancels.
    private static let conflictAttempts: Int = 10

    /// libpq's parameters; `dbname` is where the databases are listed.
    let parameters: [String: String]

    init(parameters: [String: String]) { self.parameters = parameters }

    /// For reading names that need not be valid in any encoding.
    var withoutConversion: DatabaseSessions { DatabaseSessions(parameters: parameters.merging(["client_encoding": "SQL_ASCII"]) { $1 }) }

    /// - Parameter database: nil for any.
    func session(in database: String?) -> SQLSession {
        let own: [String: String] = parameters.merging(database.map { ["dbname": $0] } ?? [:]) { $1 }
        return SQLSession(label: "database", database: database == nil ? .withFallback : .exact) { own }
    }

    /// Those that accept connections.
    func names() async throws(BastionError) -> [String] {
        let question: String = "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY 1"
        return try await run(question, in: nil, purpose: "list the databases").first?.column ?? []
    }

    /// One table for each statement. An error says "could not" followed by `purpose`.
    @discardableResult
    func run(
        _ batch: String, in database: String?, purpose: String, within timeout: Duration = .seconds(300)
    ) async throws(BastionError) -> [SQLTable] {
        let session: SQLSession = session(in: database)
        do {
            let tables: [SQLTable] = try await Self.run(batch, on: session, within: timeout)
            await session.close()
            return tables
        } catch {
            await session.close()
            throw error.error("could not \(purpose)" + (database.map { " in database \"\($0)\"" } ?? ""))
        }
    }

    /// Repeats what a recovery conflict has canceled. That happens only on a standby, where a batch changes nothing.
    static func run(_ batch: String, on session: SQLSession, within timeout: Duration) async throws(SQLFailure) -> [SQLTable] {
        for _ in 1..<conflictAttempts {
            do { return try await session.run(batch, within: timeout) } catch {
                guard error.message.contains("conflict with recovery") else { throw error }
            }
        }
        return try await session.run(batch, within: timeout)
    }
}
