import ClusterModel
import ConfigFiles

/// What becomes of each key of Patroni outside its section `postgresql`, which `PatroniServerRules` has.
///
/// - Source: Patroni manual, "Dynamic Configuration Settings" and "YAML Configuration Settings".
struct PatroniKeyRules {
    private typealias Setting = ConfigurationDraft.Setting

    static let withoutPassword: KeyVerdict = .unsupported(
        "no password, or one that YAML reads as a number or boolean: the role gets a new one, which its other users lack")

    let source: PatroniSource
    package let parameters: PatroniParameterRules

    func verdict(on key: PatroniKey) -> KeyVerdict {
        if key.value.isNull, key.path.first != "slots", key.name != "postgresql.authentication.replication.password" {
            return .notNeeded("it has no value")
        }
        if key.path.first == "postgresql" { return PatroniServerRules(source: source, parameters: parameters).verdict(on: key) }
        if key.isDynamic { return dynamicVerdict(on: key) ?? .unknown }
        switch key.path[0] {
        case "scope": return .kept("cluster.name")
        case "name": return .kept("node.name")
        case "site":
            return NodeName.isValid(key.text) ? .carried(.text("node.site", key.text)) : .unsupported("a site has \(NodeName.form)")
        case "consul" where key.path.last == "register_service" && key.value.isOn:
            return .unsupported("nothing is registered in Consul; check /primary and /replica from there, or use a hook")
        case let section where section == "namespace" || PatroniConfiguration.stores.contains(section):
            return .notNeeded("the nodes agree through Raft")
        case "ctl": return .notNeeded("it configures patronictl")
        case "log": return logVerdict(on: key)
        case "restapi": return apiVerdict(on: key)
        case "bootstrap": return bootstrapVerdict(on: key)
        case "tags": return tagVerdict(on: key)
        case "watchdog": return watchdogVerdict(on: key)
        case "citus": return .unsupported("pgbastion does not maintain pg_dist_node; see docs/citus.md")
        case "thread_pool_size", "thread_stack_size": return .notNeeded("it concerns Patroni's process")
        default: return dynamicVerdict(on: key) == nil ? .unknown : .notNeeded("Patroni reads it only from the dynamic configuration")
        }
    }

    /// nil for a key that Patroni does not have there.
    private func dynamicVerdict(on key: PatroniKey) -> KeyVerdict? {
        switch key.path[0] {
        case "ttl": return .notNeeded("failover.primary_lease replaces it, and is much shorter")
        case "loop_wait", "retry_timeout", "failsafe_mode", "max_timelines_history", "primary_race_backoff":
            return .notNeeded("there is no external store")
        case "pause": return .notNeeded("automatic failover is on after the migration")
        case let name where name.hasPrefix(PatroniOverride.savedPrefix): return .notNeeded("the migration has saved it for a rollback")
        case "check_timeline": return .notNeeded("timelines are always checked")
        case "primary_stop_timeout", "master_stop_timeout": return .notNeeded("the guard limits every stop")
        case "member_slots_ttl": return .notNeeded("a member keeps its slot until it is removed")
        case "ignore_slots": return .notNeeded("other slots are never dropped")
        case "maximum_lag_on_failover":
            // Here 0 would mean no limit.
            return .carried(.text("failover.max_lag_threshold", Int64(key.text).map { "\(max($0, 1))B" } ?? key.text))
        case "primary_start_timeout", "master_start_timeout":
            return .carried(
                key.text == "0"
                    ? .plain("failover.on_postmaster_crash", "promote") : .text("failover.primary_start_timeout", key.text + "s"))
        case "synchronous_mode", "synchronous_mode_strict": return .kept("synchronous.mode")
        case "synchronous_node_count": return .carried(.plain("synchronous.node_count", key.text))
        case "maximum_lag_on_syncnode":
            guard Int64(key.text) ?? 0 > 0, source.isSynchronous, !source.usesQuorumCommit else { return .notNeeded("it has no effect") }
            return .unsupported("a slow standby is not replaced; with synchronous.named_standbys: false, the fastest ones confirm")
        case "slots": return slotVerdict(on: key)
        case "standby_cluster": return standbyVerdict(on: key)
        default: return nil
        }
    }

    private func slotVerdict(on key: PatroniKey) -> KeyVerdict {
        guard key.path.count == 2 else { return .notNeeded("it names no slot") }
        let name: String = key.path[1]
        let members: [String] = (source.cluster?.members.map(\.name) ?? []) + [source.name ?? ""]
        if members.contains(where: { NodeName($0)?.slotName == name || $0 == name }) { return .notNeeded("every member has its slot") }
        guard let database = key.value.text(at: "database"), let plugin = key.value.text(at: "plugin") else {
            guard key.value.text(at: "type") != "logical" else { return .unsupported("a logical slot needs a database and a plugin") }
            return .carried(.list("postgresql.permanent_slots", [name]))
        }
        return .carried(.list("postgresql.permanent_slots", ["\(name):\(database):\(plugin)"]))
    }

    private func standbyVerdict(on key: PatroniKey) -> KeyVerdict {
        guard let host = source.dynamic.text(at: "standby_cluster.host") else {
            return source.isStandbyCluster ? .unsupported("a standby cluster needs a host to stream from") : .notNeeded("it has no effect")
        }
        switch key.path.last {
        case "host": return .carried(.text("standby_cluster.host", host))
        case "port": return .carried(.text("standby_cluster.host", host), .plain("standby_cluster.port", key.text))
        case "primary_slot_name": return .carried(.text("standby_cluster.host", host), .text("standby_cluster.slot", key.text))
        case "create_replica_methods": return .notNeeded("the first node is cloned from the upstream")
        default: return .unsupported("a standby cluster only streams")
        }
    }

    private func apiVerdict(on key: PatroniKey) -> KeyVerdict {
        let certificate: String = source.local.text(at: "restapi.certfile") ?? ""
        let tls: [Setting] = [
            .text("api.tls_cert", certificate), .text("api.tls_key", source.local.text(at: "restapi.keyfile") ?? certificate),
        ]
        let requiresCertificates: Bool = source.local.text(at: "restapi.verify_client") == "required"
        switch key.path.dropFirst().first {
        case "listen":
            guard let place = PatroniAddress(key.text, defaultPort: 8008) else { return .unsupported("it is not HOST:PORT") }
            let host: String = place.hosts.first ?? "*"
            let address: String = host == "localhost" ? "127.0.0.1" : IPHost(unzoned: host) == nil ? "0.0.0.0" : host
            return .carried(
                .plain("api.port", "\(place.port)"), .text("api.bind_address", address),
                remark: address == "0.0.0.0" && place.specificHost != nil ? "a host name becomes all addresses" : nil)
        case "connect_address": return .notNeeded("nodes reach each other at node.address")
        case "certfile", "keyfile": return .carried(tls[0], tls[1])
        case "cafile" where requiresCertificates: return .carried(tls[0], tls[1], .text("api.tls_ca", key.text))
        case "verify_client" where requiresCertificates: return .kept("api.tls_ca")
        case "verify_client" where key.text == "optional":
            return .notNeeded("client certificates are no longer asked for; changes need the API token")
        case "authentication", "auth", "allowlist", "allowlist_include_members", "cafile", "verify_client":
            return .notNeeded("changes need the API token; Patroni's write endpoints do not exist")
        case "request_queue_size", "thread_pool_size", "server_tokens": return .notNeeded("it concerns Patroni's HTTP server")
        case "keyfile_password": return .unsupported("the key file must not be encrypted")
        case "ciphers", "http_extra_headers", "https_extra_headers": return .unsupported("the API has no such setting")
        default: return .unknown
        }
    }

    private func bootstrapVerdict(on key: PatroniKey) -> KeyVerdict {
        switch key.path.dropFirst().first {
        case "dcs": return .notNeeded("the dynamic configuration has replaced it")
        case "initdb":
            let options: [String] = (key.value.elements ?? []).flatMap { option in
                option.members?.map { "--\($0.name)=\($0.value.scalarText ?? "")" } ?? ["--\(option.scalarText ?? "")"]
            }
            let allowed: [String] = options.filter(InitdbOption.isAllowed)
            guard !allowed.isEmpty else { return .notNeeded("it applied when the cluster was created") }
            let others: [String] = options.filter { !allowed.contains($0) }.map { String($0.prefix { $0 != "=" }) }
            let remark: String? = others.isEmpty ? nil : "without \(others.joined(separator: ", ")), since the cluster exists"
            return .carried(.list("postgresql.initdb", allowed), remark: remark)
        case "post_init", "post_bootstrap":
            guard key.path.last == "post_init" || source.local.text(at: "bootstrap.post_init") == nil else {
                return .notNeeded("post_init counts")
            }
            return .carried(.list("hooks.post_init", CommandWords.split(key.text)), remark: "it runs only after initdb")
        default: return .notNeeded("it applied when the cluster was created")
        }
    }

    private func tagVerdict(on key: PatroniKey) -> KeyVerdict {
        guard key.path.count == 2, let text = key.value.scalarText else { return .unsupported("a tag must be a single value") }
        let name: String = key.path[1]
        switch name {
        case "nofailover", "nosync", "noloadbalance", "clonefrom":
            let remark: String? = key.value.isSetTag && !key.value.isOn ? "Patroni takes this value as true" : nil
            return .carried(.plain("node.tags.\(name)", "\(key.value.isSetTag)"), remark: remark)
        case "nostream": return .carried(.plain("node.tags.nostream", "\(key.value.isOn)"))
        case "failover_priority", "sync_priority": return .carried(.plain("node.tags.\(name)", Int(text).map { "\(max($0, 0))" } ?? text))
        case "replicatefrom": return .carried(.text("node.tags.replicatefrom", text))
        default: return .carried(.entry("node.tags.custom", name: name, value: key.value.bool.map { "\($0)" } ?? text))
        }
    }

    private func watchdogVerdict(on key: PatroniKey) -> KeyVerdict {
        switch key.path.last {
        case "mode":
            let mode: String = key.text.hasPrefix("require") ? "required" : key.text.hasPrefix("auto") ? "automatic" : "off"
            return .carried(.text("watchdog.mode", mode), remark: mode == "off" ? nil : "the device must accept watchdog.time_limit")
        case "device": return .carried(.text("watchdog.device", key.text))
        case "safety_margin", "driver": return .notNeeded("watchdog.time_limit replaces it")
        default: return .unknown
        }
    }

    private func logVerdict(on key: PatroniKey) -> KeyVerdict {
        switch key.path.last {
        case "level":
            let levels: [String: String] = ["debug": "debug", "info": "info", "warning": "warn", "error": "error", "critical": "error"]
            return .carried(.plain("log.level", levels[key.text.lowercased()] ?? "info"))
        case "type": return .carried(.plain("log.format", key.text == "json" ? "json" : "text"))
        default: return .notNeeded("the daemon logs to the journal")
        }
    }
}

/// Splits a command as Patroni does, without a shell.
enum CommandWords {
    /// A program without a path is looked up in PATH.
    package static func split(_ command: String) -> [String] {
        var words: [String] = []
        var word: String?
        var quote: Character?
        var rest: Substring = command[...]
        while let character = rest.popFirst() {
            if character == "\\", quote == nil || (quote == "\"" && ["\"", "\\"].contains(rest.first)), let next = rest.popFirst() {
                word = (word ?? "") + String(next)
            } else if character == quote {
                quote = nil
            } else if quote == nil, character == "'" || character == "\"" {
                (quote, word) = (character, word ?? "")
            } else if quote == nil, character.isWhitespace {
                if let finished = exchange(&word, with: nil) { words.append(finished) }
            } else {
                word = (word ?? "") + String(character)
            }
        }
        words += word.map { [$0] } ?? []
        return words.first?.contains("/") == false ? ["/usr/bin/env"] + words : words
    }
}
