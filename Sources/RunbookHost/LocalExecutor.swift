import Backups
import ClusterModel
import Operations
import PostgresControl
import Runbooks

/// Operations of runbooks that are carried out on the run's local node: the code of the commands of the same names.
struct LocalExecutor: Sendable {
    var configurationPath: @Sendable (_ node: String?) -> String
    var connect: @Sendable () throws(BastionError) -> any OperationInvoker
    package var note: @Sendable (String) -> Void
    /// Set if the local node is another machine.
    var runNode: RemoteRunNode?
    /// There is no local node, so a node makes a backup on request.
    var usesAPI: Bool = false

    static func serves(_ operation: String) -> Bool { definition(operation) != nil }

    private static func definition(_ operation: String) -> OperationDefinition? {
        (BackupOperations.definitions + RecoveryOperations.steps + [MigrationOperations.patroni, DataBackupOperations.setup])
            .first { $0.name == operation }
    }

    package func run(_ call: OperationInvocation, node: String?) async -> Result<JSONValue, BastionError> {
        await result(of: call, node: node).map(\.data)
    }

    /// - Parameter fencing: Of the run's lock, for an operation that changes the cluster too.
    package func result(of call: OperationInvocation, node: String?, request: StepRequest? = nil, fencing: UInt64? = nil) async -> Result<OperationResult, BastionError> {
        guard let definition = LocalExecutor.definition(call.operation) else {
            return .failure(BastionError(.internal, "\"\(call.operation)\" is not a local operation"))
        }
        do throws(BastionError) {
            if let runNode { return .success(try await runNode.perform(call, as: request, fencing: fencing)) }
            if usesAPI, call.operation == BackupOperations.create.name { return .success(try await backUpOnNode(call)) }
            var commands = OfflineCommands(configurationPath: configurationPath(node), connect: connect, note: note)
            commands.backups.lock = fencing.map { (call.runID, $0) }
            let result = try await commands.run(definition, call.arguments)
            for warning in result.warnings { note("Warning: \(warning)") }
            if let failure = LocalExecutor.failure(result, call) { return .failure(failure) }
            return .success(result)
        } catch {
            return .failure(error)
        }
    }

    /// Throws what the operation would be refused with.
    func rehearse(_ call: OperationInvocation) async throws(BastionError) {
        if let runNode { return try await runNode.rehearse(call) }
        guard let definition = LocalExecutor.definition(call.operation) else { return }
        _ = try await OfflineCommands(configurationPath: configurationPath(nil), connect: connect, note: note)
            .rehearse(definition, call.arguments)
    }

    private func backUpOnNode(_ call: OperationInvocation) async throws(BastionError) -> OperationResult {
        let connection = BackupConnection(connect: connect, note: note)
        let state: JSONValue = try await connection.invoke("state.export")
        let node: String = (state.value(at: ["primary", "name"])?.string ?? state["seen_by"]?.string) ?? ""
        let input = try JSONText.decode(BackupInput.self, from: try InputValidation.check(call.arguments, against: BackupOperations.create))
        var result = try OperationResult(try await AllNodesBackup(input: input, connection: connection).store(on: node))
        result.text = "on \(node): \(result.text)"
        return result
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
