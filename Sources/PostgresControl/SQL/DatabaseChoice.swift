/// Which databases a session tries, beginning with the one in its parameters.
enum DatabaseChoice: Sendable {
    /// For work that belongs to one database, such as a logical slot.
    case exact
    /// The database of `postgresql.connect_dsn` may not exist yet.
    case withFallback
    /// Prefers a database in which the role may read files. The primary grants that in its own database, which may be another one.
    case withFileAccess

    struct Attempt: Sendable, Hashable {
        let database: String
        /// The connection is kept only if this query returns true.
        var condition: String?
    }

    static let standard: String = "postgres"
    /// An idle session in this database would block `CREATE DATABASE`.
    static let template: String = "template1"

    static func candidates(for database: String) -> [String] { [database] + [standard, template].filter { $0 != database } }

    /// Whether a connection error with this SQLSTATE may depend on the database: it does not exist, accepts no connections, or
    /// `pg_hba.conf` or a missing privilege excludes the role.
    static func mayTryNext(after state: String) -> Bool { ["3D000", "55000", "28000", "42501"].contains(state) }

    func attempts(for database: String) -> [Attempt] {
        let names: [String] = self == .exact ? [database] : DatabaseChoice.candidates(for: database)
        let plain: [Attempt] = names.map { Attempt(database: $0) }
        guard self == .withFileAccess, database != DatabaseChoice.standard else { return plain }
        let condition: String = "SELECT has_function_privilege('pg_catalog.pg_read_binary_file(text)', 'EXECUTE')"
        return names.map { Attempt(database: $0, condition: condition) } + plain
    }
}
