import ClusterModel
import Diagnostics
import LocalNode
import Operations
import Runbooks

/// Runs the steps that change nothing, for runs and live plans alike. Like the commands, it does their client-side work.
struct ReadOnlySteps: Sendable {
    var connect: @Sendable (String?) throws(BastionError) -> any OperationInvoker
    var local: LocalExecutor

    package func run(_ request: StepRequest) async -> Result<JSONValue, BastionError> {
        if LocalExecutor.serves(request.invocation.operation) {
            return await local.result(of: request.invocation, node: nil, request: request).map(\.data)
        }
        do throws(BastionError) {
            if request.invocation.operation == "doctor", request.context == nil { return .success(try await doctor(request)) }
            return .success(try await askDaemon(request))
        } catch {
            return .failure(error)
        }
    }

    private func askDaemon(_ request: StepRequest) async throws(BastionError) -> JSONValue {
        var input = request.invocation.arguments
        if request.invocation.operation == "upgrade-check" {
            input = try await ReleaseFile.upgradeCheckInput(from: input, configuration: local.configurationPath(nil))
        }
        let call = DaemonCall(
            operation: request.invocation.operation, input: input, requestID: .random("runbook-"), timeout: request.timeout + .seconds(10))
        return try await connect(request.context).invoke(call).get()
    }

    /// Without a daemon, the checks of the run's local node still run.
    private func doctor(_ request: StepRequest) async throws(BastionError) -> JSONValue {
        do throws(BastionError) { return try await askDaemon(request) } catch {
            let input = try JSONText.decode(DoctorOperation.Input.self, from: request.invocation.arguments)
            guard error.code == .unavailable, input.node == nil, input.all != true else { throw error }
            if let runNode = local.runNode {
                return try await runNode.ask(.diagnose(input: request.invocation.arguments.jsonText, reason: error.message))
            }
            return try await DiagnosisEntry.doctor(input, path: local.configurationPath(nil), reason: error.message)
        }
    }
}
