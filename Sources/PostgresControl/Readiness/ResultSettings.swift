import ClusterModel

/// SE13: a server's settings that change the results of statements, as a session without settings of its own gets them.
struct ResultSettings: Sendable {
    private static let names: String = """
        array_nulls, backslash_quote, bytea_output, datestyle, default_text_search_config, default_transaction_isolation, \
        extra_float_digits, gin_fuzzy_search_limit, intervalstyle, lc_monetary, lc_numeric, lc_time, quote_all_identifiers, \
        row_security, search_path, session_replication_role, standard_conforming_strings, timezone, timezone_abbreviations, \
        transform_null_equals, xmlbinary, xmloption
        """
    private static let timeout: Duration = .seconds(5)

    /// Where this session, its role or its database hides the server's value, that is taken from the files. Custom settings may hold
    /// secrets, so only their names and one checksum leave the server. Those of extensions and those that pgbastion writes are left out.
    private static func batch(settingsFile: String) -> String {
        """
        SELECT EXISTS (SELECT FROM pg_file_settings WHERE applied);
        WITH files AS MATERIALIZED (SELECT lower(name) AS name, setting FROM pg_file_settings WHERE applied)
        SELECT lower(s.name), CASE s.name WHEN 'DateStyle' THEN upper(value) ELSE value END
        FROM pg_settings s LEFT JOIN files f ON f.name = lower(s.name),
          LATERAL (SELECT CASE WHEN source IN ('client', 'database', 'user', 'database user', 'global')
            THEN coalesce(f.setting, boot_val) ELSE s.setting END AS value) v
        WHERE lower(s.name) = ANY ('{\(names)}');
        SELECT coalesce(left(string_agg(name, ', ' ORDER BY name), 100) || ' with checksum ' || left(encode(sha256(convert_to(
            string_agg(name || '=' || setting, chr(10) ORDER BY name), current_setting('server_encoding'))), 'hex'), 6), 'none')
        FROM (SELECT lower(name) COLLATE "C" AS name, setting FROM pg_file_settings
          WHERE applied AND sourcefile <> \(ServerWorker.literal(settingsFile))) f
        WHERE name LIKE '%.%' AND name !~ '^(pgbastion|auto_explain|pg_stat_[a-z]+|pgaudit|plpgsql)[.]'
          AND split_part(name, '.', 1) NOT IN (SELECT lower(split_part(name, '.', 1)) FROM pg_settings WHERE name LIKE '%.%');
        \(OutputPlugins.question)
        """
    }

    var values: [String: String]
    /// Names and a checksum of the custom settings, such as `app.region`, in the operator's files.
    var custom: String
    var plugins: OutputPlugins

    /// nil if the server does not answer, or its files cannot be parsed.
    static func read(input: PostgresSettingsInput) async -> ResultSettings? {
        let sessions: DatabaseSessions = DatabaseSessions(parameters: LocalConnection.parameters(input, timeout: timeout))
        let tables: [SQLTable]
        do {
            tables = try await sessions.run(batch(settingsFile: input.settingsFile), in: nil, purpose: "read the settings", within: timeout)
        } catch {
            // The readiness check reports a server that refuses sessions.
            return nil
        }
        guard tables.count == 4, tables[0].value == "t", let custom = tables[2].value, let search = tables[3].rows.first else { return nil }
        var values: [String: String] = [:]
        for row in tables[1].rows { values[row[0] ?? ""] = row[1] }
        return ResultSettings(values: values, custom: custom, plugins: OutputPlugins(row: search, dataDirectory: input.dataDirectory))
    }

    func add(to dependencies: inout DataDependencies) {
        dependencies.settings = values
        dependencies.values["the set of custom settings in PostgreSQL's files"] = custom
    }
}
