import ClusterModel
import Operations

/// What the options say about the call and its result.
extension OperationRun {
    static func fields(_ arguments: ParsedArguments) throws(BastionError) -> [ValuePath] {
        var fields: [ValuePath] = []
        for text in (arguments.text("fields") ?? "").split(separator: ",") {
            guard let path = ValuePath(String(text), syntax: .field) else {
                throw BastionError(.usage, "'\(text)' is not a valid path for --fields.")
            }
            fields.append(path)
        }
        return fields
    }

    static func filters(_ arguments: ParsedArguments) throws(BastionError) -> [RowFilter] {
        var filters: [RowFilter] = []
        for text in arguments.list("filter") {
            guard let filter = RowFilter(text) else { throw BastionError(.usage, "'\(text)' is not PATH=VALUE for --filter.") }
            filters.append(filter)
        }
        return filters
    }

    /// The daemon itself says that the wait was too long; the connection has to last until then.
    private static let grace: Duration = .seconds(2)

    static func call(
        _ definition: OperationDefinition, _ arguments: ParsedArguments, _ terminal: Terminal
    ) throws(BastionError) -> OperationCall {
        if arguments.flag("wait"), arguments.flag("no_wait") {
            throw BastionError(.usage, "--wait and --no-wait cannot be combined.")
        }
        guard let requestID = RequestID(arguments.text("request_id") ?? terminal.randomID()) else {
            throw BastionError(.usage, "--request-id must be 1 to 128 letters, digits, dots, hyphens and underscores.")
        }
        let (overrides, known) = (arguments.list("override"), definition.overridableChecks)
        if let stranger = overrides.first(where: { !known.contains($0) }) {
            throw BastionError(
                .usage,
                "'\(stranger)' is not a check of 'pgbastion \(definition.words.joined(separator: " "))' that can be overridden; "
                    + "\(NameSuggestion.hint(for: stranger, among: known)).")
        }
        let isChange = definition.risk != .reads
        let isOwn = definition.parameters.contains { $0.name == "timeout" }
        let timeout = (isOwn ? nil : arguments.duration("timeout")) ?? defaultTimeout(definition)
        let waits = (isChange && !arguments.flag("no_wait")) || WaitLoop.operations.contains(definition.name)
        return OperationCall(
            operation: definition.name, input: arguments.input(of: definition.parameters), requestID: requestID,
            idempotencyKey: isChange ? RequestID(terminal.randomID()) : nil,
            forward: !arguments.flag("no_forward"), dryRun: arguments.flag("dry_run"),
            waitLimit: waits ? timeout : nil, timeout: waits ? timeout + grace : timeout,
            reason: definition.parameters.contains { $0.name == "reason" } ? nil : arguments.text("reason"),
            overrides: overrides)
    }

    /// Reads 10 s, `wait` 60 s, changes 5 min, `node reinit` and `postgres upgrade` 12 h, `verify` 7 days.
    private static func defaultTimeout(_ definition: OperationDefinition) -> Duration {
        switch definition.name {
        case "wait", "op.wait": .seconds(60)
        case "node.reinit", "postgres.upgrade": .seconds(12 * 3600)
        case "verify": .seconds(7 * 24 * 3600)
        default: definition.risk == .reads ? .seconds(10) : .seconds(300)
        }
    }
}
