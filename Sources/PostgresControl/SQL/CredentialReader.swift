import AccessRules
import ClusterModel
import Synchronization

/// Looks up roles, free connection slots and commits for the proxies, on a connection that no action or health check waits for.
final class CredentialReader: Sendable {
    private struct Lookup {
        var role: String
        var continuation: CheckedContinuation<RoleCredentials?, Never>
    }

    private static let unknownRole: RoleCredentials = RoleCredentials(secret: nil, isExpired: false, memberOf: [])
    private static let timeout: Duration = .seconds(2)
    /// Limit: lookups that wait for the connection.
    private static let maximumWaiting: Int = 1024
    /// Limit: roles of one statement.
    private static let batchSize: Int = 128

    /// One row for each role that a name in `$1` is a member of. The cast truncates a name as PostgreSQL does at login. The array keeps
    /// the planner from reading all memberships.
    private static let statement: String = """
        SELECT asked.number, own.rolpassword, own.rolvaliduntil < pg_catalog.now(), own.rolsuper, granted.name
        FROM pg_catalog.unnest($1::pg_catalog.text[]) WITH ORDINALITY asked (name, number)
        JOIN pg_catalog.pg_authid own ON own.rolname = asked.name::pg_catalog.name,
        LATERAL (
          WITH RECURSIVE roles (oid) AS (
            SELECT own.oid
            UNION SELECT pg_catalog.unnest(ARRAY(SELECT m.roleid FROM pg_catalog.pg_auth_members m WHERE m.member = r.oid)) FROM roles r)
          SELECT pg_catalog.pg_get_userbyid(oid) FROM roles) granted (name)
        """

    private static let slotStatement: String = """
        SELECT pg_catalog.current_setting('max_connections')::int - count(*),
          pg_catalog.current_setting('superuser_reserved_connections')::int
            + coalesce(pg_catalog.current_setting('reserved_connections', true)::int, 0)
        FROM pg_catalog.pg_stat_get_activity(NULL) WHERE backend_type = $1
        """

    private let session: SQLSession
    private let waiting: Atomic<Int> = Atomic(0)
    /// Those that have arrived while a statement runs; nil while none does.
    private let lookups: Mutex<[Lookup]?> = Mutex(nil)

    init(input: PostgresSettingsInput) {
        session = SQLSession(label: "credentials") {
            var parameters: [String: String] = LocalConnection.parameters(
                input, timeout: CredentialReader.timeout, inheriting: "client_min_messages")
            // The planner overestimates a recursive query, and compiling one takes far longer than running it.
            parameters["options", default: ""] += " -c jit=off"
            return parameters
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

    /// Lookups that arrive while a statement runs share the next one.
    ///
    /// - Returns: nil if the server did not answer a statement within 2 s.
    func credentials(of role: String) async -> RoleCredentials? {
        // libpq would cut the name at a zero byte, and look up another role.
        guard !role.utf8.contains(0) else { return Self.unknownRole }
        defer { waiting.subtract(1, ordering: .relaxed) }
        guard waiting.add(1, ordering: .relaxed).newValue <= CredentialReader.maximumWaiting else { return nil }
        // Safety: a name that the database's encoding cannot represent fails its statement, and any client can send one.
        guard role.utf8.allSatisfy({ $0 < 0x80 }) else { return await read(roles: [role])?.first }
        return await withCheckedContinuation { continuation in
            let isFirst: Bool = lookups.withLock { lookups in
                let earlier: [Lookup]? = lookups
                lookups = (earlier ?? []) + [Lookup(role: role, continuation: continuation)]
                return earlier == nil
            }
            if isFirst { Task { await self.answerLookups() } }
        }
    }

    private func answerLookups() async {
        while let batch = takeBatch() {
            let found: [RoleCredentials]? = await read(roles: batch.map(\.role))
            for (index, lookup) in batch.enumerated() { lookup.continuation.resume(returning: found?[index]) }
        }
    }

    private func takeBatch() -> [Lookup]? {
        lookups.withLock { lookups in
            let all: [Lookup] = lookups ?? []
            lookups = all.isEmpty ? nil : Array(all.dropFirst(Self.batchSize))
            return all.isEmpty ? nil : Array(all.prefix(Self.batchSize))
        }
    }

    /// - Returns: One value for each role.
    private func read(roles: [String]) async -> [RoleCredentials]? {
        let names: String = roles.map { "\"" + $0.escaping("\"\\", with: "\\") + "\"" }.joined(separator: ",")
        var found: [RoleCredentials] = Array(repeating: Self.unknownRole, count: roles.count)
        do throws(SQLFailure) {
            for row in try await session.run(statement: Self.statement, value: "{\(names)}", by: .after(Self.timeout)).rows {
                guard let number = row[0].flatMap({ Int($0) }), found.indices.contains(number - 1), let name = row[4] else { return nil }
                found[number - 1].secret = row[1].map { Secret($0) }
                found[number - 1].isExpired = row[2] == "t"
                found[number - 1].isSuperuser = row[3] == "t"
                found[number - 1].memberOf.insert(name)
            }
            return found
        } catch {
            // Source: untranslatable_character, in "PostgreSQL Error Codes".
            return error.state == "22P05" && roles.count == 1 ? [Self.unknownRole] : nil
        }
    }
}
