/// The archive and restore commands that have no place for a secret. An unencrypted backup keeps them, because a restore needs them.
///
/// Safety: this is an allowlist. Assignments, URLs, comments, substitutions and quoted spaces are never plain.
package enum PlainCommand {
    /// Programs that take no secret as an argument. Source: pgBackRest refuses its secret options on the command line.
    private static let programs: Set<Substring> = [
        "pgbackrest", "wal-g", "barman-wal-archive", "barman-wal-restore", "pg_archivecleanup", "cp", "mv", "test", "cat", "gzip", "gunzip",
        "zstd",
    ]
    private static let separators: Set<Substring> = ["&&", "||", "|", ";"]
    private static let redirections: Set<Substring> = ["<", ">"]

    /// Text for a shell.
    package static func isPlain(command: String) -> Bool {
        command.split(separator: " ").split(whereSeparator: separators.contains).allSatisfy { words in
            isPlain(arguments: words.map { redirections.contains($0) ? "%p" : unquoted($0) })
        }
    }

    /// One of `programs` with plain words, or any program whose arguments are all placeholders.
    package static func isPlain(arguments: [String]) -> Bool {
        guard let program = arguments.first else { return true }
        guard program.allSatisfy({ FreeText.isNameCharacter($0) || $0 == "/" }), Redactor.secrets(inArguments: arguments).isEmpty else {
            return false
        }
        let name: Substring = program.split(separator: "/").last ?? ""
        return arguments.dropFirst().allSatisfy { argument in
            if isPlaceholder(value(of: argument)) { return true }
            // WAL-G accepts each of its credentials as an option.
            if name == "wal-g", argument.hasPrefix("-"), argument.prefix(while: { $0 != "=" }) != "--config" { return false }
            return programs.contains(name) && value(of: argument).allSatisfy { FreeText.isNameCharacter($0) || "/%!{}|".contains($0) }
        }
    }

    /// Of `--name=value`; any other argument as a whole.
    private static func value(of argument: String) -> Substring {
        let name: Substring = argument.prefix(while: FreeText.isNameCharacter)
        let rest: Substring = argument.dropFirst(name.count)
        return name.hasPrefix("--") && rest.hasPrefix("=") ? rest.dropFirst() : argument[...]
    }

    private static func isPlaceholder(_ word: Substring) -> Bool {
        ["%p", "%f", "%r"].contains(word) || CopyMethod.Placeholder.allCases.contains { word == "{\($0.rawValue)}" }
    }

    /// Without a redirection before it and quotes around it. A pipe within a word would start another program.
    private static func unquoted(_ word: Substring) -> String {
        guard !word.contains("|") else { return " " }
        let bare: Substring = word.hasPrefix("<") || word.hasPrefix(">") ? word.dropFirst() : word
        guard let quote = bare.first, "\"'".contains(quote), bare.count > 1, bare.last == quote else { return String(bare) }
        return String(bare.dropFirst().dropLast())
    }
}
