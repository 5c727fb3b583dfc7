import Operations

/// Help as it is printed; written from the same values the commands are parsed with.
enum HelpText {
    /// Width where there is no terminal to ask.
    static let columns = 100

    static let heading = [
        "pgbastion keeps a PostgreSQL cluster available: consensus, failover and routing in one binary.",
        "USAGE: pgbastion <command> [<arguments>] [<options>]",
    ]

    /// Usage, arguments, options, risk, examples, exit codes of one command.
    static func command(_ entry: CommandEntry, columns: Int?) -> String {
        var parts = [entry.help(columns: columns)]
        if !entry.aliases.isEmpty {
            parts.append("ALIASES:\n" + indented(entry.aliases.map { "pgbastion " + $0.joined(separator: " ") }))
        }
        if let risk = entry.risk { parts.append("RISK:\n" + indented([describe(risk, of: entry)] + raises(entry))) }
        if !entry.checks.isEmpty { parts.append("REFUSES WITH:\n" + indented(entry.checks.map(describe(check:)))) }
        if !entry.examples.isEmpty { parts.append("EXAMPLES:\n" + indented(entry.examples.map(example))) }
        if !entry.exitStatuses.isEmpty {
            let known = HelpTopic.exitStatuses.filter { entry.exitStatuses.contains($0.status) }
            parts.append("EXIT CODES:\n" + indented(known.map { "\(pad("\($0.status)", 3)) \($0.meaning)" }))
        }
        return parts.joined(separator: "\n\n")
    }

    /// Every command, by group.
    static func allCommands(_ tree: CommandTree) -> String {
        var parts = heading
        let width = tree.listedEntries.map { $0.words.joined(separator: " ").count }.max() ?? 0
        for section in CommandSection.allCases {
            let entries = tree.listedEntries.filter { CommandSection.of($0) == section }
            guard !entries.isEmpty else { continue }
            parts.append("\(section.rawValue.uppercased()):\n" + indented(entries.map { line($0, width: width) }))
        }
        parts.append(
            "Options go after the command words. See 'pgbastion <command> --help' and 'pgbastion help <topic>' with\n"
                + "topic one of \(HelpTopic.allCases.map(\.rawValue).joined(separator: ", ")).")
        return parts.joined(separator: "\n\n")
    }

    /// The commands of a group word.
    static func group(_ word: String, in tree: CommandTree) -> String {
        let members = tree.members(of: word)
        let width = members.map { $0.words.joined(separator: " ").count }.max() ?? 0
        var text = "USAGE: pgbastion \(word) <command>\n\nCOMMANDS:\n"
        text += indented(members.map { line($0, width: width) })
        if let standard = tree.entry([word]) {
            text += "\n\n'pgbastion \(word)' alone is 'pgbastion \(standard.words.joined(separator: " "))'."
        }
        return text + "\n\nSee 'pgbastion \(word) <command> --help' for more information."
    }

    private static func line(_ entry: CommandEntry, width: Int) -> String {
        var text = pad(entry.words.joined(separator: " "), width) + "  " + entry.summary
        let aliases = entry.aliases.map { $0.joined(separator: " ") }
        if !aliases.isEmpty { text += " (also: \(aliases.joined(separator: ", ")))" }
        return text
    }

    static func describe(_ risk: OperationDefinition.Risk, of entry: CommandEntry) -> String {
        let subject = entry.definition.name == "node.reset" ? "node" : "cluster"
        return switch risk {
        case .reads: "changes nothing"
        case .reversible: "changes the cluster reversibly; needs no confirmation"
        case .disruptive: "interrupts service or a node; asks y/N, --yes skips the question"
        case .destructive: "can lose data; asks for the \(subject)'s name, --confirm NAME gives it"
        }
    }

    static func raises(_ entry: CommandEntry) -> [String] {
        entry.definition.parameters.compactMap { parameter in
            guard let risk = parameter.raisesRiskTo else { return nil }
            let name = parameter.spellings.last ?? parameter.name
            return "with \(name): \(describe(risk, of: entry))"
        }
    }

    private static func describe(check: String) -> String {
        check.hasSuffix("*") ? "\(check.dropLast()) (can be overridden)" : check
    }

    private static func example(_ text: String) -> String { text.hasPrefix("pgbastion") ? text : "pgbastion " + text }

    static func indented(_ lines: [String]) -> String { lines.map { "  " + $0 }.joined(separator: "\n") }

    static func pad(_ text: String, _ width: Int) -> String {
        text + String(repeating: " ", count: max(0, width - text.count))
    }
}

/// The groups of `help --all` and of the reference.
enum CommandSection: String, CaseIterable {
    case daemon = "Daemon and overview"
    case membership = "Membership and nodes"
    case failover = "Roles and failover"
    case views = "Views"
    case consensus = "Consensus"
    case postgres = "PostgreSQL"
    case backup = "Backup and restore of the cluster state"
    case runbooks = "Runbooks, operations, state"
    case setup = "Upgrade, diagnosis, setup"

    /// By the first command word; what is not listed is set-up.
    private static let words: [(section: CommandSection, first: [String])] = [
        (.daemon, ["serve", "status", "health", "leader", "version", "wait", "topology", "explain"]),
        (.membership, ["peer", "node"]),
        (.failover, ["switchover", "failover", "pause", "resume"]),
        (
            .views,
            [
                "replication", "slot", "routes", "connections", "vip", "directive", "health-history", "history",
                "status-history", "events",
                "logs", "metrics",
            ]
        ),
        (.consensus, ["raft"]), (.postgres, ["postgres", "verify", "standby", "pgconfig"]),
        (.backup, ["backup", "restore", "archive"]),
        (.runbooks, ["runbook", "op", "state", "audit"]),
    ]

    static func of(_ entry: CommandEntry) -> CommandSection {
        words.first { $0.first.contains(entry.words.first ?? "") }?.section ?? .setup
    }
}
