/// One key of the file, and everything that is said of it.
///
/// Reader, `config show`, reload, origins, JSON Schema, manual page, reference and the example file are made from these rows. They
/// stand below the properties that hold the values.
package struct ConfigurationKey: Sendable {
    /// `section.key`
    package let name: String
    /// What it is for, in plain words: they go into YAML, Markdown, JSON and a manual page.
    package let help: String
    package let traits: KeyTraits
    /// What a value is, such as `a port from 1 to 65535`.
    package let expected: String
    package let form: ValueForm
    /// A list, or one value instead of a list of one.
    package let isList: Bool
    /// Never printed, logged or put into a backup.
    package let isSecret: Bool
    /// The default in words, where it depends on something.
    package private(set) var standard: String?
    /// A value for the example file, where there is no default.
    package private(set) var example: String?
    /// The key that gives the value when the file does not have this one.
    package private(set) var source: String?
    /// Accepted without effect: what to use instead.
    package private(set) var replacement: String?

    /// Puts what the file gives into the configuration; what is wrong with it is reported.
    let read: @Sendable (ValueReader, inout NodeConfiguration) -> Void
    /// nil when the key has no value.
    let show: @Sendable (NodeConfiguration) -> ShownValue?
    /// Takes over the value of another configuration.
    let take: @Sendable (_ other: NodeConfiguration, inout NodeConfiguration) -> Void

    /// - Parameter path: the property that holds the value, and has the default.
    init<Value>(
        _ name: String, _ path: any WritableKeyPath<NodeConfiguration, Value> & Sendable, _ kind: ValueKind<Value>,
        _ help: String, _ traits: KeyTraits = [], standard: String? = nil, example: String? = nil, follows source: String? = nil
    ) {
        self.init(name, kind, traits, help, get: { $0[keyPath: path] }, set: { $0[keyPath: path] = $1 })
        (self.standard, self.example, self.source) = (standard, example, source)
    }

    /// A key of a section that is nil when the file does not have it.
    init<Section, Value>(
        _ name: String, _ section: any WritableKeyPath<NodeConfiguration, Section?> & Sendable,
        _ path: any WritableKeyPath<Section, Value> & Sendable, _ kind: ValueKind<Value>,
        _ help: String, _ traits: KeyTraits = [], standard: String? = nil, example: String? = nil, follows source: String? = nil
    ) {
        self.init(
            name, kind, traits, help, get: { $0[keyPath: section]?[keyPath: path] }, set: { $0[keyPath: section]?[keyPath: path] = $1 })
        (self.standard, self.example, self.source) = (standard, example, source)
    }

    /// A key that is checked and kept nowhere.
    init<Value>(
        checked name: String, _ kind: ValueKind<Value>, _ help: String, _ traits: KeyTraits = [], example: String? = nil,
        replacement: String? = nil
    ) {
        self.init(name, kind, traits, help, get: { _ in nil }, set: { _, _ in })
        (self.example, self.replacement) = (example, replacement)
    }

    private init<Value>(
        _ name: String, _ kind: ValueKind<Value>, _ traits: KeyTraits, _ help: String,
        get: @escaping @Sendable (NodeConfiguration) -> Value?, set: @escaping @Sendable (inout NodeConfiguration, Value) -> Void
    ) {
        (self.name, self.traits, self.help) = (name, kind.isFreeText ? traits.union(.freeText) : traits, help)
        (expected, form, isList, isSecret) = (kind.expected, kind.form, kind.isList, kind.isSecret)
        read = { if let value = kind.read($0) { set(&$1, value) } }
        show = { get($0).flatMap(kind.show) }
        take = { if let value = get($0) { set(&$1, value) } }
    }
}

package struct KeyTraits: OptionSet, Sendable {
    package let rawValue: Int
    package init(rawValue: Int) { self.rawValue = rawValue }

    package static let required = KeyTraits(rawValue: 1)
    /// A reload changes it in a running daemon; other keys wait for a restart.
    package static let reload = KeyTraits(rawValue: 2)
    /// All nodes of a cluster should have the same value: what concerns consensus, lease, failover and the data.
    /// Everything else (names, addresses, paths, ports, tokens) is the node's own.
    package static let cluster = KeyTraits(rawValue: 4)
    /// This version accepts it and does not act on it.
    package static let withoutEffect = KeyTraits(rawValue: 8)
    /// It is or contains `FreeText`. This follows from the kind of its value.
    package static let freeText = KeyTraits(rawValue: 16)
}

extension ConfigurationKey {
    /// Every key a file may have, section by section, in the order in which they are shown.
    package static let all: [ConfigurationKey] = {
        var sections: [Substring] = []
        for key in rows where !sections.contains(key.section) { sections.append(key.section) }
        return sections.flatMap { section in rows.filter { $0.section == section } }
    }()

    private static let rows =
        [Self("version", \.version, .version, "version of the file format; a newer one is rejected", .cluster)]
        + clusterKeys + nodeKeys + raftKeys + proxyKeys + vipKeys + apiKeys + logKeys + postgresqlKeys + copyKeys + failoverKeys
        + siteKeys + backupKeys + hookKeys
        + standbyClusterKeys + withoutEffect

    /// The outermost one; of a key outside of all sections the key itself.
    private var section: Substring { name.prefix { $0 != "." } }

    package static let freeTextNames: Set<String> = Set(all.filter { $0.traits.contains(.freeText) }.map(\.name))

    /// By name.
    static let named = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })

    /// What may stand in each section, by its path: keys and further sections. The whole file has an empty path.
    static let names: [String: Set<String>] = all.reduce(into: [:]) { names, key in
        let parts = key.name.split(separator: ".")
        for depth in parts.indices { names[parts[..<depth].joined(separator: "."), default: []].insert(String(parts[depth])) }
    }
}
