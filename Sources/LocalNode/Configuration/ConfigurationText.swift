import ClusterModel
import ConfigFiles
import Glibc
import Host

/// A configuration file under construction: values by `section.key`.
package struct ConfigurationText: Sendable {
    package private(set) var values: [String: YAMLNode] = [:]
    /// Who wrote the file, for its first line.
    package var command: String = "config init"

    package init(_ values: [String: String]) {
        for (key, value) in values { self[key] = value }
    }

    /// The keys of an existing file that this version knows.
    package init(parsing bytes: [UInt8], file: String) throws(BastionError) {
        let root: YAMLNode
        do throws(ConfigurationErrors) { root = try YAMLDocument.parse(bytes, file: file) } catch { throw error.bastionError }
        for key in ConfigurationKey.all {
            let value = key.name.split(separator: ".").reduce(Optional(root)) { node, name in node?[String(name)] }
            if let value, !value.isNull { values[key.name] = value }
        }
    }

    /// A value as it is typed on the command line.
    package subscript(key: String) -> String? {
        get { values[key].map { $0.text ?? Self.yaml($0) } }
        set { values[key] = newValue.map { Self.node($0) } }
    }

    /// - Parameter settings: `KEY=VALUE` of `--set`; an empty value removes the key.
    package mutating func apply(_ settings: [String]) throws(BastionError) {
        for setting in settings {
            let parts = setting.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2, ConfigurationKey.all.contains(where: { $0.name == parts[0] }) else {
                throw BastionError(.usage, "--set \(setting): it must be KEY=VALUE with a key of the configuration file")
            }
            self[parts[0]] = parts[1].isEmpty ? nil : parts[1]
        }
    }

    package mutating func set(key: String, to node: YAMLNode) { values[key] = node }

    package mutating func removeKeys(startingWith prefix: String) { values = values.filter { !$0.key.hasPrefix(prefix) } }

    /// Makes another machine's configuration that of `node`, without what applied only to that machine.
    package mutating func adapt(toNode node: String, address: String, path: String, keepsTags: Bool = false) {
        // Safety: with a wrong site, commits would seem to leave the primary's.
        if !keepsTags || self["node.address"] != address { self["node.site"] = nil }
        if let former = self["node.address"] { replaceBindAddress(former, with: address) }
        if !keepsTags { removeKeys(startingWith: "node.tags.") }
        // The target of an earlier point-in-time recovery must not limit the next one.
        for prefix in ["postgresql.bootstrap.recovery_target", "postgresql.bootstrap.backup", "cluster.peers", "raft.join"] {
            removeKeys(startingWith: prefix)
        }
        self["node.name"] = node
        self["node.address"] = address
        self["raft.bootstrap"] = "false"
        self["raft.previous_secret_file"] = nil
        self["api.auth_token"] = nil
        self["api.auth_token_file"] = self["api.auth_token_file"] ?? Paths.enclosingDirectory(of: path) + "/api-token"
    }

    package mutating func replaceBindAddress(_ former: String, with address: String) {
        for (key, value) in values where key.hasSuffix(".bind_address") {
            let addresses = (value.elements ?? [value]).map { $0.text == former ? Self.node(address) : $0 }
            values[key] = YAMLNode(.sequence(addresses), at: .start)
        }
    }

    /// Keys that lost a secret in a backup. They are written as comments.
    package var redactedKeys: [String] { values.filter { Self.yaml($0.value).contains(Redactor.mark) }.keys.sorted() }

    /// TLS files that the configuration names and this machine lacks.
    var missingTLSFiles: [(key: String, path: String)] {
        let sections = self["raft.tls_enabled"] == "true" ? ["api", "raft"] : ["api"]
        return sections.flatMap { ["\($0).tls_cert", "\($0).tls_key", "\($0).tls_ca"] }.compactMap { key in
            self[key].flatMap { Files.isReachable($0) ? nil : (key, $0) }
        }
    }

    package func file(at path: String) -> SiteFile {
        SiteFile(
            path: path, text: text,
            missingSecrets: redactedKeys.map { "\($0) in \(path), where it is commented out" }
                + missingTLSFiles.map { "\($0.path) (\($0.key)); the daemon does not start without it" })
    }

    /// Validated as by the daemon, except that token and secret files are not read.
    package func parsed(as file: String) throws(BastionError) -> NodeConfiguration {
        do throws(ConfigurationErrors) {
            return try ConfigurationFile.parse(text: text, file: file, tokenFiles: .skip).configuration
        } catch {
            throw error.bastionError
        }
    }

    package var text: String {
        let redacted = redactedKeys
        let lines = ConfigurationReference.lines { key, name in
            guard let value = values[key.name] else { return [] }
            let line = "\(name): \(Self.yaml(value))"
            // A file that requires a missing hook is invalid.
            if key.name == "hooks.before_promotion_required", redacted.contains("hooks.before_promotion") { return ["# " + line] }
            guard redacted.contains(key.name) else { return [line] }
            return ["# " + line] + (Self.usablePart(of: value, key: key.name).map { ["\(name): \($0)"] } ?? [])
        }
        return "# Written by `pgbastion \(command)`; every other key has its default: `pgbastion config show --effective`.\n"
            + lines.joined(separator: "\n") + "\n"
    }

    /// Host and port of a connection string are needed even without its password, and so are a node's other settings.
    private static func usablePart(of value: YAMLNode, key: String) -> String? {
        if key.hasSuffix("_dsn") { return value.text.flatMap(withoutPassword).map(quoted) }
        guard key.hasSuffix("parameters"), let entries = value.entries else { return nil }
        return yaml(YAMLNode(.mapping(entries.filter { !yaml($0.value).contains(Redactor.mark) }), at: .start))
    }

    private static func withoutPassword(_ connection: String) -> String? {
        connection == Redactor.mark ? nil : connection.replacing(Redactor.mark, with: connection.contains("://") ? "" : "''")
    }

    /// Plain where YAML allows it; `[a, b]` is a list, and a copy method is YAML already.
    private static func node(_ value: String) -> YAMLNode {
        if value.contains("{name: ") { return YAMLNode(.scalar(value, plain: true), at: .start) }
        if value.hasPrefix("["), value.hasSuffix("]") {
            let parts = value.dropFirst().dropLast().split(separator: ",")
            return YAMLNode(.sequence(parts.map { node(String($0.drop { $0 == " " })) }), at: .start)
        }
        return YAMLNode(.scalar(value, plain: isPlain(value)), at: .start)
    }

    /// On one line, in flow style.
    private static func yaml(_ node: YAMLNode) -> String {
        switch node.content {
        case .scalar(let text, let plain): plain && (isPlain(text) || text.contains("{name: ")) ? text : quoted(text)
        case .sequence(let elements): "[" + elements.map { yaml($0) }.joined(separator: ", ") + "]"
        case .mapping(let entries):
            "{" + entries.map { "\(isPlain($0.key) ? $0.key : quoted($0.key)): \(yaml($0.value))" }.joined(separator: ", ") + "}"
        case .invalid: "null"
        }
    }

    private static func isPlain(_ text: String) -> Bool {
        !text.hasPrefix("-") && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "./_-".contains($0)) }
    }

    private static func quoted(_ text: String) -> String {
        let escaped: [String] = text.unicodeScalars.map { scalar in
            scalar.value < 0x20
                ? (scalar.value < 0x10 ? "\\x0" : "\\x") + String(scalar.value, radix: 16)
                : scalar == "\"" || scalar == "\\" ? "\\\(scalar)" : String(scalar)
        }
        return "\"\(escaped.joined())\""
    }
}
