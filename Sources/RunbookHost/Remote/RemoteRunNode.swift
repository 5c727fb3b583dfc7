import Backups
import ClusterModel
import Host
import Operations
import Recovery
import Runbooks

/// A node's machine as the local node of a run on another machine. It also relays requests to that node's daemon.
struct RemoteRunNode: OperationInvoker {
    let machine: NodeMachine

    /// For the repository of `backup.setup`, which stores them.
    private static var credentials: [String: String] {
        ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"].reduce(into: [:]) { $0[$1] = ExternalTool.variable($1) }
    }

    /// For a request that can be repeated. The machine keeps no record of its answer.
    func ask(_ request: RunNodeRequest, timeout: Duration = .seconds(120)) async throws(BastionError) -> JSONValue {
        try RunNodeRequest.answer(in: try await machine.read(try request.script, timeout: timeout), node: machine.node)
    }

    func settings() async throws(BastionError) -> PeerSettings {
        try JSONText.decode(PeerSettings.self, from: try await ask(.settings))
    }

    func prepareKit(repository: String?) async throws(BastionError) -> RecoveryKit {
        let arguments: JSONValue = ["repo": .optional(repository)]
        return try JSONText.decode(
            RecoveryKit.self, from: try await ask(.prepareKit(arguments: arguments.jsonText, environment: Self.credentials)))
    }

    func state() async throws(BastionError) -> JSONValue {
        do throws(BastionError) { return try await ask(.state(node: machine.node)) } catch {
            guard error.checks.first?.id == RunNodeRequest.installedCheck else { throw error }
            return try LocalStateReader.stateOfBareMachine(named: machine.node)
        }
    }

    func invoke(_ call: DaemonCall) async throws(BastionError) -> OperationEnvelope {
        let request: RunNodeRequest.Call = RunNodeRequest.Call(
            operation: call.operation, input: call.input.jsonText, requestID: call.requestID, idempotencyKey: call.idempotencyKey,
            isDryRun: call.dryRun, waitLimit: call.waitLimit, timeout: call.timeout, overrides: call.overrides, runID: call.runID,
            fencing: call.fencing)
        return try OperationEnvelope(parsing: try await ask(.call(request), timeout: call.timeout + .seconds(30)).bytes)
    }

    // MARK: Local operations

    /// - Parameter request: nil for an operation that only reads.
    func perform(_ call: OperationInvocation, as request: StepRequest?, fencing: UInt64?) async throws(BastionError) -> OperationResult {
        let script: MachineScript = try script(of: call, isDryRun: false, fencing: fencing)
        guard let request else { return try result(in: try await machine.read(script)) }
        guard request.isMutating else { return try result(in: try await machine.read(script, timeout: request.timeout)) }
        return try result(in: try await machine.change(script, attemptID: request.attemptID, timeout: request.timeout))
    }

    func rehearse(_ call: OperationInvocation) async throws(BastionError) {
        _ = try result(in: try await machine.read(try script(of: call, isDryRun: true, fencing: nil)))
    }

    func outcome(of request: StepRequest) async -> KeyOutcome {
        await machine.record(of: request.attemptID, until: .now + request.timeout, reboots: false)
            .outcome { (output) throws(BastionError) in try result(in: output).data }
    }

    private func script(of call: OperationInvocation, isDryRun: Bool, fencing: UInt64?) throws(BastionError) -> MachineScript {
        var reports: [String] = []
        for path in call.operation == RecoveryOperations.raftRecover.name ? call.list("with") : [] {
            guard let text = try Files.read(path) else { throw BastionError(.notFound, "there is no file \"\(path)\" on this machine") }
            reports.append(text)
        }
        let environment: [String: String] = call.operation == DataBackupOperations.setup.name ? Self.credentials : [:]
        let operation: RunNodeRequest.LocalOperation = RunNodeRequest.LocalOperation(
            name: call.operation, arguments: call.arguments.jsonText, reports: reports, environment: environment, isDryRun: isDryRun,
            runID: call.runID, fencing: fencing)
        return try RunNodeRequest.operation(operation).script
    }

    private func result(in output: NodeMachine.Output) throws(BastionError) -> OperationResult {
        for line in NodeMachine.shown(output.errorLines.joined(separator: "\n")).split(separator: "\n") {
            machine.console.note("  \(line)")
        }
        let answer: JSONValue = try RunNodeRequest.answer(in: output, node: machine.node)
        let lines: [String] = (answer["text"]?.string ?? "").split(separator: "\n").map { VisibleText.line(String($0)) }
        return OperationResult(text: lines.joined(separator: "\n"), data: answer["data"] ?? .object([]))
    }
}
