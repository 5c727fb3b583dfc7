/// The settings and the identity of a session, as its server reports them. Values are in the client encoding.
struct SessionSettings: Equatable {
    struct Setting: Equatable {
        var value: [UInt8]
        /// What `RESET` restores.
        var resetValue: [UInt8]
        /// nil for a custom setting that no library defines.
        var bootValue: [UInt8]?
        var isSetBySession: Bool
        /// It comes from the server's files, and says how the server logs or commits, not what a statement returns.
        var isServersOwn: Bool = false
        /// The server's files or defaults give it.
        var isFromServer: Bool = false
    }

    enum Comparison: Equatable {
        case equal
        /// A session that logs in with these values has the same defaults.
        case needsDefaults([SettingName: [UInt8]])
        case differs(String)
    }

    /// PostgreSQL lists neither setting of the identity, and the proxy's queries need their own timeout, `search_path` and `jit`.
    /// Setting NULL for the transaction shows what `RESET` restores. The login role may see more settings than the present one.
    static let identityQuery: String = """
        SELECT pg_catalog.current_setting('statement_timeout'), pg_catalog.set_config('statement_timeout', NULL, true),
          pg_catalog.set_config('statement_timeout', '5s', true), pg_catalog.current_setting('session_authorization'),
          pg_catalog.concat(pg_catalog.to_regrole(pg_catalog.quote_ident(session_user))::pg_catalog.oid, ' ',
            pg_catalog.to_regrole(pg_catalog.quote_ident(current_user))::pg_catalog.oid),
          pg_catalog.current_setting('role'), pg_catalog.set_config('role', NULL, true), pg_catalog.set_config('role', 'none', true),
          pg_catalog.current_setting('search_path'), pg_catalog.set_config('search_path', NULL, true), \(ExtendedQuery.catalogOnly),
          pg_catalog.current_setting('jit'), pg_catalog.set_config('jit', NULL, true), pg_catalog.set_config('jit', 'off', true)
        """

    /// Rows of a name, value, reset value, boot value, context and source. A setting without a row has its boot value, or does not exist.
    /// $1 lists custom settings.
    static let query: String = """
        WITH s AS (SELECT lower(name COLLATE "C") AS name, setting, reset_val, boot_val, context, source
            FROM pg_show_all_settings()),
          c(name) AS (SELECT unnest(string_to_array(convert_from($1, 'UTF8'), ',')))
        SELECT convert_to(name, 'UTF8'), setting, reset_val, coalesce(boot_val, ''), context, source FROM s
          WHERE context NOT IN ('internal', 'postmaster', 'sighup') AND (source <> 'default' OR reset_val <> boot_val OR name IN (TABLE c))
          AND name NOT IN ('transaction_isolation', 'transaction_read_only', 'transaction_deferrable', 'statement_timeout', 'search_path', 'jit')
        UNION ALL SELECT convert_to(name, 'UTF8'), current_setting(name), set_config(name, NULL, true),
          NULL, '', '' FROM c WHERE current_setting(name, true) IS NOT NULL AND name NOT IN (SELECT name FROM s)
        """

    private static let serverSources: Set<String> = ["default", "environment variable", "configuration file", "command line", "override"]
    private static let serverPrefixes: [String] = [
        "log_", "track_", "wal_", "jit_", "commit_", "compute_query_id", "update_process_title", "max_stack_depth", "deadlock_timeout",
        "dynamic_library_path", "extension_control_path", "temp_file_limit",
    ]
    private static let role: SettingName = Array("role".utf8)

    private var settings: [SettingName: Setting] = [:]
    private var sessionUser: [UInt8] = []
    private var roleOIDs: [UInt8] = []

    init() {}

    /// nil unless `rows` are those of `identityQuery` and `query`.
    init?(rows: some Collection<[[UInt8]?]>) {
        guard let identity = rows.first?.map({ $0 ?? [] }), identity.count == 14 else { return nil }
        (sessionUser, roleOIDs) = (identity[3], identity[4])
        for (name, column) in [("statement_timeout", 0), ("search_path", 8), ("jit", 11)] {
            let (value, reset): ([UInt8], [UInt8]) = (identity[column], identity[column + 1])
            settings[Array(name.utf8)] = Setting(value: value, resetValue: reset, isSetBySession: value != reset)
        }
        settings[Self.role] = Setting(value: identity[5], resetValue: identity[6], isSetBySession: true)
        for row in rows.dropFirst() {
            guard row.count == 6, let name = row[0] else { return nil }
            settings[name] = Self.setting(named: String(decoding: name, as: UTF8.self), row: row)
        }
    }

    private static func setting(named name: String, row: [[UInt8]?]) -> Setting {
        let (value, reset): ([UInt8], [UInt8]) = (row[1] ?? [], row[2] ?? [])
        // SET LOCAL leaves an empty value behind, which differs from none.
        guard let boot = row[3] else { return Setting(value: value, resetValue: reset, isSetBySession: value != reset || reset.isEmpty) }
        let source: String = String(decoding: row[5] ?? [], as: UTF8.self)
        let needsSuperuser: Bool = row[4]?.starts(with: "superuser".utf8) == true
        // Safety: a session that kept the old server's `synchronous_commit` would not follow the cluster's later changes.
        let isOwn: Bool =
            name == "synchronous_commit" || (needsSuperuser && (name.contains(".") || serverPrefixes.contains { name.hasPrefix($0) }))
        let isFromServer: Bool = serverSources.contains(source)
        // Some settings are shown in another form than they are stored in.
        return Setting(
            value: source == "session" ? value : reset, resetValue: reset, bootValue: boot, isSetBySession: source == "session",
            isServersOwn: isOwn && isFromServer, isFromServer: isFromServer)
    }

    /// Those that the other server may know only as placeholders, because it has not loaded their library.
    var customNames: [SettingName] { settings.keys.filter { $0.contains(UInt8(ascii: ".")) } }

    /// Names and values for `set_config`. Later values are read in the encoding that is in force then, and a role, even the default
    /// one, may lack privileges.
    var assignments: [[[UInt8]]] {
        let encoding: SettingName = Array("client_encoding".utf8)
        let names: [SettingName] = settings.filter { $0.value.isSetBySession && $0.key != Self.role }.keys.sorted {
            $0 == encoding || ($1 != encoding && $0.lexicographicallyPrecedes($1))
        }
        return [[Self.role, Array("none".utf8)]] + names.map { [$0, settings[$0]?.value ?? []] }
            + [[Array("session_authorization".utf8), sessionUser], [Self.role, settings[Self.role]?.value ?? []]]
    }

    /// - Parameters:
    ///   - new: Of a session that has been given `assignments`.
    ///   - asked: The custom settings that both sessions were asked for.
    func compare(with new: SessionSettings, asked: Set<SettingName>) -> Comparison {
        var defaults: [SettingName: [UInt8]] = [:]
        var differing: SettingName?
        for name in Set(settings.keys).union(new.settings.keys).sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            let isCustom: Bool = name.contains(UInt8(ascii: "."))
            let (was, isNow): (Setting?, Setting?) = (settings[name], new.settings[name])
            let bothAreServers: Bool = [was, isNow].allSatisfy { $0.map { $0.isServersOwn } ?? true }
            guard !bothAreServers, !(was?.isServersOwn == true && isCustom) else { continue }
            guard let old = was ?? (isCustom ? nil : isNow?.atBootValue) else {
                // A library that only the new session has loaded brings its settings with it.
                if asked.contains(name), isNow?.isFromServer != true { differing = name }
                continue
            }
            let other: Setting? = isNow ?? (isCustom ? nil : old.atBootValue)
            if other?.resetValue != old.resetValue {
                defaults[name] = old.resetValue
            } else if other?.value != old.value {
                differing = name
            }
        }
        if !defaults.isEmpty { return .needsDefaults(defaults) }
        if let differing { return .differs(Self.difference(in: differing)) }
        return (sessionUser, roleOIDs) == (new.sessionUser, new.roleOIDs) ? .equal : .differs("its role has been replaced")
    }

    static func difference(in name: SettingName) -> String {
        "the setting \"\(String(decoding: name, as: UTF8.self))\" would have another value"
    }
}

extension SessionSettings.Setting {
    fileprivate var atBootValue: Self? { bootValue.map { Self(value: $0, resetValue: $0, bootValue: $0, isSetBySession: false) } }
}
