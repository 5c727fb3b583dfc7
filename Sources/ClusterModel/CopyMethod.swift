/// A way to fill a data directory: a program with its arguments, or `pg_basebackup` (`postgresql.clone.methods`).
///
/// No shell reads the arguments. Words in braces (`Placeholder`) stand for what is known only when the program starts.
package struct CopyMethod: Sendable, Hashable {
    package var name: String
    /// The program, then its arguments; empty: `pg_basebackup`.
    package var command: [String]
    /// A program that takes longer is ended.
    package var timeLimit = CopyMethod.usualLimit
    /// How a server gets WAL that no member has any more; text for a shell, as PostgreSQL's own setting. nil: not by this method.
    package var restoreCommand: String?

    package init(name: String, command: [String], restoreCommand: String? = nil) {
        self.name = name
        self.command = command
        self.restoreCommand = restoreCommand
    }

    package static let usualLimit = Duration.seconds(24 * 3600)
    package static let baseBackup = CopyMethod(name: "basebackup", command: [])
    package var isBaseBackup: Bool { command.isEmpty }
    package var mapsTablespaces: Bool { command.contains { $0.contains("{tablespace") } }
    /// Ends a list that is not to end with a base backup.
    package static let nothingElse = CopyMethod(name: "none", command: ["none"])

    /// What is tried for a list as the configuration has it.
    package static func order(_ listed: [CopyMethod]) -> [CopyMethod] {
        let methods = listed.prefix { $0 != nothingElse }
        return methods.count < listed.count || methods.contains(where: \.isBaseBackup) ? Array(methods) : methods + [baseBackup]
    }

    /// What the words in braces may say.
    package enum Placeholder: String, Sendable, CaseIterable {
        /// The directory to fill: there, empty, and the program's own.
        case dataDirectory = "data_dir"
        case node, cluster, method, address, user
        /// Where the primary's PostgreSQL is; nowhere when a cluster is founded.
        case host, port
        /// Of a founding: which backup, and up to where.
        case backup, target
        case targetType = "target_type"
        /// `OID=DIRECTORY`; an argument with it is repeated for each tablespace.
        case tablespace
        /// `NAME:DIRECTORY`, quoted for the shell behind ssh; repeated likewise. Only Barman's commands get it.
        case namedTablespace = "tablespace_by_name"
    }
}

// MARK: What is known by name

extension CopyMethod {
    /// A preset is nothing but these arguments and the `restore_command` that belongs to them.
    ///
    /// - Parameter source: pgBackRest's stanza, WAL-G's configuration file, or Barman's machine as `USER@HOST[/SERVER]`.
    /// - Returns: nil for an unknown name, and for Barman without its machine.
    package static func preset(_ name: String, source: String? = nil) -> CopyMethod? {
        switch name {
        case baseBackup.name: return baseBackup
        case "pgbackrest":
            let stanza = "--stanza=" + (source ?? "{cluster}")
            return CopyMethod(
                name: name,
                command: [
                    "pgbackrest", stanza, "--pg1-path={data_dir}", "--set={backup}", "--type={target_type}", "--target={target}",
                    "--tablespace-map={tablespace}", "--log-level-console=info", "restore",
                ], restoreCommand: "pgbackrest \(stanza) --pg1-path={data_dir} archive-get %f \"%p\"")
        case "wal-g":
            let file = source.map { ["--config=" + $0] } ?? []
            return CopyMethod(
                name: name, command: ["wal-g", "backup-fetch", "{data_dir}", "{backup|LATEST}"] + file,
                restoreCommand: (["wal-g wal-fetch %f \"%p\""] + file).joined(separator: " "))
        case "barman":
            guard let source else { return nil }
            let login = String(source.prefix { $0 != "/" })
            let server = source.split(separator: "/").dropFirst().first.map(String.init) ?? "{cluster}"
            let parts = login.split(separator: "@", maxSplits: 1)
            let user = parts.count > 1 ? parts[0] : "barman"
            // ssh hands one text to a shell there, hence the quotes.
            return CopyMethod(
                name: name,
                command: [
                    "ssh", "-o", "BatchMode=yes", login, "barman", "recover", "--remote-ssh-command", "'ssh {user}@{address}'",
                    "--tablespace={tablespace_by_name}", server, "{backup|latest}", "'{data_dir}'",
                ], restoreCommand: "barman-wal-restore -U \(user) \(parts.last ?? "") \(server) %f \"%p\"")
        default: return nil
        }
    }

    package static let presetNames = ["basebackup", "pgbackrest", "wal-g", "barman"]
}

// MARK: Words in braces

extension CopyMethod {
    private enum Part {
        case text(Substring)
        case value(String, fallback: String?)
    }

    /// One argument with its placeholders filled in. `{backup|latest}` has a value for when there is none; an argument with a
    /// placeholder that has neither is left out, and one with several values is repeated.
    package static func filled(_ text: String, _ values: [Placeholder: [String]]) -> [String] {
        var results = [""]
        for part in parts(of: text) {
            switch part {
            case .text(let plain): results = results.map { $0 + plain }
            case .value(let name, let fallback):
                let known = Placeholder(rawValue: name).flatMap { values[$0] } ?? []
                let all = known.isEmpty ? fallback.map { [$0] } ?? [] : known
                results = results.flatMap { result in all.map { result + $0 } }
            }
        }
        return results
    }

    /// The first word in braces that means nothing.
    package static func unknownPlaceholder(in text: String) -> String? {
        for case .value(let name, _) in parts(of: text) where Placeholder(rawValue: name) == nil { return name }
        return nil
    }

    /// Braces around anything but small letters and underscores are text.
    private static func parts(of text: String) -> [Part] {
        var parts: [Part] = []
        var rest = text[...]
        var plain = text.startIndex
        while let open = rest.firstIndex(of: "{") {
            rest = rest[text.index(after: open)...]
            let name = rest.prefix { $0 == "_" || ("a"..."z").contains($0) }
            guard !name.isEmpty, let close = rest.firstIndex(of: "}") else { continue }
            let behind = rest[name.endIndex..<close]
            guard behind.isEmpty || behind.first == "|" else { continue }
            if plain < open { parts.append(.text(text[plain..<open])) }
            parts.append(.value(String(name), fallback: behind.isEmpty ? nil : String(behind.dropFirst())))
            plain = text.index(after: close)
            rest = text[plain...]
        }
        if plain < text.endIndex { parts.append(.text(text[plain...])) }
        return parts
    }
}

// MARK: Secrets

extension CopyMethod {
    /// Values that look like secrets: everybody on the machine can read them while the program runs, and no log may have them.
    package var secrets: [String] { Redactor.secrets(inArguments: command) }

    /// It is one of `preset`, whose source is a plain word, and so no `FreeText`.
    package var isPreset: Bool {
        let options: [String] = command.map { String($0.drop { $0 != "=" }.dropFirst()) }
        let logins: [String] = command.dropFirst(3).prefix(1).flatMap { login in [login] + command.map { "\(login)/\($0)" } }
        let sources: [String] = (options + logins).filter { $0.allSatisfy { FreeText.isNameCharacter($0) || "/@".contains($0) } }
        return ([nil] + sources.map { Optional($0) }).contains { source in
            CopyMethod.preset(name, source: source).map { $0.command == command && $0.restoreCommand == restoreCommand } ?? false
        }
    }
}
