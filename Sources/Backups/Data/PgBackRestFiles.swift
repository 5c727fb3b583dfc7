import ClusterModel
import Host
import LocalNode

/// pgBackRest's configuration files. A backup carries them because they tell a bare machine where the data repository is.
package struct PgBackRestFiles {
    package var directory: String = "/etc/pgbackrest"

    package init(directory: String = "/etc/pgbackrest") { self.directory = directory }

    private static let mainName: String = "pgbackrest.conf"
    /// What Debian's package installs.
    private static let packagedLines: Set<String> = ["[global]", "repo1-path=/var/lib/pgbackrest"]

    /// Redacted contents by path relative to `directory`; nil if pgBackRest is not configured.
    func archived(keepsCommands: Bool = false) -> [String: String]? { contents { Self.redacted($0, keepsCommands: keepsCommands) } }

    /// The same with the secrets, for another node.
    package func copied() -> [String: String]? { contents { $0 } }

    private func contents(changing change: (String) -> String) -> [String: String]? {
        let files = read()
        guard Self.isConfigured(files) else { return nil }
        return files.mapValues { lines in lines.map { change($0) + "\n" }.joined() }
    }

    /// The files to create; none if the operator has configured pgBackRest on this machine.
    ///
    /// - Source: pgBackRest reads /etc/pgbackrest/pgbackrest.conf in preference to the packaged /etc/pgbackrest.conf.
    package func restored(from archived: [String: String]) -> [SiteFile] {
        guard !Self.isConfigured(read()) else { return [] }
        return archived.filter { Self.isKnown(name: $0.key) }.sorted { $0.key < $1.key }.map { name, text in
            let lines = text.split(separator: "\n")
            let path = "\(directory)/\(name)"
            return SiteFile(
                path: path, text: lines.map { ($0.contains(Redactor.mark) ? "#" : "") + $0 + "\n" }.joined(),
                missingSecrets: lines.filter { $0.contains(Redactor.mark) }.map { "\($0.prefix { $0 != "=" }) in \(path)" })
        }
    }

    /// The options of all files; none if pgBackRest is not configured.
    package func configuration(stanza: String) -> PgBackRestConfiguration {
        let files = read()
        return PgBackRestConfiguration(
            stanza: stanza, lines: Self.isConfigured(files) ? files.sorted { $0.key < $1.key }.flatMap(\.value) : [])
    }

    /// Source: the options that pgBackRest refuses on its command line.
    static func isSecret(option: some StringProtocol) -> Bool {
        ["-pass", "-passphrase", "-key", "-secret", "-token"].contains { option.hasSuffix($0) }
    }

    /// Without comments, which may hold retired secrets.
    private func read() -> [String: [String]] {
        var files: [String: String] = [:]
        files[Self.mainName] = Files.text(of: "\(directory)/\(Self.mainName)") ?? Files.text(of: directory + ".conf")
        for name in Files.names(in: directory + "/conf.d").map({ "conf.d/" + $0 }) where Self.isKnown(name: name) {
            files[name] = Files.text(of: "\(directory)/\(name)")
        }
        return files.mapValues { text in
            text.split(whereSeparator: \.isNewline).map { String($0.drop(while: \.isWhitespace)) }
                .filter { !$0.isEmpty && !$0.hasPrefix("#") }
        }
    }

    private static func isConfigured(_ files: [String: [String]]) -> Bool { !packagedLines.isSuperset(of: files.values.joined()) }

    /// Safety: a name from a backup must not point outside `directory`.
    private static func isKnown(name: String) -> Bool {
        name == mainName || (name.hasPrefix("conf.d/") && name.hasSuffix(".conf") && name.count(where: { $0 == "/" }) == 1)
    }

    private static func redacted(_ line: String, keepsCommands: Bool) -> String {
        let option = line.prefix { $0 != "=" && !$0.isWhitespace }
        if option == "recovery-option" || option.split(separator: "-").contains("cmd") {
            let parts: [String] = line.split(separator: "=", maxSplits: option == "recovery-option" ? 2 : 1).map(String.init)
            guard !keepsCommands, parts.count > 1, let value = parts.last else { return line }
            // pgBackRest accepts dashes in the name of a setting.
            let name: String = parts.count == 3 ? parts[1].filter { !$0.isWhitespace }.replacing("-", with: "_") : "command"
            return (parts.dropLast() + [FreeText.archived(setting: name, value: value)]).joined(separator: "=")
        }
        return isSecret(option: option) ? "\(option)=\(Redactor.mark)" : Redactor().redact(text: line)
    }
}
