import NIOCore

/// The state of an idle session, which another server's session is given and then compared with (PX15).
struct SessionSnapshot: Equatable {
    struct Statement: Equatable {
        var name: [UInt8]
        /// In the client encoding.
        var text: [UInt8]
        var parameterTypes: [UInt32]
        /// It was made by the SQL command PREPARE, which `text` is.
        var isFromSQL: Bool
        /// As in `Answers.descriptions`. It has the origin of each column too, and a replica has the same OIDs.
        var description: [UInt8] = []

        /// The text of a PREPARE is the whole query string. Parse refuses one with further commands, so none runs twice.
        var preparation: [Message] {
            isFromSQL
                ? [ExtendedQuery.parse(text: text)] + ExtendedQuery.run()
                : [ExtendedQuery.parse(name: name, text: text, parameterTypes: parameterTypes)]
        }
    }

    struct Unnamed: Equatable {
        /// The body of the client's Parse message.
        var parse: [UInt8]
        var description: [UInt8]
    }

    /// Rows of a kind, a name, a text and parameter types. $1 lists unlogged relations, which a replica has without their rows.
    private static let objectQuery: String = """
        SELECT CASE WHEN from_sql THEN 'prepare' ELSE 'parse' END, name, statement,
            array_to_string(parameter_types::oid[], ' ')
          FROM pg_prepared_statement() WHERE name <> '\(ExtendedQuery.ownStatement)'
        UNION ALL SELECT '', '', '', '' WHERE set_config('lock_timeout', '500ms', true) = ''
        UNION ALL SELECT 'obstacle', 'it listens on a channel', '', '' FROM pg_listening_channels()
        UNION ALL SELECT 'obstacle', 'it has a held cursor', '', '' FROM pg_cursor() WHERE is_holdable
        UNION ALL SELECT 'obstacle', 'it holds an advisory lock', '', ''
          WHERE EXISTS (SELECT FROM pg_lock_status() WHERE locktype = 'advisory' AND pid = pg_backend_pid())
        UNION ALL SELECT 'obstacle', 'it has temporary objects', '', '' WHERE EXISTS (SELECT FROM pg_depend
          WHERE refclassid = 'pg_namespace'::regclass AND refobjid = pg_my_temp_schema())
        UNION ALL SELECT 'obstacle', concat('the switchover empties the unlogged relation ', r::regclass), '', ''
          FROM unnest(string_to_array($1, ',')::oid[]) r WHERE pg_relation_size(r) > 0
        """

    /// The custom settings that were asked for.
    var names: Set<SettingName> = []
    var settings: SessionSettings = SessionSettings()
    /// In the order of their names.
    var statements: [Statement] = []
    /// nil if there is none, or it cannot move.
    var unnamed: Unnamed?
    var reported: ReportedParameters = ReportedParameters()
    /// Why the session cannot move; nil if it can.
    var obstacle: String?

    init(obstacle: String? = nil) { self.obstacle = obstacle }

    /// One transaction, which reads everything but the descriptions. Its last row is a `CodeVersion`.
    static func reading(names: Set<SettingName>, unloggedRelations: [[UInt8]], since code: CodeVersion? = nil) -> [Message] {
        func list(_ entries: some Sequence<[UInt8]>) -> [UInt8] { Array(entries.joined(separator: [UInt8(ascii: ",")])) }
        let settings: [Message] = ExtendedQuery.query(SessionSettings.query, parameters: [list(names)])
        let objects: [Message] = ExtendedQuery.query(objectQuery, parameters: [list(unloggedRelations)])
        return ExtendedQuery.transaction(settings + objects + CodeVersion.query(since: code), after: SessionSettings.identityQuery)
    }

    /// nil unless `rows` answer `reading`, without its last row.
    init?(names: Set<SettingName>, rows: [[[UInt8]?]]) {
        guard let settings = SessionSettings(rows: rows.prefix { $0.count != 4 }) else { return nil }
        (self.names, self.settings) = (names, settings)
        for row in rows.drop(while: { $0.count != 4 }) {
            guard row.count == 4, let kind = row[0].map({ String(decoding: $0, as: UTF8.self) }), let name = row[1] else { return nil }
            guard kind != "obstacle" else {
                obstacle = obstacle ?? String(decoding: name, as: UTF8.self)
                continue
            }
            let types: [UInt32] = (row[3] ?? []).split(separator: 32).compactMap { UInt32(String(decoding: $0, as: UTF8.self)) }
            statements.append(Statement(name: name, text: row[2] ?? [], parameterTypes: types, isFromSQL: kind == "prepare"))
        }
        statements.sort { $0.name.lexicographicallyPrecedes($1.name) }
    }

    var descriptionRequests: [Message] { statements.map { ExtendedQuery.describe(name: $0.name) } }
}
