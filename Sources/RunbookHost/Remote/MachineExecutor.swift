import CLinux
import ClusterModel
import ConfigFiles
import FoundationEssentials
import Glibc
import Host
import LocalNode
import Operations
import Runbooks

/// Performs a `machine.*` operation: directly on this node's own machine, and through the system's `ssh` on any other.
struct MachineExecutor {
    let destinations: SSHDestinations
    let configurationPath: String
    /// The run's directory.
    let directory: String
    /// The run's state document.
    let state: JSONValue
    /// The state when the run began, which still has the nodes that the run has removed.
    let initialState: JSONValue?

    /// Limit: bytes of output that are shown and journaled.
    private static let outputLimit: Int = 4 << 10

    /// A daemon that is reachable restarts itself on request, which needs no ssh.
    func restartsThroughDaemon(_ call: OperationInvocation) -> Bool {
        let node: String = call.text("node") ?? ""
        return call.operation == MachineOperations.Kind.restart.rawValue && node != localNode
            && StatePlace(state).node(node)?.isTrue("reachable") == true
    }

    /// - Throws: `unavailable` only if nothing was run.
    func perform(_ call: OperationInvocation, timeout: Duration) async throws(BastionError) -> JSONValue {
        guard let kind = MachineOperations.Kind(rawValue: call.operation), let node = call.text("node"), NodeName(node) != nil else {
            throw BastionError(.invalidRequest, "\(call.operation) needs the name of a node")
        }
        let host: String? = host(of: node, given: call.text("address"))
        let destination: String? = node == localNode ? nil : try destinations.destination(node: node, host: host)
        let script: MachineScript = try script(kind: kind, call: call, host: host)
        let outcome: ExternalTool.Outcome = try await run(script, on: destination, timeout: timeout)
        let place: String = destination ?? "this machine"
        let printed: String = String(decoding: outcome.output, as: UTF8.self)
        guard let start = printed.firstRange(of: SSHDestinations.startMarker + "\n") else {
            throw BastionError(.unavailable, "no root access to \(place)", detail: outcome.errorLines.last)
        }
        var output: String = String(printed[start.upperBound...])
        guard outcome.exitStatus == 0 else {
            let lines: [String] = outcome.errorLines.isEmpty ? output.split(separator: "\n").map(String.init) : outcome.errorLines
            throw BastionError(
                .failed, "failed on \(place)", detail: Self.shown(lines.suffix(8).joined(separator: "; ")),
                hint: "see `journalctl -u pgbastion` on \(node)")
        }
        if kind == .report { output = try SurvivorReports(directory: directory).save(report: output, node: node) }
        output += outcome.errorLines.map { "\n" + $0 }.joined()
        return .record([("node", .string(node)), ("host", .optional(destination)), ("output", .string(Self.shown(output)))])
    }

    private static func shown(_ text: String) -> String {
        let tail: String = String(decoding: Redactor().redact(text: text).utf8.suffix(outputLimit), as: UTF8.self)
        return tail.split(whereSeparator: \.isNewline).map { VisibleText.line(String($0)) }.joined(separator: "\n")
    }

    private var localNode: String? {
        do throws(BastionError) { return try RecoverySite(configurationPath: configurationPath, tokenFiles: .skip).node.rawValue } catch {
            // An operator's workstation.
            return nil
        }
    }

    private func entries(of node: String) -> [JSONValue] {
        [state["nodes"], state.value(at: ["local", "members"]), initialState?["nodes"]].flatMap { $0?.elements ?? [] }
            .filter { $0["name"]?.string == node }
    }

    private func host(of node: String, given: String?) -> String? {
        (given ?? entries(of: node).first?["address"]?.string).flatMap { HostAndPort($0, defaultPort: 22)?.host.text }
    }

    private func script(kind: MachineOperations.Kind, call: OperationInvocation, host: String?) throws(BastionError) -> MachineScript {
        var script = MachineScript(kind: kind, variables: ["node": call.text("node") ?? "", "host": host ?? ""])
        for flag in ["enable", "disable", "postgres", "unless_member", "stop"] { script.variables[flag] = call.flag(flag) ? "yes" : "" }
        switch kind {
        case .install:
            let file = try ReleaseFile(path: call.text("file") ?? "", expectedSHA256: call.text("sha256"))
            script.payload = file.bytes
            script.variables["sha256"] = file.sha256
            script.variables["package"] = file.isPackage ? "yes" : ""
        case .join:
            // On a workstation there is nothing to copy. The script then fails, unless the machine is configured already.
            let site: RecoverySite? = localNode == nil ? nil : try RecoverySite(configurationPath: configurationPath)
            script.payload = Data((site?.configuration.api.authToken?.revealed ?? "").utf8)
            script.variables["member"] =
                site.map(\.ownAddress).map { ($0.host.contains(":") ? "[\($0.host)]" : $0.host) + ":\($0.port)" } ?? ""
            script.variables["backup"] = call.text("backup") ?? ""
        case .migrate:
            script.variables["step"] = call.text("step") ?? ""
            for flag in ["accept_unsupported", "keep_paused"] { script.variables[flag] = call.flag(flag) ? "yes" : "" }
            guard call.text("step") == MigrationStep.check.rawValue, localNode != nil else { break }
            script.payload = Data((try RecoverySite(configurationPath: configurationPath).configuration.api.authToken?.revealed ?? "").utf8)
        case .start, .stop, .restart, .reset, .report, .archive, .setAside: break
        }
        return script
    }

    /// - Parameter destination: nil for this machine.
    private func run(_ script: MachineScript, on destination: String?, timeout: Duration) async throws(BastionError) -> ExternalTool.Outcome
    {
        let input: OpenFile = try unnamedFile(containing: script.input)
        guard let destination else {
            return try await ExternalTool(program: "/bin/sh", timeout: timeout, input: input).run(["-c", SSHDestinations.scriptCommand])
        }
        do throws(BastionError) {
            return try await ExternalTool(program: "ssh", timeout: timeout, input: input).run(
                SSHDestinations.batchOptions + ["--", destination, SSHDestinations.scriptCommand])
        } catch {
            throw error.code == .preconditionFailed ? BastionError(.unavailable, error.message) : error
        }
    }

    /// It may hold the API token, so it has no name.
    private func unnamedFile(containing data: Data) throws(BastionError) -> OpenFile {
        // A write at an offset leaves the position at the start.
        guard let file = OpenFile(unnamedIn: directory), file.write(Array(data), at: 0) else {
            throw DurableFiles.failure("could not write a temporary file in", directory)
        }
        return file
    }
}
