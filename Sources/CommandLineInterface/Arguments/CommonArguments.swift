import Operations

/// The options that many commands have: which commands take them, and how they are called everywhere.
enum CommonArguments {
    static let outputFormats = OutputFormat.allCases.map(\.rawValue)

    static let config = ParameterDefinition.common(
        "config", .text, "configuration file", short: "c", defaultText: ConnectionOptions.defaultConfigurationPath, value: "FILE",
        variable: "PGBASTION_CONFIG")
    static let output = ParameterDefinition.common(
        "output", .choice, "output format", short: "o", defaultText: "table", choices: outputFormats, value: "FORMAT",
        variable: "PGBASTION_OUTPUT")
    static let quiet = ParameterDefinition.common("quiet", .flag, "suppress progress and notes", short: "q")

    /// On every command.
    private static let everywhere: [ParameterDefinition] = [
        config, output, quiet,
        .common("verbose", .flag, "more detail on standard error", short: "v"),
        .common("json_log", .flag, "standard error as JSON lines"),
        .common("color", .choice, "when to use color", defaultText: "auto", choices: ["auto", "always", "never"], value: "WHEN"),
        .common("no_color", .flag, "as --color never"),
        .common("no_input", .flag, "never prompt", variable: "PGBASTION_NO_INPUT"),
    ]

    private static let connection: [ParameterDefinition] = [
        .common(
            "addr", .textList, "API address, tried in the order given: unix:///PATH, http://HOST:PORT, https://HOST:PORT", value: "URL",
            variable: "PGBASTION_ADDR"),
        .common("context", .text, "a cluster named with `pgbastion context add`", value: "NAME", variable: "PGBASTION_CONTEXT"),
        .common("token_file", .text, "file with the API token", value: "FILE", variable: "PGBASTION_TOKEN_FILE"),
        .common("ca", .text, "certificate authority of the API", value: "FILE", variable: "PGBASTION_CACERT"),
        .common("cert", .text, "client certificate", value: "FILE", variable: "PGBASTION_CERT"),
        .common("key", .text, "key of the client certificate", value: "FILE", variable: "PGBASTION_KEY"),
        .common("insecure", .flag, "do not verify the certificate of the API"),
        .common("no_forward", .flag, "answer from the contacted node, do not forward to the Raft leader"),
    ]
    private static let everyOperation: [ParameterDefinition] = [
        .common("timeout", .duration, "time limit of the command", value: "DURATION", variable: "PGBASTION_TIMEOUT"),
        .common("request_id", .text, "sent as X-Request-ID", defaultText: "random", value: "ID"),
    ]
    private static let reads: [ParameterDefinition] = [
        .common("fields", .text, "only these paths of the data, separated by commas", value: "A,B"),
        .common("filter", .textList, "only rows that match; may be repeated", value: "PATH=VALUE"),
    ]
    private static let changes: [ParameterDefinition] = [
        .common("dry_run", .flag, "run the checks and print the steps; change nothing"),
        .common("wait", .flag, "wait for the outcome (the default)"),
        .common("no_wait", .flag, "return when the operation was accepted"),
        .common("reason", .text, "reason to record in the audit log", value: "TEXT"),
        .common("override", .textList, "proceed even if this check fails; confirmed like a destructive command", value: "CHECK"),
    ]
    private static let dryRun = changes[0]
    private static let yes = ParameterDefinition.common("yes", .flag, "skip the y/N confirmation", short: "y")
    private static let confirm = ParameterDefinition.common("confirm", .text, "the name that confirms a destructive command", value: "NAME")
    /// Another command by an option of this one: what stands beside it is read as that command takes it.
    static let history = ParameterDefinition.common(
        "history", .flag, "the last hours as charts; `pgbastion status --history --help` has its options")
    static let watched = ["status", "status-history"]
    private static let watching: [ParameterDefinition] = [
        .common("watch", .flag, "refresh until interrupted"),
        .common("interval", .duration, "time between refreshes", defaultText: "2s", value: "DURATION"),
    ]

    /// What an operation takes beside its own parameters, which take precedence over common options of the same name.
    static func arguments(of definition: OperationDefinition) -> [ParameterDefinition] {
        let (isLocal, isTool) = (definition.scope == .offline, definition.command.isTool)
        var all = everywhere
        if let place = all.firstIndex(where: { $0.name == "output" }) { all[place].choices += definition.command.extraFormats }
        if !isLocal || definition.command.isConnected { all += connection }
        if !isLocal { all += everyOperation }
        if definition.risk != .reads, !isLocal { all += changes } else if definition.risk == .reads, !isTool { all += reads }
        if isLocal, definition.isEverConfirmed { all.append(dryRun) }
        if !isTool { all += confirmation(definition) }
        if watched.contains(definition.name) { all += watching }
        if definition.name == "status" { all.append(history) }
        let taken = Set(definition.parameters.map(\.name))
        return all.filter { !taken.contains($0.name) }
    }

    /// `--yes` answers a question, and every change takes it, so that a script may always give it; `--confirm` types a name. A
    /// protected context asks for the name in every case.
    private static func confirmation(_ definition: OperationDefinition) -> [ParameterDefinition] {
        let risks = definition.possibleRisks
        let isOverridable = definition.scope != .offline && !definition.overridableChecks.isEmpty
        return (risks.contains { $0 != .reads } ? [yes] : [])
            + (isOverridable || risks.contains(.disruptive) || risks.contains(.destructive) ? [confirm] : [])
    }
}

extension OperationDefinition {
    /// Without arguments, and with those that raise it.
    var possibleRisks: [Risk] { [risk] + parameters.compactMap(\.raisesRiskTo) }

    /// Some of its arguments make it change something.
    var isEverConfirmed: Bool { !command.isTool && possibleRisks.contains { $0 != .reads } }
}

extension ParameterDefinition {
    fileprivate static func common(
        _ name: String, _ kind: Kind, _ help: String, short: Character? = nil, defaultText: String? = nil, choices: [String] = [],
        value: String? = nil, variable: String? = nil
    ) -> ParameterDefinition {
        var option = ParameterDefinition(name: name, kind: kind, help: help, defaultText: defaultText, choices: choices)
        option.isCommon = true
        option.short = short
        option.valueName = value
        option.environmentVariable = variable
        return option
    }
}
