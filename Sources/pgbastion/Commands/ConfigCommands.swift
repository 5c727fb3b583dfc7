import ClusterModel
import CommandLineInterface
import FoundationEssentials
import LocalNode
import Operations

/// `pgbastion config validate`
struct ConfigValidateCommand: LocalCommand {
    let definition = OperationDefinition.configValidate

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let path = arguments.text("file") ?? configurationPath(arguments)
        let findings = ConfigurationEntry.validate(path)
        let verdict =
            findings.errors.isEmpty ? "\(path): valid" : "\(path): \(findings.errors.count) error\(findings.errors.count == 1 ? "" : "s")"
        return OperationResult(
            text: (findings.errors + findings.warnings + [verdict]).joined(separator: "\n"),
            data: .record([
                ("errors", .array(findings.errors.map { .string($0) })), ("warnings", .array(findings.warnings.map { .string($0) })),
            ]), names: [path], exitStatus: findings.errors.isEmpty ? 0 : ErrorCode.invalidConfiguration.exitStatus)
    }
}

/// `pgbastion config show`
struct ConfigShowCommand: LocalCommand {
    let definition = OperationDefinition.configShow

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let path = configurationPath(arguments)
        let lines = try ConfigurationEntry.show(path, effective: arguments.flag("effective"))
        let widths: [Int] = lines.map { $0.key.count + $0.value.count + 2 }
        let width = widths.filter { $0 <= 60 }.max() ?? 0
        let text = lines.map { line in
            let setting = "\(line.key): \(line.value)"
            guard arguments.flag("origins") else { return setting }
            return setting + String(repeating: " ", count: max(0, width - setting.count)) + "  # \(line.origin)"
        }
        var data: [JSONValue.Member] = [
            .init(name: "config", value: .object(lines.map { .init(name: $0.key, value: .string($0.value)) }.sorted { $0.name < $1.name }))
        ]
        if arguments.flag("origins") {
            data.append(
                .init(
                    name: "origins",
                    value: .object(lines.map { .init(name: $0.key, value: .string($0.origin)) }.sorted { $0.name < $1.name })))
        }
        return OperationResult(text: text.joined(separator: "\n"), data: .object(data), names: lines.map(\.key))
    }
}

/// `pgbastion config schema`
struct ConfigSchemaCommand: LocalCommand {
    let definition = OperationDefinition.configSchema

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let text = ConfigurationEntry.schema
        return OperationResult(
            text: String(text.dropLast()), data: .record([("schema", try JSONParser.parse(Array(text.utf8)))]))
    }
}
