import Digests

/// Text that an operator writes and that can hold a secret anywhere: commands, connection strings, the values of custom settings.
///
/// The key decides what is free text, never the content. Of a command, only the program's name is ever shown.
package enum FreeText {
    /// Custom settings that hold no secret: pgbastion's own, and those of common extensions.
    private static let publicPrefixes: [String] = [
        UnloggedData.setting, "cluster.data_backups", "auto_explain.", "pg_prewarm.", "pg_stat_statements.", "pg_trgm.",
        "pgaudit.", "plpgsql.",
    ]
    private static let flags: Set<String> = ["", "on", "off", "true", "false", "yes", "no"]
    private static let units: Set<String> = ["", "B", "kB", "MB", "GB", "TB", "us", "ms", "s", "min", "h", "d"]
    /// Limit: a longer number can be a key.
    private static let maximumDigits: Int = 10

    // MARK: What remains

    /// The program's name, and the mark for whatever else there is.
    package static func shown(command: String) -> String {
        let words: [Substring] = command.split(whereSeparator: \.isWhitespace)
        guard let program = words.first else { return command }
        guard program.allSatisfy({ isNameCharacter($0) || $0 == "/" }) else { return Redactor.mark }
        return words.count == 1 ? command : "\(program) \(Redactor.mark)"
    }

    /// The same for an argument vector.
    package static func shown(arguments: [String]) -> [String] {
        arguments.prefix(1).map { shown(command: $0) } + (arguments.count > 1 ? [Redactor.mark] : [])
    }

    /// Numbers and flags remain.
    package static func shown(value: String) -> String {
        let number: Substring = value.prefix { ("0"..."9").contains($0) || ".-".contains($0) }
        let unit: String = String(value.dropFirst(number.count).drop { $0 == " " })
        let isNumber: Bool = (1...maximumDigits).contains(number.count) && units.contains(unit)
        return isNumber || flags.contains(value.lowercased()) ? value : Redactor.mark
    }

    /// The value of a PostgreSQL setting.
    package static func shown(setting name: String, value: String) -> String {
        let name: String = name.lowercased()
        if PostgresParameterRules.isCommand(name: name) { return shown(command: value) }
        let isFree: Bool = name.contains("conninfo") || (name.contains(".") && !publicPrefixes.contains(where: name.hasPrefix))
        return Redactor().redact(value: isFree ? shown(value: value) : value, named: name)
    }

    /// What an unencrypted backup may hold of it: also a `PlainCommand`.
    package static func archived(setting name: String, value: String) -> String {
        let isPlain: Bool = PostgresParameterRules.isCommand(name: name.lowercased()) && PlainCommand.isPlain(command: value)
        return isPlain ? value : shown(setting: name, value: value)
    }

    package static func digest(of text: String) -> String { SHA256.hex(text) }

    // MARK: What to search for

    /// Whatever a program may echo of its arguments; nothing for a `PlainCommand`.
    package static func words(ofArguments arguments: [String]) -> [String] {
        guard let program = arguments.first, !PlainCommand.isPlain(arguments: arguments) else { return [] }
        return words(ofCommand: program) + arguments.dropFirst().flatMap { words(of: $0) }
    }

    /// The same for the text of a shell command.
    package static func words(ofCommand command: String) -> [String] {
        guard !PlainCommand.isPlain(command: command) else { return [] }
        let program: Substring = shown(command: command).dropLast(Redactor.mark.count)
        return words(of: String(command.drop(while: \.isWhitespace).dropFirst(program.count)))
    }

    /// The text, its words, and their parts: the value of `-pKEY` or `NAME=KEY`, the segments of a URL.
    package static func words(of text: String) -> [String] {
        let words: [Substring] = text.split { $0.isWhitespace || "\"'`;|&<>()".contains($0) }
        let values: [Substring] = words.map { word in
            word.hasPrefix("-") && !word.hasPrefix("--") ? word.dropFirst(2) : word.drop { $0 != "=" }.dropFirst()
        }
        return [text] + (words + values + (words + values).flatMap { $0.split { !isNameCharacter($0) } }).map(String.init)
    }

    static func isNameCharacter(_ character: Character) -> Bool {
        character.isASCII && (character.isLetter || character.isNumber || "-_.".contains(character))
    }
}
