import ClusterModel
import Operations
import PostgresControl
import Runbooks

/// Operations of runbooks that are carried out on this machine: the code of the commands of the same names.
struct LocalExecutor: Sendable {
    var configurationPath: @Sendable (_ node: String?) -> String
    var connect: @Sendable () throws(BastionError) -> any OperationInvoker
    package var note: @Sendable (String) -> Void

    static func serves(_ operation: String) -> Bool { definition(operation) != nil }

    private static func definition(_ operation: String) -> OperationDefinition? {
        (BackupOperations.definitions + RecoveryOperations.steps + [MigrationOperations.patroni]).first { $0.name == operation }
    }

    package func run(_ call: OperationInvocation, node: String?) async -> Result<JSONValue, BastionError> {
        await result(of: call, node: node).map(\.data)
    }

    package func result(of call: OperationInvocation, node: String?) async -> Result<OperationResult, BastionError> {
        guard let definition = LocalExecutor.definition(call.operation) else {
            return .failure(BastionError(.internal, "\"\(call.operation)\" is not a local operation"))
        }
        do throws(BastionError) {
            let commands = OfflineCommands(configurationPath: configurationPath(node), connect: connect, note: note)
            let result = try await commands.run(definition, call.arguments)
            for warning in result.warnings { note("Warning: \(warning)") }
            if let failure = LocalExecutor.failure(result, call) { return .failure(failure) }
            return .success(result)
        } catch {
            return .failure(error)
        }
    }

    /// A command would end with this status; 2 is a finding, not a failure.
    private static func failure(_ result: OperationResult, _ call: OperationInvocation) -> BastionError? {
        switch result.exitStatus {
        case 0, 2: nil
        case 7: BastionError(.incomplete, "\(call.operation) completed only partially", detail: result.text)
        case 9: BastionError(.integrity, "\(call.operation) found problems", detail: result.text)
        case 10: BastionError(.notFound, result.text)
        default: BastionError(.failed, "\(call.operation) failed", detail: result.text)
        }
    }

    /// A program of a `manual` step, directly, never through a shell.
    func execute(_ program: String, _ arguments: [String]) async -> Result<Void, BastionError> {
        guard program.hasPrefix("/") else {
            return .failure(
                BastionError(.usage, "\"\(program)\" is not an absolute path", hint: "give `exec` the program's absolute path"))
        }
        note("running \(program)")
        guard await OutsideProgram.output(program, arguments, within: .seconds(1800)) != nil else {
            return .failure(BastionError(.failed, "\"\(program)\" did not succeed"))
        }
        return .success(())
    }
}
