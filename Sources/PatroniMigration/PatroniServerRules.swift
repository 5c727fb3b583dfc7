import ClusterModel

/// What becomes of each key in Patroni's section `postgresql`.
struct PatroniServerRules {
    private typealias Setting = ConfigurationDraft.Setting

    /// Patroni ignores these in the dynamic configuration.
    private static let localOnly: Set<String> = [
        "connect_address", "proxy_address", "listen", "config_dir", "data_dir", "pgpass", "authentication",
    ]

    let source: PatroniSource
    package let parameters: PatroniParameterRules

    func verdict(on key: PatroniKey) -> KeyVerdict {
        guard key.path.count > 1 else { return .unknown }
        let name: String = key.path[1]
        if name == "parameters" { return parameters.verdict(on: key) }
        if key.isDynamic, Self.localOnly.contains(name) { return .notNeeded("Patroni reads it only from the local configuration") }
        if key.isDynamic, source.local["postgresql"]?[name] != nil { return .notNeeded("the local configuration overrides it") }
        switch name {
        case "name": return .kept("node.name")
        case "data_dir", "bin_dir": return .kept("postgresql.\(name)")
        case "config_dir", "config_base_name", "custom_conf": return .kept("the server keeps its configuration files")
        case "database": return .kept("postgresql.connect_dsn")
        case "listen": return listenVerdict
        case "connect_address":
            let port: Int? = PatroniAddress(key.text, defaultPort: 5432)?.port
            return port == source.listen?.port
                ? .kept("node.address") : .unsupported("other nodes connect to the port of postgresql.listen")
        case "authentication": return authenticationVerdict(on: key)
        case "pg_hba", "pg_ident": return .kept("the primary's \(name).conf becomes the cluster's; change it with `pgbastion hba set`")
        case "recovery_conf": return parameters.verdict(on: key)
        case "callbacks": return callbackVerdict(on: key)
        case "pre_promote":
            return .carried(
                .list("hooks.before_promotion", CommandWords.split(key.text)), .plain("hooks.before_promotion_required", "true"),
                .plain("hooks.promotion_time_limit", "30s"), remark: "it now gets three arguments")
        case "before_stop": return .unsupported("there is no such hook; fencing never waits for a script")
        case "create_replica_methods", "create_replica_method": return methodsVerdict
        case "basebackup": return baseBackupVerdict(on: key)
        case "use_pg_rewind", "pg_rewind", "remove_data_directory_on_rewind_failure", "remove_data_directory_on_diverged_timelines":
            return .notNeeded("a diverged node is always rewound, or else cloned with its old data kept aside")
        case "use_slots": return .notNeeded("members always have slots")
        case "pgpass", "use_unix_socket", "use_unix_socket_repl", "pg_ctl_timeout", "proxy_address":
            return .notNeeded("it concerns Patroni's own connections")
        case "bin_name": return .unsupported("the programs must have PostgreSQL's names")
        case "krbsrvname": return .unsupported("members authenticate with SCRAM")
        default:
            if methodNames.contains(name) { return method(named: name) == nil ? Self.unknownMethod : .kept("postgresql.clone.methods") }
            return source.postgresql(name)?["command"] == nil ? .unknown : .notNeeded("create_replica_methods does not name it")
        }
    }

    private var listenVerdict: KeyVerdict {
        guard let hosts = source.listen?.hosts, !hosts.isEmpty else { return .unsupported("it is not HOST:PORT") }
        return .carried(.list("postgresql.listen_addresses", hosts), remark: "postgresql.port")
    }

    private func authenticationVerdict(on key: PatroniKey) -> KeyVerdict {
        switch key.path.dropFirst(2).joined(separator: ".") {
        case "superuser.username": return .carried(.text("postgresql.superuser", key.text))
        case "replication.username": return .carried(.text("postgresql.replication_user", key.text))
        case "replication.password":
            return source.replicationPassword == nil ? PatroniKeyRules.withoutPassword : .kept("the role keeps it; it is not in the file")
        case "replication.sslmode" where ["allow", "prefer", "require"].contains(key.text):
            return .notNeeded("members require TLS as soon as every server offers it")
        case let path where path.hasPrefix("replication."): return .unsupported("members authenticate with SCRAM and channel binding")
        case let path where path.hasPrefix("superuser."):
            return .notNeeded("the daemon logs in over the Unix socket; the role is unchanged")
        case let path where path.hasPrefix("rewind."): return .notNeeded("pgbastion creates its own role; this one is unchanged")
        default: return .unknown
        }
    }

    private func callbackVerdict(on key: PatroniKey) -> KeyVerdict {
        guard key.path.count == 3, ["on_start", "on_stop", "on_restart", "on_reload", "on_role_change"].contains(key.path[2]) else {
            return .unknown
        }
        let hook: Setting = .list("hooks.\(key.path[2])", CommandWords.split(key.text))
        guard let major = source.status?.text(at: "patroni.version").flatMap({ Int($0.prefix { $0.isNumber }) }) else {
            return .carried(hook, remark: "for a script of Patroni 3 or older, set hooks.primary_name: master")
        }
        return major < 4 ? .carried(hook, .plain("hooks.primary_name", "master")) : .carried(hook)
    }

    // MARK: Replica methods

    private static let unknownMethod: KeyVerdict = .unsupported("write this method by hand; see docs/backups-of-data.md")

    private var methodNames: [String] {
        let listed: JSONValue? = source.postgresql("create_replica_methods") ?? source.postgresql("create_replica_method")
        return listed?.elements?.compactMap(\.scalarText) ?? []
    }

    private var methodsVerdict: KeyVerdict {
        let methods: [YAMLNode] = methodNames.compactMap(method(named:))
        guard methods.count == methodNames.count else {
            let note: String = "methods other than pg_basebackup and pgBackRest are left out; see docs/backups-of-data.md"
            return KeyVerdict(
                status: .unsupported, note: note, settings: methods.isEmpty ? [] : [.list("postgresql.clone.methods", nodes: methods)])
        }
        return methods.isEmpty ? .notNeeded("it names no method") : .carried(.list("postgresql.clone.methods", nodes: methods))
    }

    /// nil for a script, which would fill Patroni's data directory instead of the one that pgbastion stages.
    private func method(named name: String) -> YAMLNode? {
        let words: [String] = CommandWords.split(source.postgresql(name)?.text(at: "command") ?? "")
        // Debian's wrapper of pg_basebackup.
        if name == "basebackup" || words.first?.hasSuffix("/pg_clonecluster_patroni") == true { return Setting.scalar("basebackup") }
        guard words.contains(where: { $0.split(separator: "/").last == "pgbackrest" }),
            !words.contains(where: { $0.hasPrefix("--config") }),
            let stanza = words.first(where: { $0.hasPrefix("--stanza=") })?.dropFirst(9)
        else { return nil }
        return Setting.mapping([("name", "pgbackrest"), ("source", String(stanza))])
    }

    /// Its options are a section, or a list of words and sections.
    private func baseBackupVerdict(on key: PatroniKey) -> KeyVerdict {
        let options: [(name: String, value: String)] =
            key.value.elements?.flatMap { $0.members?.map { ($0.name, $0.value.scalarText ?? "") } ?? [($0.scalarText ?? "", "")] }
            ?? [(key.path.last ?? "", key.text)]
        guard options.allSatisfy({ ["max-rate", "checkpoint", "verbose", "progress"].contains($0.name) }) else {
            return .unsupported("of the options of pg_basebackup, only max-rate can be set")
        }
        guard let rate = options.first(where: { $0.name == "max-rate" })?.value else {
            return .notNeeded("pgbastion chooses these options")
        }
        // Source: PostgreSQL manual, pg_basebackup: kilobytes per second, unless the suffix is M.
        let number: Substring = rate.prefix { $0.isNumber }
        return .carried(.text("postgresql.clone_max_rate", number + (rate.hasSuffix("M") ? "MiB" : "KiB")))
    }
}
