/// What the objects of one database may do with the state of a session. One session reads it for all (decision 0053).
struct DatabaseSurvey {
    /// A function that may leave state behind that cannot move, directly or through other functions.
    private struct Risk {
        var obstacle: SQLFindings.Obstacle
        var function: String
        /// nil: it concerns every session, for example because a trigger or a view uses it.
        var call: UInt64?
    }

    private static let preamble: String =
        "\(ExtendedQuery.timeouts), \(ExtendedQuery.catalogOnly), pg_catalog.set_config('jit', 'off', true)"

    /// Extensions whose C functions keep nothing in a session that changes a result, apart from settings and what `SQLFindings` knows.
    /// Not among them are `isn` (`isn_weak`), and `tablefunc` and `xml2`, which run SQL that they get as a string.
    private static let statelessExtensions: String = """
        adminpack, amcheck, autoinc, bloom, btree_gin, btree_gist, citext, cube, dblink, dict_int, dict_xsyn, earthdistance, file_fdw, \
        fuzzystrmatch, hstore, insert_username, intagg, intarray, lo, ltree, moddatetime, pageinspect, pg_buffercache, pg_freespacemap, \
        pg_prewarm, pg_stat_statements, pg_surgery, pg_trgm, pg_visibility, pg_walinspect, pgaudit, pgcrypto, pgrowlocks, pgstattuple, \
        plpgsql, postgis, postgres_fdw, refint, seg, sslinfo, tcn, tsm_system_rows, tsm_system_time, unaccent, uuid-ossp, vector
        """
    private static let watchedFunctions: [String] = ["current_setting", "set_config"] + SQLFindings.obstacleFunctions.map(\.name)

    /// Rows of a function's OID and body, of other SQL that may use the state of a session, of code that cannot be examined, or of an
    /// unlogged relation. Aggregates and the constructors of range types are `internal` functions without code of their own.
    private static let objectQuery: String = #"""
        WITH bodies AS (SELECT oid, prosrc || coalesce(pg_get_function_sqlbody(oid), '') AS sql
            FROM pg_proc WHERE oid >= 16384 AND prolang > 13),
          uses(pattern) AS (SELECT ':funcid (' || string_agg(oid::text, '|') || ') ' FROM pg_proc
            WHERE proname = ANY ('{\#(watchedFunctions.joined(separator: ","))}')),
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
        SELECT 'function', oid::text, convert_to(sql, 'UTF8') FROM bodies
          WHERE sql ~* 'set|show|load|execute|\#(watchedFunctions.joined(separator: "|"))'
        UNION ALL SELECT DISTINCT 'other', '', convert_to(sql, 'UTF8') FROM others
        UNION ALL (SELECT 'opaque', '', convert_to(coalesce('extension "' || extname, 'function "' || proname) || '"', 'UTF8')
          FROM pg_proc p JOIN pg_language l ON l.oid = prolang
            LEFT JOIN pg_depend ON classid = 'pg_proc'::regclass AND objid = p.oid AND deptype IN ('e', 'i')
            LEFT JOIN pg_extension e ON e.oid = refobjid AND deptype = 'e'
          WHERE p.oid >= 16384 AND prokind <> 'a' AND lanname NOT IN ('sql', 'plpgsql') AND deptype IS DISTINCT FROM 'i'
            AND (extname = ANY ('{\#(statelessExtensions)}')) IS NOT TRUE ORDER BY 3 LIMIT 1)
        UNION ALL SELECT 'unlogged', oid::text, '' FROM pg_class c WHERE relpersistence = 'u' AND (relkind = 'r'
          OR relkind = 'S' AND NOT EXISTS (SELECT FROM pg_depend
            WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype IN ('a', 'i')))
        """#

    /// $1 lists `OID:MARK`. Rows of a mark, a function that leads to one with that mark, and whether another kind of object uses it.
    /// For a trigger function that is assumed, because its trigger may have been dropped.
    private static let callerQuery: String = #"""
        WITH RECURSIVE f AS MATERIALIZED (SELECT oid, lower(proname) AS name,
              lower(concat_ws(' ', prosrc, pg_get_function_sqlbody(oid), pg_get_expr(proargdefaults, 0))) AS sql
            FROM pg_proc WHERE oid >= 16384 AND prolang > 13),
          r AS (SELECT split_part(e, ':', 2) AS mark, oid, name
              FROM unnest(string_to_array($1, ',')) e JOIN f ON oid = split_part(e, ':', 1)::oid
            UNION SELECT mark, f.oid, f.name FROM r JOIN f ON CASE WHEN strpos(sql, r.name) > 0
              THEN sql ~ (E'\\m' || regexp_replace(r.name, E'\\W', '.', 'g') || E'"?\\s*\\(') END)
        SELECT mark, convert_to(name, 'UTF8'), (EXISTS (SELECT FROM pg_depend
          WHERE refclassid = 'pg_proc'::regclass AND refobjid = r.oid AND classid <> refclassid)
          OR EXISTS (SELECT FROM pg_proc p WHERE p.oid = r.oid AND prorettype IN ('trigger'::regtype, 'event_trigger'::regtype)))::text
        FROM r ORDER BY 2, 1
        """#

    /// From just before the survey.
    private(set) var code: CodeVersion?
    private(set) var names: Set<SettingName> = []
    /// OIDs.
    private(set) var unloggedRelations: [[UInt8]] = []
    /// An extension or a function in a language whose memory cannot be examined.
    private var opaqueCode: String?
    /// Of a view, a policy or a default.
    private var obstacle: SQLFindings.Obstacle?
    private var risks: [Risk] = []

    /// - Parameter then: Gets the survey, or the SQLSTATE of an error.
    static func read(in conversation: Conversation, then: @escaping (DatabaseSurvey?, _ error: String?) -> Void) {
        let steps: [Message] = CodeVersion.query() + ExtendedQuery.query(objectQuery)
        conversation.request(ExtendedQuery.transaction(steps, after: preamble)) { objects in
            guard objects.error == nil else { return then(nil, objects.error) }
            var survey: DatabaseSurvey = DatabaseSurvey()
            survey.code = CodeVersion(row: objects.rows.dropFirst().first)
            let marks: [[UInt8]] = objects.rows.dropFirst(2).compactMap { survey.add(object: $0) }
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
        guard !kind.elementsEqual("opaque".utf8) else {
            opaqueCode = String(decoding: sql, as: UTF8.self)
            return nil
        }
        let found: SQLFindings = SQLScanner.findings(of: sql, source: oid.isEmpty ? .statement : .code)
        names.formUnion(found.changed.union(found.read))
        if oid.isEmpty { obstacle = obstacle ?? found.obstacle }
        guard !oid.isEmpty, let risk = found.changedByMove ?? found.obstacle else { return nil }
        return SQLFindings.Obstacle.allCases.firstIndex(of: risk).map { oid + Array(":\($0)".utf8) }
    }

    private static func risk(of row: [[UInt8]?]) -> Risk? {
        guard row.count == 3, let mark = row[0].flatMap({ Int(String(decoding: $0, as: UTF8.self)) }), let name = row[1],
            SQLFindings.Obstacle.allCases.indices.contains(mark)
        else { return nil }
        let obstacle: SQLFindings.Obstacle = SQLFindings.Obstacle.allCases[mark]
        // These values exist without a call, and the first one may come after the move.
        let concernsAll: Bool = obstacle == .identity || obstacle == .sequenceValue
        // A client may spell other characters in another encoding.
        let isTraceable: Bool = !concernsAll && row[2]?.elementsEqual("false".utf8) == true && name.allSatisfy { $0 < 128 }
        return Risk(obstacle: obstacle, function: String(decoding: name, as: UTF8.self), call: isTraceable ? SQLFindings.hash(name) : nil)
    }

    /// Why a session with these statements cannot move.
    func obstacle(for session: SQLFindings) -> String? {
        if let own = session.obstacle { return "it has \(own.rawValue)" }
        if let opaqueCode { return "\(opaqueCode) of its database may keep state that the proxy cannot see" }
        if let obstacle { return "a view, policy or default of its database may have \(obstacle.rawValue)" }
        return risks.first { $0.call.map(session.mayHaveCalled) != false }
            .map { "function \"\($0.function)\" may have \($0.obstacle.rawValue)" }
    }
}
