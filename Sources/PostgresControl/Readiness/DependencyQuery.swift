import ClusterModel

/// SE13: the statements that find a server's `DataDependencies`.
///
/// - Source: PostgreSQL manual, "Log-Shipping Standby Servers", "ALTER COLLATION" and "Dictionaries".
struct DependencyQuery: Sendable {
    /// Limit: databases that are opened, and collations that are tried in each. One of every locale, and of every provider, comes first.
    static let maximumDatabases: Int = 100
    private static let maximumCollations: Int = 100

    let version: PostgresVersion

    /// Six tables: missing files; databases; paths whose change is a reason to look again; the library directory and search path;
    /// databases whose indexes were built with another version of their collation; and the time zone data.
    var clusterBatch: String {
        let stale: String =
            version.hasDatabaseCollationVersion ? "datcollversion <> pg_database_collation_actual_version(oid)" : "false"
        let locale: String = version.hasDatabaseCollationVersion ? "datcollate, datcollversion" : "datcollate"
        let places: String = """
            WITH spaces AS (SELECT oid, spcname, CASE oid WHEN 1663 THEN 'base' ELSE
                  format('pg_tblspc/%s/PG_\(version.major)_%s', oid, (pg_control_system()).catalog_version_no) END AS path
                FROM pg_tablespace WHERE oid <> 1664),
              bases AS (SELECT d.*, format('%s/%s', s.path, d.oid) AS path FROM pg_database d JOIN spaces s ON s.oid = d.dattablespace
                WHERE datallowconn AND datconnlimit <> -2)
            """
        return """
            \(places) SELECT format('files of tablespace "%s"', spcname) FROM spaces WHERE (pg_stat_file(path, true)).size IS NULL
              UNION ALL SELECT format('files of database "%s"', datname) FROM bases
                WHERE (pg_stat_file(path || '/PG_VERSION', true)).size IS NULL;
            \(places) SELECT datname FROM bases WHERE NOT datistemplate
              ORDER BY row_number() OVER (PARTITION BY \(locale) ORDER BY oid), oid LIMIT \(Self.maximumDatabases);
            \(places) SELECT path FROM spaces UNION (SELECT format('%s/%s', s.path, b.oid) FROM spaces s, bases b LIMIT 500)
              UNION SELECT setting || suffix FROM pg_config JOIN (VALUES ('PKGLIBDIR', ''), ('SHAREDIR', '/extension'),
                ('SHAREDIR', '/tsearch_data')) v (name, suffix) USING (name)
              UNION SELECT \(Self.zoneDirectory) || '/' || area FROM unnest(\(Self.zoneAreas)) area;
            SELECT setting, current_setting('dynamic_library_path') FROM pg_config WHERE name = 'PKGLIBDIR';
            SELECT datname FROM pg_database WHERE datallowconn AND \(stale) ORDER BY 1 LIMIT 3;
            \(Self.timeZones)
            """
    }

    /// PostgreSQL uses either the operating system's time zone data or its own.
    private static let zoneDirectory: String = """
        coalesce((SELECT substring(setting FROM '--with-system-tzdata=([^'' ]+)') FROM pg_config WHERE name = 'CONFIGURE'),
          (SELECT setting || '/timezone' FROM pg_config WHERE name = 'SHAREDIR'))
        """
    /// The other files are aliases, or name the machine's own zone.
    private static let zoneAreas: String = "'{Africa,America,Antarctica,Asia,Atlantic,Australia,Europe,Indian,Pacific}'::text[]"

    /// A name with a dot is a package manager's temporary file.
    private static let timeZones: String = """
        WITH RECURSIVE root AS MATERIALIZED (SELECT \(zoneDirectory) || '/' AS path),
          zones(name) AS (SELECT unnest(\(zoneAreas))
            UNION ALL SELECT name || '/' || entry FROM root, zones, unnest(CASE WHEN (pg_stat_file(path || name, true)).isdir
              THEN ARRAY(SELECT pg_ls_dir(path || name, true, false)) END) entry WHERE strpos(entry, '.') = 0)
        SELECT 'checksum ' || left(encode(sha256(string_agg(CASE WHEN NOT (pg_stat_file(path || name, true)).isdir
            THEN pg_read_binary_file(path || name, 0, 65536, true) END, '' ORDER BY name COLLATE "C")), 'hex'), 8)
        FROM root, zones
        """

    /// Four tables: names and values; libraries; collations in use, with their SQL name, OID and recorded version; missing files.
    var databaseBatch: String {
        """
        \(defaultCollation) UNION ALL \(Self.extensions) UNION ALL \(Self.dictionaries);
        SELECT DISTINCT probin FROM pg_proc WHERE oid >= 16384 AND prolang = 13 ORDER BY 1 LIMIT 100;
        \(Self.collations);
        \(Self.missingFiles)
        """
    }

    /// `pg_depend` has no rows for a pinned collation, such as `unicode`, whose OID is below 12000. It is searched for in the catalogs.
    private static let collations: String = """
        SELECT collname, c.oid::regcollation::text AS quoted, c.oid, collversion FROM pg_collation c
        WHERE collprovider IN ('c', 'i') AND (c.oid IN (SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass)
          OR c.oid < 12000 AND collprovider = 'i' AND (c.oid IN (SELECT attcollation FROM pg_attribute WHERE NOT attisdropped
              UNION SELECT unnest(indcollation) FROM pg_index UNION SELECT typcollation FROM pg_type
              UNION SELECT unnest(partcollation) FROM pg_partitioned_table UNION SELECT rngcollation FROM pg_range)
            OR EXISTS (SELECT FROM (\(expressions)) e (tree) WHERE strpos(tree, ':collOid ' || c.oid || ' ') > 0)))
        ORDER BY row_number() OVER (PARTITION BY collprovider ORDER BY c.oid), c.oid LIMIT \(maximumCollations)
        """

    /// The stored expressions that can have a `COLLATE` clause.
    private static let expressions: String = """
        SELECT concat(indexprs, indpred) FROM pg_index UNION ALL SELECT conbin::text FROM pg_constraint
        UNION ALL SELECT adbin::text FROM pg_attrdef UNION ALL SELECT partexprs::text FROM pg_partitioned_table
        UNION ALL SELECT concat(polqual, polwithcheck) FROM pg_policy UNION ALL SELECT tgqual::text FROM pg_trigger
        UNION ALL SELECT ev_action::text FROM pg_rewrite WHERE oid >= 16384
        UNION ALL SELECT prosqlbody::text FROM pg_proc WHERE oid >= 16384
        """

    static let missingFiles: String = """
        SELECT DISTINCT format('files of tablespace "%s" in database "%s"', t.spcname, d.datname)
        FROM pg_class c JOIN pg_database d ON d.datname = current_database()
          JOIN pg_tablespace t ON t.oid = CASE c.reltablespace WHEN 0 THEN d.dattablespace ELSE c.reltablespace END
        WHERE c.oid >= 16384 AND c.relpersistence = 'p' AND pg_relation_filepath(c.oid) IS NOT NULL
          AND (pg_stat_file(pg_relation_filepath(c.oid), true)).size IS NULL
        """

    /// The version of a collation, and how it sorts: an edited locale file keeps the version, and `C.UTF-8` has none.
    static func describe(collation: String, version: String) -> String {
        """
        concat_ws(', ', 'version ' || \(version), 'sort order ' ||
          (SELECT to_hex(hashtext(string_agg(n::text, ',' ORDER BY chr(n) || chr(97 + n % 3) COLLATE \(collation), n)))
            FROM generate_series(32, CASE getdatabaseencoding() WHEN 'UTF8' THEN 1119 ELSE 126 END) n
            WHERE n <= 126 OR n BETWEEN 161 AND 383 OR n BETWEEN 945 AND 969 OR n >= 1040))
        """
    }

    /// Before version 15, a database has no version of its own; all collations of the C library share one.
    private var defaultCollation: String {
        let actual: String =
            version.hasDatabaseCollationVersion
            ? "pg_database_collation_actual_version(oid)"
            : """
            (SELECT pg_collation_actual_version(c.oid) FROM pg_collation c WHERE collprovider = 'c' AND collversion IS NOT NULL
              AND datcollate !~* '^(c|posix|c[.].*)$' LIMIT 1)
            """
        return """
            SELECT format('the collation of database "%s"', datname), \(Self.describe(collation: "\"default\"", version: actual))
            FROM pg_database WHERE datname = current_database()
            """
    }

    /// The installed version of each extension in use. That of `plpgsql` never changes.
    private static let extensions: String = """
        SELECT format('extension "%s"', extname), coalesce('version ' || default_version, 'not installed')
        FROM pg_extension LEFT JOIN pg_available_extensions ON name = extname
        WHERE extname <> 'plpgsql'
        """

    /// The files of the users' text search dictionaries.
    private static let dictionaries: String = """
        SELECT format('text search file "%s"', file), coalesce('checksum ' || left(encode(sha256(pg_read_binary_file(
            (SELECT setting FROM pg_config WHERE name = 'SHAREDIR') || '/tsearch_data/' || file, 0, 16777216, true)), 'hex'), 8),
            'not installed')
        FROM (SELECT DISTINCT m[2] || CASE m[1] WHEN 'afffile' THEN '.affix' WHEN 'stopwords' THEN '.stop' WHEN 'synonyms' THEN '.syn'
              WHEN 'rules' THEN '.rules' ELSE CASE tmplname WHEN 'thesaurus' THEN '.ths' ELSE '.dict' END END AS file
            FROM pg_ts_dict d JOIN pg_ts_template t ON t.oid = dicttemplate,
              regexp_matches(dictinitoption, '(dictfile|afffile|stopwords|synonyms|rules) = .([a-z0-9_]+)', 'g') m
            WHERE d.oid >= 16384) files
        """
}
