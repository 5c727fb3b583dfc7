import ClusterModel
import ConfigFiles
import LocalNode

/// A configuration that grows key by key, and is valid at every step: what the daemon's own parser refuses is left out.
package struct ConfigurationDraft: Sendable {
    /// One key and its value.
    package struct Setting: Sendable {
        package let key: String
        package let node: YAMLNode

        /// A number, a boolean or a word of the format.
        static func plain(_ key: String, _ value: String) -> Setting { Setting(key: key, node: scalar(value, isPlain: true)) }
        package static func text(_ key: String, _ value: String) -> Setting { Setting(key: key, node: scalar(value)) }

        /// Added to the elements that the key already has.
        static func list(_ key: String, _ values: [String]) -> Setting { list(key, nodes: values.map { scalar($0) }) }
        static func list(_ key: String, nodes: [YAMLNode]) -> Setting { Setting(key: key, node: YAMLNode(.sequence(nodes), at: .start)) }

        /// Added to the entries that the key already has.
        static func entry(_ key: String, name: String, value: String) -> Setting { Setting(key: key, node: mapping([(name, value)])) }

        static func scalar(_ text: String, isPlain: Bool = false) -> YAMLNode { YAMLNode(.scalar(text, plain: isPlain), at: .start) }

        static func mapping(_ pairs: [(name: String, value: String)]) -> YAMLNode {
            YAMLNode(.mapping(pairs.map { YAMLEntry(key: $0.name, position: .start, value: scalar($0.value)) }), at: .start)
        }
    }

    package private(set) var text: ConfigurationText
    /// Keys of `--set`, which nothing replaces.
    let fixedKeys: Set<String>

    /// - Parameter overrides: `KEY=VALUE` of `--set`.
    package init(base: [String: String], overrides: [String], file: String) throws(BastionError) {
        text = ConfigurationText(base)
        text.command = "migrate patroni"
        try text.apply(overrides)
        fixedKeys = Set(overrides.map { String($0.prefix { $0 != "=" }) })
        _ = try text.parsed(as: file)
    }

    /// Adds all of them or none.
    ///
    /// - Returns: The parser's objection, without the values that it quotes.
    mutating func add(_ settings: [Setting]) -> String? {
        var next: ConfigurationText = text
        for setting in settings where !fixedKeys.contains(setting.key) {
            next.set(key: setting.key, to: Self.merged(next.values[setting.key], with: setting.node))
        }
        do throws(ConfigurationErrors) {
            _ = try ConfigurationFile.parse(text: next.text, tokenFiles: .skip)
            text = next
            return nil
        } catch {
            let message: String = error.diagnostics.first?.message ?? "the value is invalid"
            guard let start = message.firstRange(of: " is \""), let end = message.firstRange(of: "\", which is not ") else {
                return message
            }
            return "\(message[..<start.lowerBound]) must be \(message[end.upperBound...])"
        }
    }

    private static func merged(_ old: YAMLNode?, with new: YAMLNode) -> YAMLNode {
        if let present = old?.elements, let added = new.elements { return YAMLNode(.sequence(present + added), at: .start) }
        guard let present = old?.entries, let added = new.entries else { return new }
        let kept: [YAMLEntry] = present.filter { entry in !added.contains { $0.key == entry.key } }
        return YAMLNode(.mapping((kept + added).sorted { $0.key < $1.key }), at: .start)
    }
}
