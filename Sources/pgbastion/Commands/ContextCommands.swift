import ClusterModel
import CommandLineInterface
import FoundationEssentials
import LocalNode
import Operations

private var contextsPath: String? { ContextFile.path(ProcessInfo.processInfo.environment) }

/// `pgbastion context list`
struct ContextListCommand: LocalCommand {
    let definition = OperationDefinition.contextList

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let file = try ContextFile.load(contextsPath)
        var table = TextTable("NAME", "CURRENT", "PROTECTED", "ENDPOINTS")
        for entry in file.entries {
            table.add(
                entry.name, entry.name == file.current ? "yes" : "-", entry.isProtected ? "yes" : "-",
                entry.endpoints.joined(separator: " "))
        }
        return OperationResult(
            text: file.entries.isEmpty ? "no contexts" : table.text,
            data: .record([("contexts", .array(file.entries.map { json($0, file.current) }))]),
            names: file.entries.map(\.name))
    }

    private func json(_ entry: ClusterContext, _ current: String?) -> JSONValue {
        return .record([
            ("name", .string(entry.name)), ("current", .bool(entry.name == current)),
            ("endpoints", .array(entry.endpoints.map { .string($0) })), ("ca", .optional(entry.authorityFile)),
            ("token_file", .optional(entry.tokenFile)), ("output", .optional(entry.output)), ("protected", .bool(entry.isProtected)),
        ])
    }
}

/// `pgbastion context use [NAME]`
struct ContextUseCommand: LocalCommand {
    let definition = OperationDefinition.contextUse

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        var file = try ContextFile.load(contextsPath)
        guard let name = arguments.text("name") else {
            file.current = nil
            try file.save(contextsPath)
            return OperationResult(text: "commands go to the daemon of this machine", data: outcome(nil))
        }
        file.current = try file.require(name).name
        try file.save(contextsPath)
        return OperationResult(text: "commands go to \"\(name)\"", data: outcome(name), names: [name])
    }

    private func outcome(_ name: String?) -> JSONValue {
        .record([("current", .optional(name))])
    }
}

/// `pgbastion context remove NAME`
struct ContextRemoveCommand: LocalCommand {
    let definition = OperationDefinition.contextRemove

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let name = arguments.text("name") ?? ""
        var file = try ContextFile.load(contextsPath)
        let entry = try file.require(name)
        file.entries.removeAll { $0.name == name }
        if file.current == name { file.current = nil }
        try file.save(contextsPath)
        if let kept = ContextTrust.file(name, contexts: contextsPath), entry.authorityFile == kept { ContextTrust.forget(kept) }
        return OperationResult(
            text: "context \"\(name)\" is removed", data: .record([("name", .string(name))]),
            names: [name])
    }
}
