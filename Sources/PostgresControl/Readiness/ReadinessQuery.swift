import ClusterModel

/// What the readiness check asks a new session, and what the answer means.
struct ReadinessQuery: Sendable {
    /// Settings whose next value names files.
    private static let fileSettings: [String] = [
        "shared_preload_libraries", "session_preload_libraries", "dynamic_library_path", "ssl", "ssl_cert_file", "ssl_key_file",
        "ssl_ca_file", "ssl_crl_file",
    ]
    /// String settings with such a name, those of extensions included, may hold a secret: only whether they are set is reported.
    private static let secretPattern: String = "command|conninfo|passphrase|[.]"

    struct Answer: Sendable {
        var problems: [Readiness.Problem] = []
        /// Changes with the running settings: at a start, a reload, `ALTER DATABASE SET` and `ALTER ROLE SET`.
        var settingsGeneration: String = ""
        var areFilesValid: Bool = true
        /// What the configuration files say of `fileSettings`.
        var nextValues: [String: String] = [:]
        /// Values that a reload could not apply: they are invalid, or only need a restart.
        var unappliedValues: [String] = []
        var configFile: String = ""
        /// The configuration files, those of access rules included.
        var files: Set<String> = []
    }

    /// The answer to `settingsBatch`.
    struct Settings: Sendable {
        var libraryDirectory: String
        /// Incomplete while the files cannot be parsed, because some values are read from them.
        var values: [String: String]
    }

    /// Settings that our own session overrides (source `client`) are taken from the files. On a Unix socket, `tcp_*` always read as 0.
    static let settingsBatch: String = """
        SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR';
        WITH files AS MATERIALIZED (SELECT lower(name) AS name, setting FROM pg_file_settings WHERE applied),
          chosen AS (SELECT s.name, s.vartype, s.boot_val,
              CASE WHEN s.source = 'client' THEN f.setting WHEN s.name ^@ 'tcp_' THEN s.reset_val ELSE s.setting END AS raw,
              CASE WHEN s.source = 'client' THEN f.setting WHEN s.name ^@ 'tcp_' THEN s.reset_val
                ELSE current_setting(s.name) END AS shown
            FROM pg_settings s LEFT JOIN files f ON f.name = lower(s.name)
            WHERE s.source IN ('configuration file', 'command line', 'client'))
        SELECT name, CASE WHEN vartype = 'string' AND name ~ '\(secretPattern)' THEN 'set' ELSE left(shown, 200) END
        FROM chosen WHERE raw <> coalesce(boot_val, '') AND raw <> '(disabled)'
        """

    let batch: String

    init(version: PostgresVersion, replicationUser: String) {
        let names: String = ReadinessQuery.fileSettings.map { "'\($0)'" }.joined(separator: ", ")
        let ident: String =
            version.hasIdentView
            ? "UNION ALL SELECT 'ident', line_number, error FROM pg_ident_file_mappings WHERE error IS NOT NULL" : ""
        // A rule that has both a type and an error, such as `hostssl` without TLS, only cannot match.
        batch = """
            SELECT current_setting('config_file'), current_setting('hba_file'), current_setting('ident_file'),
              concat(pg_postmaster_start_time(), pg_conf_load_time(), ARRAY(SELECT xmin FROM pg_db_role_setting)),
              current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
                - coalesce(current_setting('reserved_connections', true)::int, 0),
              (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid());
            SELECT sourcefile, sourceline, lower(name), CASE WHEN error IS NOT NULL OR lower(name) IN (\(names)) THEN setting END, error
            FROM pg_file_settings ORDER BY seqno;
            SELECT 'hba', line_number, error FROM pg_hba_file_rules WHERE error IS NOT NULL AND type IS NULL \(ident);
            \(ServiceRights.replicationQuestion(replicationUser: replicationUser))
            """
    }

    /// nil when the tables are not those of `settingsBatch`.
    static func readSettings(tables: [SQLTable]) -> Settings? {
        guard tables.count == 2, let directory = tables[0].value else { return nil }
        let values: [String: String] = tables[1].rows.reduce(into: [:]) { (settings: inout [String: String], row: [String?]) in
            if row.count == 2, let name = row[0], SettingsComparison.isCompared(name: name) { settings[name] = row[1] }
        }
        return Settings(libraryDirectory: directory, values: values)
    }

    /// nil when the tables are not those of `batch`.
    static func read(tables: [SQLTable]) -> Answer? {
        guard tables.count == 4, let row = tables[0].rows.first?.map({ $0 ?? "" }), row.count == 6 else { return nil }
        var answer: Answer = Answer(settingsGeneration: row[3], configFile: row[0], files: [row[0], row[1], row[2]])
        for entry in tables[1].rows where entry.count == 5 { read(fileSetting: entry, into: &answer) }
        answer.areFilesValid = answer.problems.isEmpty
        for rule in tables[2].rows where rule.count == 3 {
            let isHBA: Bool = rule[0] == "hba"
            let error: Substring = ServerMessage.withoutQuotedWord(text: (rule[2] ?? "")[...])
            let message: String = "\(row[isHBA ? 1 : 2]), line \(rule[1] ?? "?"): \(error)"
            answer.problems.append(Readiness.Problem(message: message, blocksRestart: isHBA, blocksPromotion: isHBA))
        }
        if let limit = Int(row[4]), let used = Int(row[5]), used >= limit {
            let message: String = "new clients are refused: all \(limit) connection slots for ordinary roles are in use"
            answer.problems.append(Readiness.Problem(message: message, blocksRestart: false, blocksPromotion: false))
        }
        if let missingRight = tables[3].value {
            let message: String = "replicas cannot connect: \(missingRight)"
            answer.problems.append(Readiness.Problem(message: message, blocksRestart: false, blocksPromotion: true))
        }
        return answer
    }

    /// PostgreSQL does not translate the errors in `pg_file_settings`.
    private static func read(fileSetting row: [String?], into answer: inout Answer) {
        if let file = row[0] { answer.files.insert(file) }
        if let name = row[2], fileSettings.contains(name), let value = row[3] { answer.nextValues[name] = value }
        guard let error = row[4], !error.contains("without restarting the server") else { return }
        guard error != "setting could not be applied" else { return answer.unappliedValues.append("\(row[2] ?? "")=\(row[3] ?? "")") }
        let place: String = row[0].map { "\($0), line \(row[1] ?? "?"): " } ?? ""
        let message: String = "\(place)\(error)\(row[2].map { " \"\($0)\"" } ?? ""); PostgreSQL ignores every reload"
        answer.problems.append(Readiness.Problem(message: message, blocksRestart: true, blocksPromotion: true))
    }
}
