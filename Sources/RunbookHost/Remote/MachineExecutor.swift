import ClusterModel
import FoundationEssentials
import LocalNode
import Operations
import Recovery
import Runbooks

/// Performs a `machine.*` operation, or checks what it needs.
struct MachineExecutor {
    let locator: MachineLocator
    let runNode: RunNode
    let configurationPath: String
    /// The file of this user's contexts.
    let contextsPath: String?

    private var state: StatePlace { StatePlace(locator.states.first ?? .null) }

    /// A daemon that is reachable restarts itself on request, which needs no ssh.
    func restartsThroughDaemon(_ call: OperationInvocation) -> Bool {
        let node: String = call.text("node") ?? ""
        return call.operation == MachineOperations.Kind.restart.rawValue && node != locator.localNode
            && state.node(node)?.isTrue("reachable") == true
    }

    /// - Parameter reports: Where the answer of `machine.report` is kept.
    /// - Throws: `unavailable` only if nothing was run.
    func perform(_ request: StepRequest, reports: SurvivorReports, fencing: UInt64?) async throws(BastionError) -> JSONValue {
        let (call, machine): (OperationInvocation, NodeMachine) = (request.invocation, try machine(of: request.invocation))
        let output: NodeMachine.Output
        switch try Self.kind(of: call) {
        case .context:
            let files: ClusterContextFiles = ClusterContextFiles(contexts: contextsPath, state: state)
            let text: String = try await files.saveContext(of: RemoteRunNode(machine: machine), runID: call.runID, fencing: fencing)
            output = NodeMachine.Output(text: text, errorLines: [])
        case .kit:
            let files: ClusterContextFiles = ClusterContextFiles(contexts: contextsPath, state: state)
            let text: String = try await files.saveKit(of: RemoteRunNode(machine: machine), repository: call.text("repo"))
            output = NodeMachine.Output(text: text, errorLines: [])
        case .check: output = try await machine.read(try await script(of: call), timeout: request.timeout)
        case let kind:
            output = try await machine.change(
                try await script(of: call), attemptID: request.attemptID, timeout: request.timeout, reboots: kind == .reboot)
        }
        return try result(of: call, output: output, reports: reports)
    }

    /// What has become of an attempt whose end is not in the journal.
    func outcome(of request: StepRequest, reports: SurvivorReports) async -> KeyOutcome {
        let call: OperationInvocation = request.invocation
        do throws(BastionError) {
            let kind: MachineOperations.Kind = try Self.kind(of: call)
            guard kind != .check, kind != .context, kind != .kit else { return .neverHeard }
            let record = await (try machine(of: call)).record(
                of: request.attemptID, until: .now + request.timeout, reboots: kind == .reboot)
            return record.outcome { (output) throws(BastionError) in try result(of: call, output: output, reports: reports) }
        } catch {
            return .finished(.failure(error))
        }
    }

    /// Changes nothing.
    func checkNeeds(of call: OperationInvocation) async throws(BastionError) {
        let (kind, machine): (MachineOperations.Kind, NodeMachine) = (try Self.kind(of: call), try machine(of: call))
        guard kind != .reboot || machine.node != locator.localNode else {
            throw BastionError(.preconditionFailed, "the run would reboot its own machine", hint: "run it from a machine that is no node")
        }
        var script: MachineScript = try await script(of: call, isCheck: true)
        script.body = MachineCommands.needs(of: kind)
        _ = try await machine.read(script, timeout: .seconds(600))
        guard kind == .join else { return }
        // Before there is a cluster, nobody has the settings.
        let request: RunNodeRequest = state.string("raft.leader") == nil ? .ping : try await joinRequest(of: call, isDryRun: true)
        _ = try await RemoteRunNode(machine: machine).ask(request)
    }

    func machine(of call: OperationInvocation) throws(BastionError) -> NodeMachine {
        try locator.machine(node: call.text("node") ?? "", address: call.text("address"))
    }

    private static func kind(of call: OperationInvocation) throws(BastionError) -> MachineOperations.Kind {
        guard let kind = MachineOperations.Kind(rawValue: call.operation) else {
            throw BastionError(.internal, "\(call.operation) is no operation on a machine")
        }
        return kind
    }

    private func result(of call: OperationInvocation, output: NodeMachine.Output, reports: SurvivorReports) throws(BastionError)
        -> JSONValue
    {
        let node: String = call.text("node") ?? ""
        var text: String = output.text
        switch try Self.kind(of: call) {
        case .report: text = try reports.save(report: text, node: node)
        case .join: text = try RunNodeRequest.answer(in: output, node: node).plainText
        default: break
        }
        text += output.errorLines.map { "\n" + $0 }.joined()
        return .record([("node", .string(node)), ("host", .optional(output.destination)), ("output", .string(NodeMachine.shown(text)))])
    }

    private func script(of call: OperationInvocation, isCheck: Bool = false) async throws(BastionError) -> MachineScript {
        let kind: MachineOperations.Kind = try Self.kind(of: call)
        if kind == .join, !isCheck { return try await joinRequest(of: call, isDryRun: false).script }
        var script: MachineScript = MachineScript(body: MachineCommands.body(of: kind) ?? "")
        for flag in ["enable", "disable", "postgres", "unless_member", "stop", "initial", "empty", "accept_unsupported", "keep_paused"] {
            script.variables[flag] = call.flag(flag) ? "yes" : ""
        }
        for name in ["step", "command", "locations"] { script.variables[name] = call.list(name).joined(separator: "\n") }
        if kind == .install {
            let file: ReleaseFile = try ReleaseFile(path: call.text("file") ?? "", expectedSHA256: call.text("sha256"))
            script.payload = file.bytes
            (script.variables["sha256"], script.variables["package"]) = (file.sha256, file.isPackage ? "yes" : "")
        } else if kind == .migrate, call.text("step") == MigrationStep.check.rawValue, !isCheck {
            script.payload = Data((try await peerSettings(besides: nil).token ?? "").utf8)
        }
        return script
    }

    private func joinRequest(of call: OperationInvocation, isDryRun: Bool) async throws(BastionError) -> RunNodeRequest {
        let machine: NodeMachine = try machine(of: call)
        let primary: StatePlace? = state.node(state.string("primary.name"))
        let known: JSONValue? = locator.entry(of: machine.node)
        var order: NodeJoining.Order = NodeJoining.Order(
            node: machine.node, address: machine.host, isWitness: known?["role"]?.string == "witness",
            dataBytes: primary?.find("data_bytes")?.integer, isDryRun: isDryRun, peer: try await peerSettings(besides: machine.node))
        // A machine with another address may stand elsewhere.
        if known?["address"]?.string == machine.host { order.site = known?["site"]?.string }
        return .join(order)
    }

    /// Those of the run's local node if it is a working member, or else of the primary.
    private func peerSettings(besides excluded: String?) async throws(BastionError) -> PeerSettings {
        if case .machine(let node, let address, _) = runNode, node != excluded {
            return try await RemoteRunNode(machine: try locator.machine(node: node, address: address)).settings()
        }
        let primary: String? = state.string("primary.name")
        let isMember: Bool = locator.localNode != nil && locator.localNode != excluded && PeerSettings.isMember(at: configurationPath)
        guard let primary, !isMember else { return try PeerSettings(configurationPath: configurationPath) }
        return try await RemoteRunNode(machine: try locator.machine(node: primary)).settings()
    }
}

extension NodeMachine.Record {
    func outcome(reading result: (NodeMachine.Output) throws(BastionError) -> JSONValue) -> KeyOutcome {
        switch self {
        case .finished(let ended):
            do throws(BastionError) { return .finished(.success(try result(try ended.get()))) } catch { return .finished(.failure(error)) }
        case .absent: return .neverHeard
        case .killed: return .unknown
        case .open: return .running
        }
    }
}
