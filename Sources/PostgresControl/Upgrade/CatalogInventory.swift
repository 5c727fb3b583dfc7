import ClusterModel

/// What a server has, by name, so that the copies before and after a rehearsed upgrade can be compared.
struct CatalogInventory: Sendable {
    /// With the condition that leaves out what the server derives, and may name differently in another version.
    private static let catalogs: [String: String] = [
        "pg_class": "relkind <> 't' AND relpersistence <> 't' AND relnamespace <> 'pg_toast'::regnamespace",
        "pg_type": "typtype IN ('d', 'e', 'r') OR (typtype = 'b' AND typcategory <> 'A')",
        "pg_constraint": "conparentid = 0 AND conislocal", "pg_trigger": "NOT tgisinternal AND tgparentid = 0",
        "pg_namespace": "nspname !~ '^pg_(toast_)?temp_'", "pg_proc": "true", "pg_operator": "true", "pg_opclass": "true",
        "pg_cast": "true",
        "pg_collation": "true", "pg_conversion": "true", "pg_language": "true", "pg_am": "true", "pg_ts_config": "true",
        "pg_ts_dict": "true", "pg_policy": "true", "pg_rewrite": "rulename <> '_RETURN'", "pg_statistic_ext": "true",
        "pg_extension": "true",
        "pg_event_trigger": "true", "pg_publication": "true", "pg_publication_rel": "true", "pg_foreign_server": "true",
        "pg_user_mapping": "true", "pg_default_acl": "true",
    ]

    private static let clusterItems: String = """
        SELECT format('role %I', rolname) FROM pg_authid WHERE NOT starts_with(rolname, 'pg_')
        UNION ALL SELECT format('the password of role %I', rolname) FROM pg_authid WHERE rolpassword IS NOT NULL
        UNION ALL SELECT format('the membership of %s in %s', member::regrole, roleid::regrole) FROM pg_auth_members WHERE member >= 16384
        UNION ALL SELECT format('database %I', datname) FROM pg_database
        UNION ALL SELECT format('tablespace %I', spcname) FROM pg_tablespace
        UNION ALL SELECT concat('setting ', lower(split_part(unnest(setconfig), '=', 1)), ' of role ' || nullif(setrole, 0)::regrole,
            ' in database ' || (SELECT datname FROM pg_database WHERE oid = setdatabase)) FROM pg_db_role_setting
        UNION ALL SELECT format('replication slot %I', slot_name) FROM pg_replication_slots
        UNION ALL SELECT concat('replication origin ', roname, ' at ' || nullif(remote_lsn, '0/0'))
          FROM pg_replication_origin LEFT JOIN pg_replication_origin_status ON local_id = roident WHERE NOT starts_with(roname, 'pg_')
        """

    private static let subscriptionItems: String = """
        WITH own AS (SELECT * FROM pg_subscription WHERE subdbid = (SELECT oid FROM pg_database WHERE datname = current_database()))
        SELECT concat(CASE WHEN subenabled THEN 'enabled' ELSE 'disabled' END, ' subscription ', subname,
          ' at ' || nullif(remote_lsn, '0/0')) FROM own LEFT JOIN pg_replication_origin_status ON external_id = 'pg_' || own.oid
        UNION ALL SELECT format('table %s of subscription %I', srrelid::regclass, subname)
          FROM pg_subscription_rel JOIN own ON oid = srsubid
        UNION ALL SELECT count(*) || ' large objects' FROM pg_largeobject_metadata
        """

    private var items: Set<String> = []

    /// - Parameter isUsersOnly: Leaves out the objects of `initdb`, which every version has in its own way.
    init(reading sessions: DatabaseSessions, isUsersOnly: Bool) async throws(BastionError) {
        let objects: String = Self.catalogs.sorted { $0.key < $1.key }.map { catalog, condition in
            "SELECT tableoid AS catalog, oid FROM \(catalog) WHERE (\(condition)) AND oid >= \(isUsersOnly ? 16384 : 0)"
        }.joined(separator: " UNION ALL ")
        let batch: String = """
            SELECT i.type || ' ' || i.identity FROM (\(objects)) o, pg_identify_object(o.catalog, o.oid, 0) i WHERE i.identity !~ 'pg_temp';
            \(Self.subscriptionItems)
            """
        items = Set(try await sessions.withoutConversion.run(Self.clusterItems, in: nil, purpose: "list the roles")[0].column)
        for database in try await sessions.names() {
            let tables: [SQLTable] = try await sessions.withoutConversion.run(batch, in: database, purpose: "list the objects")
            items.formUnion(tables.flatMap(\.column).map { "\($0) in database \"\(database)\"" })
        }
    }

    func missing(in other: CatalogInventory) -> [String] {
        let present: Set<String> = Set(other.items.map(Self.comparable))
        return items.filter { !present.contains(Self.comparable(item: $0)) }.sorted()
    }

    /// A new keyword changes which names are quoted, and which types are qualified: version 17 writes `json` for `pg_catalog.json`.
    private static func comparable(item: String) -> String { item.replacing("pg_catalog.", with: "").replacing("\"", with: "") }
}
