import ClusterModel

/// Everything one node reads from its configuration file, with units in the types and every default filled in.
///
/// Each section is a type, with its keys right below it (`ConfigurationKey`). Build one with `ConfigurationFile`; values checked
/// against each other (ports, lease arithmetic, tokens) are only known to be sound when they came from there.
package struct NodeConfiguration: Sendable, Hashable, CustomStringConvertible {
    package static let supportedVersion = 1
    package static let defaultPath = "/etc/pgbastion/pgbastion.yaml"

    package var version = NodeConfiguration.supportedVersion
    package var cluster = Cluster()
    package var node: Node
    package var raft = Raft()
    package var proxy = Proxy()
    /// nil when no virtual address is configured.
    package var vip: VirtualAddress?
    package var api = API()
    package var metrics = Metrics()
    package var log = Log()
    /// nil on a witness.
    package var postgresql: PostgreSQL?
    package var failover = Failover()
    package var watchdog = Watchdog()
    package var synchronous = Synchronous()
    package var sites: SiteSettings = SiteSettings()
    package var hooks = Hooks()
    package var backup = Backup()
    /// nil when this cluster follows no other one.
    package var standbyCluster: StandbyCluster?
    /// What the file gives keys that this version does not act on, by name.
    var unused: [String: String] = [:]

    package init(name: NodeName, address: HostAddress) { node = Node(name: name, address: address) }

    /// A witness votes and proxies, and has no data.
    package var kind: NodeKind { postgresql == nil ? .witness : .data }

    /// One `key: value` a line; secrets are hidden.
    package var description: String { settings.map { "\($0.key): \($0.value)" }.joined(separator: "\n") }
}

/// One effective value of a configuration, by the name it has in the file.
package struct ConfigurationSetting: Sendable, Hashable {
    package let key: String
    /// As it would be written; of a secret only that it is there.
    package let value: String
    /// The secret behind `value`, for comparison only.
    fileprivate let secret: Secret?
    package let isClusterWide: Bool
}

extension NodeConfiguration {
    /// Every key that has a value, in the order of the reference.
    package var settings: [ConfigurationSetting] {
        ConfigurationKey.all.compactMap { key in
            key.show(self).map { shown in
                let value = Redactor().redact(text: shown.text)
                return ConfigurationSetting(
                    key: key.name, value: value, secret: shown.secret ?? (value == shown.text ? nil : Secret(shown.text)),
                    isClusterWide: key.traits.contains(.cluster))
            }
        }
    }

    /// Of the free text that `settings` hides, by key, so that members can compare it. Safety: never shown, since a reader could
    /// test guessed passwords.
    package var freeTextDigests: [String: String] {
        ConfigurationKey.all.filter { $0.traits.contains(.freeText) }.reduce(into: [:]) { digests, key in
            digests[key.name] = key.show(self)?.secret.map { FreeText.digest(of: $0.revealed) }
        }
    }

    /// This configuration with what a reload may take over from `new`; everything else stays.
    package func reloaded(from new: NodeConfiguration) -> NodeConfiguration {
        var result = self
        for key in ConfigurationKey.all where key.traits.contains(.reload) { key.take(new, &result) }
        // Certificates cannot be read again where there were none; where they wait for a restart, so does what follows from them.
        if (api.tls == nil) != (new.api.tls == nil) {
            (result.api.certificates, result.api.requiresTLS) = (api.certificates, api.requiresTLS)
        }
        if (raft.tls == nil) != (new.raft.tls == nil) { result.raft.certificates = raft.certificates }
        // What stands in the files that the keys name.
        (result.raft.secret, result.raft.previousSecret) = (new.raft.secret, new.raft.previousSecret)
        return result
    }
}
