import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import Operations
import Runbooks

/// How one run reaches its cluster, its local node and the nodes' machines.
struct RunAccess: Sendable {
    let runNode: RunNode
    /// A way to the daemons of a context; nil: the run's own cluster.
    let connect: @Sendable (String?) throws(BastionError) -> any OperationInvoker
    let local: LocalExecutor
    let states: StateFetcher
    private let runner: RunbookRunner

    /// - Parameter state: If it is known already, it tells the local node's cluster.
    init(runner: RunbookRunner, runNode: RunNode, isOffline: Bool, state: JSONValue? = nil) throws(BastionError) {
        var local = runner.localExecutor(runner.siteConfiguration ?? runner.configurationPath)
        var connect = runner.connect
        if case .machine(let node, let address, let relaysRequests) = runNode {
            guard let ssh = runner.ssh else {
                throw BastionError(.usage, "the run works on the machine of \(node)", hint: "pass --ssh")
            }
            let locator = MachineLocator(destinations: ssh, console: runner.console, states: state.map { [$0] } ?? [])
            let remote = RemoteRunNode(machine: try locator.machine(node: node, address: address))
            local.runNode = remote
            if relaysRequests {
                connect = { [own = connect] context throws(BastionError) in context == nil ? remote : try own(context) }
            }
        }
        if runNode == .none {
            local.usesAPI = true
            local.connect = { [connect] () throws(BastionError) in try connect(nil) }
        }
        let reader = LocalStateReader(
            configurationPath: local.configurationPath(nil), fallbackName: runner.hands?.localNode ?? RunbookRunner.hostName(),
            archives: local)
        states = StateFetcher(connect: connect, offline: isOffline ? local.runNode.map { .remote($0) } ?? .here(reader) : nil)
        (self.runner, self.runNode, self.connect, self.local) = (runner, runNode, connect, local)
    }

    /// Chooses the local node of a new run.
    static func starting(
        _ runbook: Runbook, given: [String: JSONValue], runner: RunbookRunner
    ) async throws(BastionError) -> (access: RunAccess, state: JSONValue) {
        let isOffline: Bool = runbook.metadata.scope == .offline
        let (runNode, known): (RunNode, JSONValue?) = try await runNode(of: runbook, given: given, runner: runner)
        let state: JSONValue = try await RunAccess(runner: runner, runNode: runNode, isOffline: isOffline, state: known).states.state()
        return (try RunAccess(runner: runner, runNode: runNode, isOffline: isOffline, state: state), state)
    }

    private static func runNode(
        of runbook: Runbook, given: [String: JSONValue], runner: RunbookRunner
    ) async throws(BastionError) -> (RunNode, JSONValue?) {
        if runbook.localNode != nil, runner.hands == nil {
            // Safety: the present context may be another cluster's, with nodes of the same names.
            let node: String? = runbook.localNodeName(params: try ParameterValues.resolve(runbook, given: given, state: nil))
            if let node { return (.machine(node: node, address: nil, relaysRequests: true), nil) }
        }
        let isOffline: Bool = runbook.metadata.scope == .offline
        guard runner.localNodeName != nil || runner.isWorkstation else { return (.here, nil) }
        guard runner.ssh != nil else { return (isOffline ? .here : .none, nil) }
        var known: JSONValue?
        do throws(BastionError) { known = try await StateFetcher(connect: runner.connect).state() } catch {
            guard isOffline || runner.localNodeName != nil else { throw error }
        }
        let state: StatePlace = StatePlace(known ?? .null)
        let primary: String? = state.isTrue("raft.has_quorum") ? state.string("primary.name") : nil
        if let node = runner.localNodeName ?? primary ?? (isOffline ? nil : state.string("seen_by")) {
            let address: String? = state.node(node)?.string("address")
            return (.machine(node: node, address: address, relaysRequests: isOffline || runner.localNodeName != nil), known)
        }
        // A machine that is about to be restored has no configuration either.
        guard geteuid() != 0 || known != nil else { return (.here, nil) }
        guard runbook.metadata.risk.value != .reads else { return (.here, nil) }
        throw BastionError(.usage, "runbook \"\(runbook.name)\" works on a node, and this machine is none", hint: "name it with --on NODE")
    }

    /// - Parameters:
    ///   - states: The newest first.
    ///   - assumedNode: What this machine is about to be called, if it has no configuration yet.
    /// - Returns: nil without `--ssh`.
    func machines(states: [JSONValue], assumedNode: String? = nil) -> MachineExecutor? {
        guard let ssh = runner.ssh else { return nil }
        let path: String = local.configurationPath(nil)
        var locator = MachineLocator(
            destinations: ssh, console: runner.console, localNode: runNode == .here ? assumedNode : nil, states: states)
        do throws(BastionError) { locator.localNode = try RecoverySite(configurationPath: path, tokenFiles: .skip).node.rawValue } catch {}
        return MachineExecutor(
            locator: locator, runNode: runNode, configurationPath: path, contextsPath: ContextFile.path(runner.environment))
    }
}

/// One question to a daemon.
package struct StateFetcher: Sendable {
    /// Who adds `local` to the state document of an offline runbook.
    enum Offline: Sendable {
        case here(LocalStateReader)
        case remote(RemoteRunNode)
    }

    var connect: @Sendable (String?) throws(BastionError) -> any OperationInvoker
    var offline: Offline?

    func ask(_ operation: String, _ input: JSONValue) async throws(BastionError) -> JSONValue {
        let call = DaemonCall(operation: operation, input: input, requestID: .random("runbook-"), timeout: .seconds(10))
        return try await connect(nil).invoke(call).get()
    }

    func result(of operation: String, input: JSONValue) async -> Result<JSONValue, BastionError> {
        do throws(BastionError) { return .success(try await ask(operation, input)) } catch { return .failure(error) }
    }

    func state() async throws(BastionError) -> JSONValue {
        if case .remote(let runNode) = offline { return try await runNode.state() }
        let answer = await result(of: "state.export", input: .object([]))
        guard case .here(let local) = offline else { return try answer.get() }
        return try await local.completed(answer).get()
    }
}
