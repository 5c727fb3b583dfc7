import AccessRules
import ClusterModel
import Operations
import Runbooks

/// Checks, before the first change, what the operations of a plan will need: API token, ssh and root, files, programs and space.
struct RunNeeds {
    let access: RunAccess
    let state: JSONValue
    let requests: [StepRequest]

    private var calls: [OperationInvocation] { requests.map(\.invocation) }

    /// Each machine has an entry; the other needs have one only if they are not met.
    func check(overrides: [String]) async -> [JudgedEntry] {
        var problems: [(id: String, problem: BastionError?)] = []
        func note(_ id: String, isListed: Bool = false, _ check: () async throws(BastionError) -> Void) async {
            do throws(BastionError) {
                try await check()
                if isListed { problems.append((id, nil)) }
            } catch {
                problems.append((id, error))
            }
        }
        await note("api-token") { () async throws(BastionError) in try await checkTokens() }
        await note("access-rules") { () throws(BastionError) in try checkRules() }
        await note("backup-location") { () async throws(BastionError) in try await checkBackup() }
        await note("backup-of-kit") { () async throws(BastionError) in try await checkRestore() }
        let machines: MachineExecutor? = access.machines(states: [state], assumedNode: assumedNode)
        await note("recovery-kit") { () async throws(BastionError) in try await KitNeeds(calls: calls, machines: machines).check() }
        if let machines {
            await note("context") { () throws(BastionError) in try checkContext(machines) }
            let remote: [OperationInvocation] = calls.filter { MachineOperations.contains($0.operation) && isKnown($0) }
            for (node, own) in Dictionary(grouping: remote, by: { $0.text("node") ?? "" }).sorted(by: { $0.key < $1.key }) {
                await note("machine-\(node)", isListed: true) { () async throws(BastionError) in try await check(own, on: machines) }
            }
        }
        return problems.map { JudgedEntry(need: $0.id, problem: $0.problem, isOverridden: overrides.contains($0.id)) }
    }

    private func isKnown(_ call: OperationInvocation) -> Bool { call.arguments.unknownReasonInside == nil }

    /// The name that the run is going to give this machine.
    private var assumedNode: String? {
        let naming: [String] = [RecoveryOperations.configInit.name, MachineOperations.Kind.migrate.rawValue]
        return calls.first { naming.contains($0.operation) }?.text("node") ?? state.value(at: ["local", "node"])?.string
    }

    private func check(_ calls: [OperationInvocation], on machines: MachineExecutor) async throws(BastionError) {
        var checked: Set<OperationInvocation> = []
        for call in calls where !machines.restartsThroughDaemon(call) && checked.insert(call).inserted {
            do throws(BastionError) { try await machines.checkNeeds(of: call) } catch {
                var problem: BastionError = error
                if error.code == .unavailable {
                    problem.hint = "\(error.hint ?? ""); for a machine that is gone, pass --override machine-\(call.text("node") ?? "")"
                }
                throw problem
            }
            // What follows the first installation cannot be checked before it.
            if call.flag("initial") { return }
        }
    }

    /// Each cluster is asked for something harmless that needs the highest role among the steps.
    private func checkTokens() async throws(BastionError) {
        for (context, own) in Dictionary(grouping: requests, by: \.context).sorted(by: { $0.key ?? "" < $1.key ?? "" }) {
            let roles: [TokenRole] = own.compactMap { request in
                let given: [String] = (request.invocation.arguments.members ?? []).filter { $0.value != .bool(false) }.map(\.name)
                return Catalogue.operation(named: request.invocation.operation)?.definition.requiredRole(given: given)
            }
            guard roles.contains(where: { $0 != .read }) else { continue }
            let isAdmin: Bool = roles.contains(.admin)
            let probe = DaemonCall(
                operation: isAdmin ? "token.list" : "config.reload", requestID: .random("runbook-"), dryRun: !isAdmin, timeout: .seconds(10)
            )
            do throws(BastionError) { _ = try await access.connect(context).invoke(probe).get() } catch {
                guard error.code == .forbidden || error.code == .unauthenticated else { continue }
                throw BastionError(
                    error.code, "the steps need an API token with the role \(isAdmin ? "admin" : "operate")", detail: error.message,
                    hint: "pass one with --token-file, or give it to the context")
            }
        }
    }

    private func checkRules() throws(BastionError) {
        for case let rules? in calls.filter({ $0.operation == "hba.set" }).map({ $0.text("rules") }) {
            _ = try ServerAccess(text: rules, tls: .clusterCertificate)
        }
    }

    /// Only in a cluster that runs: an offline runbook's backup depends on the steps before it.
    private func checkBackup() async throws(BastionError) {
        let backups: [OperationInvocation] = calls.filter { $0.operation.hasPrefix("backup.") }
        guard let first = backups.firstIndex(where: { $0.operation == BackupOperations.create.name }) else { return }
        if access.runNode == .none, let later = backups.dropFirst(first + 1).first {
            throw BastionError(
                .preconditionFailed, "\(later.operation) needs the files of a node, and this machine is none", hint: "add --ssh")
        }
        guard access.local.runNode != nil, access.states.offline == nil, isKnown(backups[first]) else { return }
        try await access.local.rehearse(backups[first])
    }

    /// No check of a runbook can open a recovery kit. A restore cannot be rehearsed while the daemon runs.
    private func checkRestore() async throws(BastionError) {
        guard state.value(at: ["local", "daemon_running"]) != .bool(true),
            let call = calls.first(where: { $0.operation == RecoveryOperations.restoreBootstrap.name }), isKnown(call),
            call.text("kit") != nil
        else { return }
        try await access.local.rehearse(call)
    }

    private func checkContext(_ machines: MachineExecutor) throws(BastionError) {
        guard calls.contains(where: { $0.operation == MachineOperations.Kind.context.rawValue }),
            let setting = calls.flatMap({ $0.list("set") }).first(where: { $0.hasPrefix("cluster.name=") })
        else { return }
        try ClusterContextFiles.requireFree(
            name: String(setting.dropFirst("cluster.name=".count)), hosts: [], contexts: machines.contextsPath)
    }
}
