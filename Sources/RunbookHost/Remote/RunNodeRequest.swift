import Backups
import ClusterModel
import FoundationEssentials
import Operations
import Recovery

/// What a run asks of the program on a node's machine. Requests and answers hold secrets, so they travel on standard input and output.
enum RunNodeRequest: Codable, Sendable {
    struct Call: Codable, Sendable {
        var operation: String
        /// JSON, as are the other arguments here. Their keys are not ours to rename.
        var input: String
        var requestID: RequestID
        var idempotencyKey: RequestID?
        var isDryRun: Bool
        var waitLimit: Duration?
        var timeout: Duration
        var overrides: [String]
        var runID: String?
        var fencing: UInt64?
    }

    struct LocalOperation: Codable, Sendable {
        var name: String
        var arguments: String
        /// The contents of the files that the argument `with` names.
        var reports: [String]
        var environment: [String: String]
        var isDryRun: Bool
        var runID: String
        var fencing: UInt64?
    }

    case ping
    /// The state document of an offline runbook. `node` is the machine's name while it has no configuration.
    case state(node: String)
    case call(Call)
    case operation(LocalOperation)
    /// `doctor` without a daemon.
    case diagnose(input: String, reason: String)
    case settings
    case join(NodeJoining.Order)
    /// The recovery kit for a `backup.setup` with these arguments.
    case prepareKit(arguments: String, environment: [String: String])
    /// That kit was saved.
    case adoptKit(RecoveryKit)

    /// It prints nothing if pgbastion is not installed. Status 64 is that of a version that does not know the request.
    var script: MachineScript {
        get throws(BastionError) {
            let body: String = #"""
                command -v pgbastion >/dev/null || return 0
                pgbastion \#(RunNodeService.argument) <"$work/payload" ||
                    { status=$?; [ $status != 64 ] || echo "this step needs pgbastion 1.2.0 or later on $node" >&2; exit $status; }
                """#
            do { return MachineScript(body: body, payload: try JSONEncoder().encode(self) + [0x0A]) } catch {
                throw BastionError(.internal, "could not encode a request")
            }
        }
    }

    /// - Throws: The error that the program has answered with; `unavailable` if it is not installed.
    static func answer(in output: NodeMachine.Output, node: String) throws(BastionError) -> JSONValue {
        guard let line = output.text.split(separator: "\n").last else {
            throw BastionError(.unavailable, "pgbastion is not installed on \(node)", checks: [FailedCheck(id: installedCheck)])
        }
        let answer: JSONValue = try JSONParser.parse(Array(line.utf8))
        guard var error = answer["error"].flatMap(ErrorDocument.error) else { return answer["value"] ?? .null }
        error.message = "on \(node): \(error.message)"
        throw error
    }

    static let installedCheck: String = "program.installed"
}

extension JSONValue {
    var jsonText: String { String(decoding: bytes, as: UTF8.self) }
}
