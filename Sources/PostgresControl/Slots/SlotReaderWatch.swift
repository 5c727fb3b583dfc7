import AccessRules
import ClusterModel
import Synchronization

/// PX19: finds the functions and views that read a logical slot, so that the proxies hold the answers of their callers.
///
/// Replicas look too: the proxies then know the names before a new primary has its first session.
final class SlotReaderWatch: Sendable {
    /// Limit: a list of this length stands for all names, or all roles.
    private static let listLimit: Int = 256

    /// Rows of `name` and `role`. The name is NULL for a reader that a statement need not spell, such as an operator or a default.
    ///
    /// PostgreSQL records no dependency on a built-in function or in a function's text. A slot can be read only in its own database, and
    /// only with the attribute REPLICATION or SUPERUSER, which SET ROLE or SECURITY DEFINER may lend.
    private static let query: String = #"""
        SET jit = off;
        WITH RECURSIVE calls(pattern) AS (SELECT ':funcid (' || string_agg(oid::text, '|') || ') ' FROM pg_proc
            WHERE proname ~ '^pg_logical_slot_\w+_changes$' AND oid < 16384),
          own AS MATERIALIZED (SELECT tableoid AS catalog, oid, lower(proname) AS name, lower(prosrc) AS body, prosqlbody FROM pg_proc
            WHERE oid >= 16384 AND NOT pg_is_other_temp_schema(pronamespace)),
          readers(catalog, oid, name) AS (
            SELECT catalog, oid, name FROM own, calls WHERE body ~ 'pg_logical_slot_\w+_changes' OR prosqlbody::text ~ pattern
            UNION SELECT c.tableoid, c.oid, lower(relname) FROM pg_rewrite w JOIN pg_class c ON c.oid = ev_class, calls
              WHERE w.oid >= 16384 AND relpersistence <> 't' AND ev_action::text ~ pattern
            UNION SELECT users.* FROM readers r, LATERAL (
              SELECT catalog, oid, name FROM own WHERE CASE WHEN r.name <> '' AND strpos(body, r.name) > 0
                THEN r.name ~ '\W' OR body ~ ('\m' || regexp_replace(r.name, '\W', '', 'g') || '\M') END
              UNION ALL SELECT coalesce(c.tableoid, classid), coalesce(c.oid, objid), lower(coalesce(relname, proname, ''))
              FROM pg_depend LEFT JOIN pg_proc p ON classid = p.tableoid AND objid = p.oid
                LEFT JOIN pg_rewrite w ON classid = w.tableoid AND objid = w.oid LEFT JOIN pg_class c ON c.oid = ev_class
              WHERE refclassid = r.catalog AND refobjid = r.oid AND deptype = 'n'
                AND relpersistence IS DISTINCT FROM 't' AND pg_is_other_temp_schema(pronamespace) IS NOT TRUE) users),
          privileged AS MATERIALIZED (SELECT a.oid FROM pg_authid a WHERE rolsuper OR rolreplication OR EXISTS (
            SELECT FROM readers r JOIN pg_proc p ON (r.catalog, r.oid) = (p.tableoid, p.oid)
            WHERE prosecdef AND has_function_privilege(a.oid, p.oid, 'EXECUTE')))
        (SELECT DISTINCT 'name', CASE WHEN name ~ '^[a-z0-9_]+$' THEN name END FROM readers ORDER BY 2 LIMIT \#(listLimit))
        UNION ALL (SELECT 'role', rolname FROM pg_authid a WHERE rolcanlogin AND EXISTS (SELECT FROM readers)
          AND EXISTS (SELECT FROM privileged p WHERE pg_has_role(a.oid, p.oid, 'MEMBER')) ORDER BY 2 LIMIT \#(listLimit))
        """#

    private let input: PostgresSettingsInput
    private let check: BackgroundCheck = BackgroundCheck()
    private let state: Mutex<(readers: [SlotReaders], took: Duration)> = Mutex(([], .zero))

    init(input: PostgresSettingsInput) { self.input = input }

    /// Sorted by database. The last result stands while the server does not answer.
    var readers: [SlotReaders] { state.withLock { $0.readers } }

    func startIfDue(server: ServerFacts) {
        let databases: [String] = Set(server.slots.carried.compactMap(\.database)).sorted()
        let (known, took): ([SlotReaders], Duration) = state.withLock { $0 }
        guard !databases.isEmpty || !known.isEmpty else { return }
        // Limit: a large catalog is read less often.
        check.startIfDue(interval: max(.seconds(server.isInRecovery ? 10 : 2), min(took * 20, .seconds(30)))) { [self] in
            let start: ContinuousClock.Instant = .now
            var found: [SlotReaders] = []
            for database in databases {
                do throws(BastionError) {
                    if let readers = try await read(database: database) { found.append(readers) }
                } catch {
                    found += self.readers.filter { $0.database == database }
                }
            }
            state.withLock { [found] in $0 = (found, start.duration(to: .now)) }
        }
    }

    private func read(database: String) async throws(BastionError) -> SlotReaders? {
        let sessions: DatabaseSessions = DatabaseSessions(parameters: LocalConnection.parameters(input, timeout: .seconds(10)))
        let rows: [[String?]] =
            try await sessions.run(Self.query, in: database, purpose: "find the readers of slots", within: .seconds(12)).last?.rows ?? []
        func list(kind: String) -> [String]? {
            let values: [String?] = rows.filter { $0[0] == kind }.map { $0[1] }
            return values.count == Self.listLimit || values.contains(nil) ? nil : values.compactMap { $0 }
        }
        return rows.isEmpty ? nil : SlotReaders(database: database, names: list(kind: "name"), roles: list(kind: "role"))
    }
}
