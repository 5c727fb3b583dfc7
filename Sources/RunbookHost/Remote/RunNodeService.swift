import Backups
import CLinux
import ClusterModel
import ConfigFiles
import Diagnostics
import FoundationEssentials
import Glibc
import Host
import LocalNode
import Operations
import Recovery
import Runbooks

/// The node's side of a `RunNodeRequest`: a line of JSON in, a line of JSON out, and notes on standard error.
package enum RunNodeService {
    /// The argument with which the program serves one request.
    package static let argument: String = "__node-request"

    private static let path: String = NodeConfiguration.defaultPath

    package static func serve() async -> Int32 {
        let answer: JSONValue
        do throws(BastionError) { answer = ["value": try await perform(try request())] } catch {
            var envelope = OperationEnvelope(kind: "error", capturedAt: "", requestID: .random("node-"))
            envelope.error = error
            answer = ["error": envelope.value["error"] ?? .null]
        }
        return write(line: answer.jsonText, to: STDOUT_FILENO) ? 0 : ErrorCode.io.exitStatus
    }

    private static func request() throws(BastionError) -> RunNodeRequest {
        do { return try JSONDecoder().decode(RunNodeRequest.self, from: Data((readLine() ?? "").utf8)) } catch {
            throw BastionError(.invalidRequest, "cannot read the request", hint: "use the same version of pgbastion on both machines")
        }
    }

    @discardableResult
    private static func write(line: String, to descriptor: Int32) -> Bool {
        let bytes: [UInt8] = Array((line + "\n").utf8)
        return pgb_write_all(descriptor, bytes, bytes.count) == 0
    }

    @Sendable private static func connect() throws(BastionError) -> any OperationInvoker {
        try ClientConnection.invoker(ConnectionOptions())
    }

    private static var executor: LocalExecutor {
        LocalExecutor(configurationPath: { _ in path }, connect: connect, note: { write(line: $0, to: STDERR_FILENO) })
    }

    private static func perform(_ request: RunNodeRequest) async throws(BastionError) -> JSONValue {
        switch request {
        case .ping: return .null
        case .state(let node):
            let local = LocalStateReader(configurationPath: path, fallbackName: node, archives: executor)
            return try await StateFetcher(connect: { _ throws(BastionError) in try connect() }, offline: .here(local)).state()
        case .call(let wanted):
            var call = DaemonCall(
                operation: wanted.operation, input: try JSONParser.parse(Array(wanted.input.utf8)), requestID: wanted.requestID,
                idempotencyKey: wanted.idempotencyKey, dryRun: wanted.isDryRun, waitLimit: wanted.waitLimit, timeout: wanted.timeout,
                overrides: wanted.overrides)
            (call.runID, call.fencing) = (wanted.runID, wanted.fencing)
            return try await connect().invoke(call).value
        case .operation(let wanted): return try await perform(wanted)
        case .diagnose(let input, let reason):
            return try await DiagnosisEntry.doctor(
                try JSONText.decode(DoctorOperation.Input.self, from: Array(input.utf8)), path: path, reason: reason)
        case .settings: return try JSONText.value(of: try PeerSettings(configurationPath: path))
        case .join(let order): return .string(try await NodeJoining(order: order, configurationPath: path).run())
        case .prepareKit(let arguments, let environment):
            for (name, value) in environment { setenv(name, value, 1) }
            let input: BackupSetupInput = try JSONText.decode(BackupSetupInput.self, from: Array(arguments.utf8))
            let connection: BackupConnection = BackupConnection(connect: connect)
            return try JSONText.value(of: try await KitPlan.prepare(input, configurationPath: path, connection: connection))
        case .adoptKit(let kit):
            try KitPlan.adopt(kit, configurationPath: path)
            return .null
        }
    }

    private static func perform(_ wanted: RunNodeRequest.LocalOperation) async throws(BastionError) -> JSONValue {
        for (name, value) in wanted.environment { setenv(name, value, 1) }
        var call = OperationInvocation(wanted.name, try JSONParser.parse(Array(wanted.arguments.utf8)), runID: wanted.runID)
        guard !wanted.isDryRun else {
            try await executor.rehearse(call)
            return .null
        }
        let scratch: ScratchDirectory? = wanted.reports.isEmpty ? nil : try ScratchDirectory(in: TemporaryPlace.choose())
        defer { scratch?.delete() }
        if let scratch {
            let files: [String] = wanted.reports.indices.map { "\(scratch.path)/survivor-\($0).json" }
            for (file, report) in zip(files, wanted.reports) { try DurableFiles.replace(report, at: file) }
            call.arguments.setMember("with", .array(files.map { .string($0) }))
        }
        let result: OperationResult = try await executor.result(of: call, node: nil, fencing: wanted.fencing).get()
        return ["data": result.data, "text": .string(result.text)]
    }
}
