import Bastion
import ClusterModel
import CommandLineInterface
import Operations

/// `pgbastion alerts export`
struct AlertsExportCommand: LocalCommand {
    let definition = OperationDefinition.alertsExport

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let paths = try MonitoringEntry.export(to: arguments.text("dir") ?? ".")
        return OperationResult(
            text: paths.map { "wrote \($0)" }.joined(separator: "\n"),
            data: .record([("files", .array(paths.map { .string($0) }))]), names: paths)
    }
}

/// `pgbastion alerts test`
struct AlertsTestCommand: LocalCommand {
    let definition = OperationDefinition.alertsTest

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let outcome = try await MonitoringEntry.test()
        let cases = outcome.cases.map { entry in
            JSONValue.record([("alert", .string(entry.alert)), ("examples", .number("\(entry.count)"))])
        }
        let examples = outcome.cases.reduce(0) { $0 + $1.count }
        let text = outcome.passed ? "\(outcome.cases.count) alerts, \(examples) examples: all passed" : outcome.text
        return OperationResult(
            text: text,
            data: .record([("cases", .array(cases)), ("passed", .bool(outcome.passed))]),
            names: outcome.cases.map(\.alert), exitStatus: outcome.passed ? 0 : ErrorCode.failed.exitStatus)
    }
}
