import ClusterModel
import Host
import PostgresControl

/// What becomes of PostgreSQL's settings in Patroni's `parameters` and `recovery_conf`. The server's values must not change, so what its
/// files say takes precedence over what Patroni was told.
package struct PatroniParameterRules {
    private typealias Setting = ConfigurationDraft.Setting

    private static let slotLimit: String = "max_slot_wal_keep_size"
    /// pgbastion's settings file would replace these, wherever they are set.
    private static let replaced: [String] = [slotLimit, "restore_command", "wal_sender_timeout"]
    /// Patroni passes these on the command line, and ignores them in the local configuration.
    private static let dynamicOnly: Set<String> = Set(PostgresParameterRules.commandLine + ["track_commit_timestamp", "wal_keep_size"])

    private let source: PatroniSource
    /// What `postgresql.conf` and its includes say; nil if they cannot be read.
    private let written: [String: String]?
    /// What `ALTER SYSTEM` has set.
    private let altered: [String: String]

    package init(source: PatroniSource) {
        self.source = source
        let sections: [JSONValue] = [source.local, source.dynamic].flatMap { configuration in
            ["parameters", "recovery_conf"].compactMap { configuration["postgresql"]?[$0] }
        }
        let names: Set<String> = Set(sections.flatMap { $0.members ?? [] }.map { $0.name.lowercased() })
            .union(Self.replaced + ["unix_socket_directories"])
        let (configFile, dataDirectory) = source.hasLocalServer ? (source.configFile, source.dataDirectory) : (nil, nil)
        written = configFile.flatMap { PatroniFiles.settings(named: names, in: $0) }
        altered = dataDirectory.flatMap { PatroniFiles.settings(named: names, in: $0 + "/postgresql.auto.conf") } ?? [:]
    }

    /// What must be written although Patroni has no key for it. Its keys may replace these.
    var implicitSettings: [ConfigurationDraft.Setting] {
        // PostgreSQL's default, unlike pgbastion's, never invalidates a slot.
        var settings: [Setting] = [.entry("postgresql.parameters", name: Self.slotLimit, value: "-1")]
        for name in Self.replaced {
            if let value = written?[name], !value.isEmpty, given(name, in: source.local) == nil {
                settings.append(.entry("postgresql.parameters", name: name, value: value))
            }
            if let value = altered[name] { settings.append(.entry("postgresql.local_parameters", name: name, value: value)) }
        }
        return settings + connection
    }

    func verdict(on key: PatroniKey) -> KeyVerdict {
        guard key.path.count == 3, let given = key.value.scalarText else { return .unsupported("a setting must be a single value") }
        let name: String = key.path[2].lowercased()
        if SettingScope(name: name) == .reserved { return reservedVerdict(name: name, value: given) }
        if name == "wal_keep_segments" { return .notNeeded("PostgreSQL no longer has it; wal_keep_size stays in postgresql.conf") }
        if !key.isDynamic, Self.dynamicOnly.contains(name) { return .notNeeded("Patroni reads it only from the dynamic configuration") }
        // Patroni writes recovery settings only on replicas.
        let isRecoverySetting: Bool = key.path[1] == "recovery_conf" || name == "restore_command"
        if let written, written[name] == nil, !isRecoverySetting { return .notNeeded("Patroni has not applied it to this server") }
        let isOverridden: Bool = key.isDynamic && !Self.dynamicOnly.contains(name) && self.given(name, in: source.local) != nil
        var value: String = isOverridden || isRecoverySetting ? given : written?[name] ?? given
        if name == PostgresParameterRules.walLevel, ["hot_standby", "archive"].contains(value) { value = "replica" }
        let own: Setting = .entry("postgresql.local_parameters", name: name, value: altered[name] ?? value)
        guard key.isDynamic, SettingScope(name: name) != .node else {
            return isOverridden ? .notNeeded("the local configuration overrides it") : .carried(own)
        }
        let shared: Setting = .entry("postgresql.parameters", name: name, value: value)
        guard altered[name] != nil, !PostgresParameterRules.commandLine.contains(name) else { return .carried(shared) }
        return .carried(shared, own, remark: "this node keeps its value from ALTER SYSTEM")
    }

    private func reservedVerdict(name: String, value: String) -> KeyVerdict {
        switch name {
        case "hot_standby", "wal_log_hints", "cluster_name", "port", "listen_addresses", "primary_conninfo", "primary_slot_name",
            "recovery_target_timeline":
            return .notNeeded("pgbastion sets it")
        case "synchronous_standby_names":
            if source.isSynchronous || value.isEmpty { return .notNeeded("pgbastion sets it") }
            return .unsupported("pgbastion would clear it; turn on Patroni's synchronous_mode before the migration")
        case "restart_after_crash", "wal_receiver_timeout", "wal_retrieve_retry_interval", "idle_replication_slot_timeout":
            return .unsupported("pgbastion sets its own value")
        case _ where name.hasPrefix("recovery_target"): return .unsupported("a replica always follows the primary")
        default: return .kept("it stays in this node's postgresql.conf")
        }
    }

    private func given(_ name: String, in configuration: JSONValue) -> String? {
        configuration.member(at: "postgresql.parameters")?.members?.first { $0.name.lowercased() == name }?.value.scalarText
    }

    /// The daemon connects over the server's first socket directory, which may be relative to the data directory.
    private var connection: [Setting] {
        let name: String = "unix_socket_directories"
        let listed: String = altered[name] ?? written?[name] ?? given(name, in: source.local) ?? given(name, in: source.dynamic) ?? ""
        let first: String? = listed.split(whereSeparator: { $0 == "," || $0 == " " }).first.map(String.init)
        let directory: String? = first.flatMap { path in path.hasPrefix("/") ? path : source.dataDirectory.map { "\($0)/\(path)" } }
        let pairs: [String] = [
            directory.map { "host=\(Paths.absolute($0))" },
            source.postgresql("database")?.scalarText.map { "dbname='\($0.escaping("'\\", with: "\\"))'" },
        ].compactMap(\.self)
        return pairs.isEmpty ? [] : [.text("postgresql.connect_dsn", pairs.joined(separator: " "))]
    }
}
