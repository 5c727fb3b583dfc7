/// What the objects of one database may do with the state of a session. One session reads it for all (decision 0053).
struct DatabaseSurvey {
    /// A function that may leave state behind that cannot move, directly or through other functions.
    private struct Risk {
        var obstacle: SQLFindings.Obstacle
        var function: String
        /// nil: a trigger, a view or the like uses it, so any session may have called it.
        var call: UInt64?
    }

    private static let preamble: String =
        "\(ExtendedQuery.timeouts), \(ExtendedQuery.catalogOnly), pg_catalog.set_config('jit', 'off', true)"

    /// Rows of a function's OID, of SQL that may use a setting, or of an unlogged relation. The numbers are the OIDs of `current_setting`,
    /// `set_config` and `setseed`.
    private static let objectQuery: String = #"""
        WITH bodies AS (SELECT oid, prosrc || coalesce(pg_get_function_sqlbody(oid), '') AS sql
            FROM pg_proc WHERE oid >= 16384 AND prolang > 13),
          uses(pattern) AS (VALUES (':funcid (2077|3294|2078|1599) ')),
          others(sql) AS (
            SELECT pg_get_ruledef(oid) FROM pg_rewrite, uses
              WHERE oid >= 16384 AND concat(ev_qual, ev_action) ~ pattern
            UNION ALL SELECT pg_get_expr(e, polrelid)
              FROM pg_policy, uses, LATERAL (VALUES (polqual), (polwithcheck)) v(e) WHERE e::text ~ pattern
            UNION ALL SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef, uses WHERE adbin::text ~ pattern
            UNION ALL SELECT pg_get_constraintdef(oid) FROM pg_constraint, uses WHERE conbin::text ~ pattern
            UNION ALL SELECT pg_get_triggerdef(oid) FROM pg_trigger, uses WHERE tgqual::text ~ pattern
            UNION ALL SELECT typdefault FROM pg_type, uses WHERE typdefaultbin::text ~ pattern
            UNION ALL SELECT pg_get_function_arguments(oid) FROM pg_proc, uses
              WHERE oid >= 16384 AND proargdefaults::text ~ pattern
            UNION ALL SELECT 'SHOW "' || split_part(c, '=', 1) || '"'
              FROM pg_db_role_setting, unnest(setconfig) c
              WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database())))
        SELECT 'function', oid::text, convert_to(sql, 'UTF8') FROM bodies WHERE sql ~* 'set|show|load|execute|dblink'
        UNION ALL SELECT DISTINCT 'other', '', convert_to(sql, 'UTF8') FROM others
        UNION ALL SELECT 'unlogged', oid::text, '' FROM pg_class c WHERE relpersistence = 'u' AND (relkind = 'r'
          OR relkind = 'S' AND NOT EXISTS (SELECT FROM pg_depend
            WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype IN ('a', 'i')))
        """#

    /// $1 lists `OID:MARK`. Rows of a mark, a function that leads to one with that mark, and whether another kind of object uses it.
    private static let callerQuery: String = #"""
        WITH RECURSIVE f AS MATERIALIZED (SELECT oid, lower(proname) AS name,
              lower(prosrc || coalesce(pg_get_function_sqlbody(oid), '')) AS sql
            FROM pg_proc WHERE oid >= 16384 AND prolang > 13),
          r AS (SELECT split_part(e, ':', 2) AS mark, oid, name
              FROM unnest(string_to_array($1, ',')) e JOIN f ON oid = split_part(e, ':', 1)::oid
            UNION SELECT mark, f.oid, f.name FROM r JOIN f ON CASE WHEN strpos(sql, r.name) > 0
              THEN sql ~ (E'\\m' || regexp_replace(r.name, E'\\W', '.', 'g') || E'"?\\s*\\(') END)
        SELECT mark, convert_to(name, 'UTF8'), (EXISTS (SELECT FROM pg_depend
          WHERE refclassid = 'pg_proc'::regclass AND refobjid = r.oid AND classid <> refclassid))::text
        FROM r ORDER BY 2, 1
        """#

    private(set) var names: Set<SettingName> = []
    /// OIDs.
    private(set) var unloggedRelations: [[UInt8]] = []
    private var readsComputedName: Bool = false
    /// Of a view, a policy or a default.
    private var obstacle: SQLFindings.Obstacle?
    private var risks: [Risk] = []

    /// - Parameter then: Gets the survey, or the SQLSTATE of an error.
    static func read(in conversation: Conversation, then: @escaping (DatabaseSurvey?, _ error: String?) -> Void) {
        conversation.request(ExtendedQuery.transaction(ExtendedQuery.query(objectQuery), after: preamble)) { objects in
            guard objects.error == nil else { return then(nil, objects.error) }
            var survey: DatabaseSurvey = DatabaseSurvey()
            let marks: [[UInt8]] = objects.rows.dropFirst().compactMap { survey.add(object: $0) }
            guard !marks.isEmpty else { return then(survey, nil) }
            let query: [Message] = ExtendedQuery.query(callerQuery, parameters: [Array(marks.joined(separator: [UInt8(ascii: ",")]))])
            conversation.request(ExtendedQuery.transaction(query, after: preamble)) { callers in
                survey.risks = callers.rows.dropFirst().compactMap(risk)
                then(callers.error == nil ? survey : nil, callers.error)
            }
        }
    }

    /// - Returns: `OID:MARK` for a function whose callers must be found.
    private mutating func add(object row: [[UInt8]?]) -> [UInt8]? {
        guard row.count == 3, let kind = row[0], let oid = row[1], let sql = row[2] else { return nil }
        guard !kind.elementsEqual("unlogged".utf8) else {
            unloggedRelations.append(oid)
            return nil
        }
        let found: SQLFindings = SQLScanner.findings(of: sql, source: oid.isEmpty ? .statement : .code)
        names.formUnion(found.changed.union(found.read))
        readsComputedName = readsComputedName || found.readsComputedName
        if oid.isEmpty { obstacle = obstacle ?? found.obstacle }
        guard !oid.isEmpty, let risk = found.obstacle ?? (found.runsDynamicSQL ? .dynamicSQL : nil) else { return nil }
        return SQLFindings.Obstacle.allCases.firstIndex(of: risk).map { oid + Array(":\($0)".utf8) }
    }

    private static func risk(of row: [[UInt8]?]) -> Risk? {
        guard row.count == 3, let mark = row[0].flatMap({ Int(String(decoding: $0, as: UTF8.self)) }), let name = row[1],
            SQLFindings.Obstacle.allCases.indices.contains(mark)
        else { return nil }
        // A client may spell other characters in another encoding.
        let isTraceable: Bool = row[2]?.elementsEqual("false".utf8) == true && name.allSatisfy { $0 < 128 }
        return Risk(
            obstacle: SQLFindings.Obstacle.allCases[mark], function: String(decoding: name, as: UTF8.self),
            call: isTraceable ? SQLFindings.hash(name) : nil)
    }

    /// Why a session with these statements cannot move.
    func obstacle(for session: SQLFindings) -> String? {
        // Dynamic SQL can change any setting unseen. That matters only where the settings that are read are unknown too.
        let countsDynamicSQL: Bool = readsComputedName || session.readsComputedName
        if let own = session.obstacle ?? (session.runsDynamicSQL && countsDynamicSQL ? .dynamicSQL : nil) {
            return "it has \(own.rawValue)"
        }
        if let obstacle { return "a view, policy or default of its database may have \(obstacle.rawValue)" }
        return risks.first { ($0.obstacle != .dynamicSQL || countsDynamicSQL) && $0.call.map(session.mayHaveCalled) != false }
            .map { "function \"\($0.function)\" may have \($0.obstacle.rawValue)" }
    }
}
