import AccessRules
import ClusterModel
import Synchronization

/// Looks up roles, free connection slots and commits for the proxies, on a connection that no action or health check waits for.
final class CredentialReader: Sendable {
    private static let timeout: Duration = .seconds(2)
    /// Limit: lookups that wait for the connection.
    private static let maximumWaiting: Int = 1024

    /// One row for each role that `$1` is a member of. The cast truncates the name as PostgreSQL does at login.
    private static let statement: String = """
        WITH RECURSIVE own AS (SELECT oid FROM pg_catalog.pg_authid WHERE rolname = $1::pg_catalog.text::pg_catalog.name),
          roles(oid) AS (SELECT oid FROM own UNION SELECT m.roleid FROM pg_catalog.pg_auth_members m JOIN roles r ON m.member = r.oid)
        SELECT a.rolname, CASE WHEN own.oid = a.oid THEN a.rolpassword END, own.oid = a.oid AND a.rolvaliduntil < pg_catalog.now(),
          own.oid = a.oid AND a.rolsuper
        FROM roles JOIN pg_catalog.pg_authid a USING (oid), own
        """

    private static let slotStatement: String = """
        SELECT pg_catalog.current_setting('max_connections')::int - count(*),
          pg_catalog.current_setting('superuser_reserved_connections')::int
            + coalesce(pg_catalog.current_setting('reserved_connections', true)::int, 0)
        FROM pg_catalog.pg_stat_get_activity(NULL) WHERE backend_type = $1
        """

    private let session: SQLSession
    private let waiting: Atomic<Int> = Atomic(0)

    init(input: PostgresSettingsInput) {
        session = SQLSession(label: "credentials") {
            LocalConnection.parameters(input, timeout: CredentialReader.timeout, inheriting: "client_min_messages")
        }
    }

    /// - Returns: nil if the server did not answer within 2 s.
    func commits(_ subject: CommitQuestion.Subject) async -> CommitAnswer? {
        defer { waiting.subtract(1, ordering: .relaxed) }
        guard waiting.add(1, ordering: .relaxed).newValue <= CredentialReader.maximumWaiting else { return nil }
        do {
            let tables: [SQLTable] = try await session.run(
                CommitQuery.batch(for: subject), preparation: CommitQuery.preparation, by: .after(Self.timeout))
            return CommitQuery.read(tables, for: subject)
        } catch {
            return error.kind == .notConnected ? .notServing : nil
        }
    }

    /// - Returns: nil if the server did not answer within 2 s.
    func freeSlots() async -> FreeSlots? {
        do {
            let row: [String?]? = try await session.run(statement: Self.slotStatement, value: "client backend", by: .after(Self.timeout))
                .rows.first
            let numbers: [Int] = row?.compactMap { $0.flatMap { Int($0) } } ?? []
            return numbers.count == 2 ? FreeSlots(ordinary: numbers[0] - numbers[1], total: numbers[0]) : nil
        } catch {
            return nil
        }
    }

    /// - Returns: nil if the server did not answer within 2 s.
    func credentials(of role: String) async -> RoleCredentials? {
        // libpq would cut the name at a zero byte, and look up another role.
        guard !role.utf8.contains(0) else { return RoleCredentials(secret: nil, isExpired: false, memberOf: []) }
        let deadline: Deadline = .after(CredentialReader.timeout)
        defer { waiting.subtract(1, ordering: .relaxed) }
        guard waiting.add(1, ordering: .relaxed).newValue <= CredentialReader.maximumWaiting else { return nil }
        do {
            let rows: [[String?]] = try await session.run(statement: CredentialReader.statement, value: role, by: deadline).rows
            return RoleCredentials(
                secret: rows.compactMap { $0[1] }.first.map { Secret($0) }, isExpired: rows.contains { $0[2] == "t" },
                memberOf: Set(rows.compactMap { $0[0] }), isSuperuser: rows.contains { $0[3] == "t" })
        } catch {
            return nil
        }
    }
}
