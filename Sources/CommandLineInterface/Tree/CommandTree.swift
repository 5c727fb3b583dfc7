import Operations

/// Finds the command that the first words of a line name, and reads the rest of the line as that command takes it.
struct CommandTree: Sendable {
    enum Resolution {
        case overview
        case version
        /// A group word alone, or with `--help`.
        case group(String)
        /// A command with `--help`.
        case help(CommandEntry)
        case command(CommandEntry, ParsedArguments)
        /// A usage error: its text.
        case wrong(String)
    }

    /// In the order of the catalogue, local commands last; no two have the same words.
    let entries: [CommandEntry]

    static let empty = CommandTree(operations: [], localCommands: [])

    /// A local command takes the place of an operation with the same words.
    init(operations: [AnyOperation], localCommands: [any LocalCommand]) {
        let local = localCommands.map(CommandEntry.init)
        let names = Set(local.map(\.words))
        entries = operations.map(CommandEntry.init).filter { !names.contains($0.words) } + local
    }

    var visibleEntries: [CommandEntry] { entries.filter { !$0.isHidden } }
    var listedEntries: [CommandEntry] { visibleEntries.filter { !UnlistedCommands.names.contains($0.definition.name) } }

    /// - Parameter environment: Stands behind the options.
    func resolve(_ arguments: [String], environment: [String: String] = [:]) -> Resolution {
        guard let first = arguments.first else { return .overview }
        if first == "--help" || first == "-h" { return .overview }
        if first == "--version" { return .version }
        guard !first.hasPrefix("-") else { return .wrong(Self.misplaced(first)) }
        let typed = Array(arguments.prefix { !$0.hasPrefix("-") })
        for length in stride(from: min(typed.count, longestWords), to: 0, by: -1) {
            let words = Array(typed.prefix(length))
            guard let entry = entry(words) else { continue }
            var rest = Array(arguments.dropFirst(length))
            if let option = rest.firstIndex(of: "--history"), entry.words == ["status"], let history = self.entry(["status-history"]) {
                rest.remove(at: option)
                return history.parse(rest, environment: environment)
            }
            return defaultOfGroup(entry, typed: words, next: typed.dropFirst(length).first, rest: rest)
                ?? entry.parse(rest, environment: environment)
        }
        if isGroup(first) {
            guard typed.count > 1 else { return groupAlone(first, options: Array(arguments.dropFirst())) }
            return .wrong(unknown(Array(typed.prefix(2))))
        }
        return .wrong(unknown(typed))
    }

    /// The command with these words or with this alias.
    func entry(_ words: [String]) -> CommandEntry? {
        entries.first { $0.words == words } ?? entries.first { $0.aliases.contains(words) }
    }

    func isGroup(_ word: String) -> Bool { entries.contains { $0.words.count > 1 && $0.words.first == word } }

    func members(of group: String) -> [CommandEntry] {
        let all: [CommandEntry] = visibleEntries.filter { $0.words.count > 1 && $0.words.first == group }
        let listed: [CommandEntry] = all.filter { !UnlistedCommands.names.contains($0.definition.name) }
        return listed.isEmpty ? all : listed
    }

    private var longestWords: Int { entries.map(\.words.count).max() ?? 1 }

    /// The default of a group takes no positional argument: `backup lst` is a slip, not an argument.
    private func defaultOfGroup(_ entry: CommandEntry, typed: [String], next: String?, rest: [String]) -> Resolution? {
        guard entry.words != typed, let group = typed.first, typed.count == 1, isGroup(group) else { return nil }
        if rest.first == "--help" || rest.first == "-h" { return .group(group) }
        return next.map { .wrong(unknown([group, $0])) }
    }

    private func groupAlone(_ group: String, options: [String]) -> Resolution {
        guard let option = options.first, option != "--help", option != "-h" else { return .group(group) }
        return .wrong("Error: Missing command word after 'pgbastion \(group)'.\n" + Self.seeHelp([group]))
    }

    func unknown(_ words: [String]) -> String {
        let typed = words.joined(separator: " ")
        let groupWord = words.first.map(isGroup) == true
        let shown = groupWord ? typed : words.first ?? typed
        var text = "Error: Unknown command '\(shown)'."
        if let guess = guess(words) { text += " Did you mean 'pgbastion \(guess)'?" }
        return text + "\n" + Self.seeHelp(groupWord ? Array(words.prefix(1)) : [])
    }

    private static func misplaced(_ option: String) -> String {
        "Error: Unknown option '\(option)'. Options go after the command words: pgbastion status \(option) ...\n"
            + seeHelp([])
    }

    private static func seeHelp(_ words: [String]) -> String {
        "  See '\((["pgbastion"] + words + ["--help"]).joined(separator: " "))' for more information."
    }
}
