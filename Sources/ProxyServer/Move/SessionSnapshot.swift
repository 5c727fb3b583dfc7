import NIOCore

/// The state of an idle session that another server can be given (PX15). Text is in the session's client encoding.
struct SessionSnapshot: Equatable {
    private struct Statement: Equatable {
        var name: [UInt8]
        var text: [UInt8]
        var parameterTypes: [UInt32]
        /// It was made by the SQL command PREPARE, which `text` is.
        var isFromSQL: Bool
    }

    /// The bodies of functions that may change a setting, from each such word to the end of its statement.
    static let functionQuery: String = """
        SELECT DISTINCT m[1] FROM pg_catalog.pg_proc p, pg_catalog.regexp_matches(
            p.prosrc || coalesce(pg_catalog.pg_get_function_sqlbody(p.oid), ''), $r$((?:['$;]\\s*)?\\mset(?:_config|seed)?\\M[^;]*)$r$, 'gi') m
        WHERE p.oid >= 16384
        """

    /// Rows of a kind, a name, a value and parameter types. $1 lists the custom settings that the session may have.
    static let stateQuery: String = """
        WITH s AS (SELECT name, setting, source FROM pg_catalog.pg_settings)
        SELECT 'setting', name, setting, '' FROM s
            WHERE source = 'session' AND name NOT IN ('transaction_isolation', 'transaction_read_only', 'transaction_deferrable')
        UNION ALL SELECT 'custom', n, pg_catalog.current_setting(n, true), ''
            FROM pg_catalog.unnest(pg_catalog.string_to_array($1, ',')) n WHERE n NOT IN (SELECT pg_catalog.lower(name) FROM s)
        UNION ALL SELECT 'identity', 'session_authorization', pg_catalog.current_setting('session_authorization'), ''
        UNION ALL SELECT 'identity', 'role', pg_catalog.current_setting('role'), ''
        UNION ALL SELECT CASE WHEN from_sql THEN 'prepare' ELSE 'parse' END, name, statement,
            pg_catalog.array_to_string(parameter_types::pg_catalog.oid[], ' ')
            FROM pg_catalog.pg_prepared_statements WHERE name <> '\(ExtendedQuery.ownStatement)'
        UNION ALL SELECT 'obstacle', 'it listens on a channel', '', '' WHERE EXISTS (SELECT FROM pg_catalog.pg_listening_channels())
        UNION ALL SELECT 'obstacle', 'it has a held cursor', '', '' WHERE EXISTS (SELECT FROM pg_catalog.pg_cursor() WHERE is_holdable)
        UNION ALL SELECT 'obstacle', 'it holds an advisory lock', '', ''
            WHERE EXISTS (SELECT FROM pg_catalog.pg_lock_status() WHERE locktype = 'advisory' AND pid = pg_catalog.pg_backend_pid())
        UNION ALL SELECT 'obstacle', 'it has temporary objects', '', '' WHERE EXISTS (SELECT FROM pg_catalog.pg_depend
            WHERE refclassid = 'pg_catalog.pg_namespace'::pg_catalog.regclass AND refobjid = pg_catalog.pg_my_temp_schema())
        """

    /// Why the session cannot move; nil if it can.
    private(set) var obstacle: String?
    private var settings: [[[UInt8]]] = []
    private var identity: [[[UInt8]]] = []
    private var statements: [Statement] = []

    init(obstacle: String? = nil) { self.obstacle = obstacle }

    /// Takes a row of `stateQuery`.
    mutating func add(row: [[UInt8]?]?) {
        guard let row, row.count == 4, let kind = row[0].map({ String(decoding: $0, as: UTF8.self) }), let name = row[1] else {
            obstacle = "its state could not be read"
            return
        }
        guard let value = row[2] else { return }
        switch kind {
        // Later values are read in the encoding that is in force then.
        case "setting": settings.insert([name, value], at: name.elementsEqual("client_encoding".utf8) ? 0 : settings.count)
        // SET LOCAL leaves an empty value behind, which differs from none.
        case "custom" where value.isEmpty: settings.append([name, value])
        case "custom": obstacle = "it has the custom setting \"\(String(decoding: name, as: UTF8.self))\""
        case "identity": identity.insert([name, value], at: name.elementsEqual("role".utf8) ? identity.count : 0)
        case "prepare", "parse":
            let types: [UInt32] = (row[3] ?? []).split(separator: 32).compactMap { UInt32(String(decoding: $0, as: UTF8.self)) }
            statements.append(Statement(name: name, text: value, parameterTypes: types, isFromSQL: kind == "prepare"))
        default: obstacle = String(decoding: name, as: UTF8.self)
        }
    }

    /// What gives a new session this state, in one transaction.
    var restoration: [Message] {
        var messages: [Message] = [ExtendedQuery.parse(text: Array("SELECT pg_catalog.set_config($1, $2, false)".utf8))]
        for pair in settings + identity { messages += ExtendedQuery.run(parameters: pair) }
        for statement in statements {
            // The text of a PREPARE is the whole query string. Parse refuses one with further commands, so none runs twice.
            messages +=
                statement.isFromSQL
                ? [ExtendedQuery.parse(text: statement.text)] + ExtendedQuery.run()
                : [ExtendedQuery.parse(name: statement.name, text: statement.text, parameterTypes: statement.parameterTypes)]
        }
        return messages + [ExtendedQuery.sync]
    }
}
