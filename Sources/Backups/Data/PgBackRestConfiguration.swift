import ClusterModel
import Host

/// The options of a pgBackRest configuration file, without its comments. Invariant: never logged, because it holds secrets.
package struct PgBackRestConfiguration: Codable, Sendable, Hashable {
    package struct Option: Codable, Sendable, Hashable {
        package var section: String
        package var name: String
        package var value: String
    }

    package static let path: String = "/etc/pgbackrest/pgbackrest.conf"
    /// Where `backup setup` tries a configuration out. It also keeps a generated passphrase for the next attempt.
    static let stagedPath: String = path + ".new"
    /// As `repo1-host-config`: the repository host has no configuration, and gets its options with each command.
    static let noHostConfiguration: String = "/dev/null"

    let stanza: String
    package private(set) var options: [Option] = []

    package init(stanza: String, lines: [String] = []) {
        self.stanza = stanza
        var section = ""
        for line in lines.map(Self.trimmed) where !line.hasPrefix("#") {
            if line.hasPrefix("["), line.hasSuffix("]") {
                section = String(line.dropFirst().dropLast())
            } else if let sign = line.firstIndex(of: "=") {
                options.append(Option(section: section, name: Self.trimmed(line[..<sign]), value: Self.trimmed(line[sign...].dropFirst())))
            }
        }
    }

    /// Empty if the file cannot be read.
    package init(stanza: String, readingFile path: String) {
        self.init(stanza: stanza, lines: (Files.text(of: path) ?? "").split(whereSeparator: \.isNewline).map(String.init))
    }

    /// The value for this stanza. Setting it replaces the option in `[global]` and in the stanza's section.
    subscript(name: String) -> String? {
        get { [stanza, "global"].compactMap { section in options.last { $0.section == section && $0.name == name } }.first?.value }
        set {
            guard newValue != self[name] else { return }
            removeOptions { $0 == name }
            guard let newValue else { return }
            options.append(Option(section: Self.isOfNode(name) ? stanza : "global", name: name, value: newValue))
        }
    }

    /// The value that `pgbackrest backup` uses: a section for that command comes before the general one.
    func valueForBackup(of name: String) -> String? {
        ["\(stanza):backup", stanza, "global:backup", "global"].compactMap { section in
            options.last { $0.section == section && $0.name == name }
        }.first?.value
    }

    mutating func removeOptions(where matches: (String) -> Bool) {
        options.removeAll { [stanza] in [stanza, "global"].contains($0.section) && matches($0.name) }
    }

    /// Without what describes one node's server.
    var shared: PgBackRestConfiguration {
        var copy = self
        copy.removeOptions(where: Self.isOfNode)
        return copy
    }

    static func isOfNode(_ name: String) -> Bool { name.hasPrefix("pg1-") }

    package var secrets: [Secret] { options.filter { PgBackRestFiles.isSecret(option: $0.name) }.map { Secret($0.value) } }

    /// Only names, so that they can be shown.
    func differences(from other: PgBackRestConfiguration) -> [String] {
        Set(Set(options).symmetricDifference(other.options).map(\.name)).sorted()
    }

    package var text: String {
        Set(options.map(\.section)).sorted().map { section in
            "[\(section)]\n" + options.filter { $0.section == section }.map { "\($0.name)=\($0.value)\n" }.joined()
        }.joined(separator: "\n")
    }

    /// The options of `pgbackrest backup` as `NAME=VALUE` variables, for a repository host that backs up `host`.
    func hostEnvironment(host: String, user: String) -> [String] {
        var values = ["pg1-host": host, "pg1-host-user": user]
        for section in ["global", "global:backup", stanza, "\(stanza):backup"] {
            for option in options where option.section == section && !option.name.hasPrefix("repo1-host") {
                values[option.name] = option.value
            }
        }
        return values.map { "PGBACKREST_\($0.key.uppercased().replacing("-", with: "_"))=\($0.value)" }.sorted()
    }

    private static func trimmed(_ text: some StringProtocol) -> String {
        String(text.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
    }
}
