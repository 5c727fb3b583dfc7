import ClusterModel
import FoundationEssentials
import Glibc
import HTTPAPI
import Host
import Operations
import PostgresControl

/// What can be done to a sandbox: ask, kill, freeze, stop.
extension Sandbox {
    /// The parts of `status` that waiting needs.
    package struct State: Sendable {
        package struct Primary: Sendable, Decodable {
            package var name: String
            package var phase: String
        }
        package struct Node: Sendable, Decodable {
            package var name: String
            package var healthy: Bool?
            package var role: String
            package var state: String
            package var standing: String?
        }
        package struct Running: Sendable, Decodable {
            package var id: String
            package var phase: String
        }
        package var primary: Primary?
        package var nodes: [Node]
        package var operation: Running?
        package var isPaused: Bool

        /// Nothing but stopped servers is wrong, and while the cluster is paused nobody starts them.
        var staysStopped: Bool { isPaused && nodes.allSatisfy { $0.healthy == true || ["stopped", "fenced"].contains($0.state) } }
    }

    package struct Answer: Sendable {
        package var ok: Bool
        package var text: String
    }

    /// Waits until commits wait for a replica and the change to that is settled (SE9): from then on a dead primary is replaced
    /// without the loss of an acknowledged row.
    package func waitForSynchronousSet() async throws(BastionError) {
        try await wait("synchronous replication", seconds: 60) {
            let text = try await call("status", through: primary()).text
            return text.contains("\"mode\":\"quorum\"") && text.contains("\"degraded\":false")
        }
    }

    package func call(
        _ operation: String, _ input: String = "{}", through node: SandboxNode, wait: Duration? = nil
    ) async throws(BastionError) -> Answer {
        let call = OperationCall(
            operation: operation, input: try JSONParser.parse(Array(input.utf8)), requestID: .random("sandbox-"), waitLimit: wait,
            timeout: (wait ?? .seconds(10)) + .seconds(10))
        let envelope = try await invoker(node).invoke(call)
        return Answer(ok: envelope.error == nil, text: envelope.json)
    }

    package func state(_ node: SandboxNode) async throws -> State {
        struct Envelope: Decodable { var data: ViewState? }
        struct ViewState: Decodable {
            struct Primary: Decodable {
                var name: String?
                var phase: String?
            }
            var primary: Primary?
            var nodes: [State.Node]?
            var operation: State.Running?
            struct Pause: Decodable { var active: Bool? }
            var paused: Pause?
        }
        let answer = try await call("status", through: node)
        let view = try JSONDecoder().decode(Envelope.self, from: Data(answer.text.utf8)).data
        let primary = view?.primary.flatMap { p in p.name.map { State.Primary(name: $0, phase: p.phase ?? "serving") } }
        return State(primary: primary, nodes: view?.nodes ?? [], operation: view?.operation, isPaused: view?.paused?.active == true)
    }

    /// The node that is the primary now, asked at any living daemon.
    package func primary() async throws(BastionError) -> SandboxNode {
        var found: SandboxNode?
        try await wait("a primary", seconds: 30) {
            for node in layout.nodes where daemonPID(node) != nil {
                if let name = try await state(node).primary?.name {
                    found = try self.node(name)
                    return true
                }
            }
            return false
        }
        guard let found else { throw BastionError(.unavailable, "no primary is known") }
        return found
    }

    package enum Process: String, Sendable, CaseIterable { case daemon, guardProcess = "guard", postmaster }

    package func processID(_ process: Process, _ node: SandboxNode) -> Int32? {
        switch process {
        case .daemon: daemonPID(node)
        case .guardProcess: guardPID(node)
        case .postmaster: postmasterPID(node)
        }
    }

    /// Sends a signal to one process of a node; false when it does not run.
    @discardableResult
    package func signal(_ number: Int32, _ process: Process, _ node: SandboxNode) -> Bool {
        guard let pid = processID(process, node) else { return false }
        return HostProcess(pid: pid).signal(number)
    }

    /// The whole node at once: daemon, guard, proxy and every PostgreSQL process, as if the machine had lost power.
    package func killNode(_ node: SandboxNode) {
        let own = [guardPID(node), daemonPID(node)].compactMap { $0 } + proxyPIDs(node)
        let servers = SandboxProcesses.servers(layout.dataDirectory(node))
        // Stopped first, so that nobody sees another die and reacts.
        for pid in own + servers { HostProcess(pid: pid).signal(SIGSTOP) }
        for pid in own + servers { HostProcess(pid: pid).signal(SIGKILL) }
        for pid in SandboxProcesses.servers(layout.dataDirectory(node)) { HostProcess(pid: pid).signal(SIGKILL) }
    }

    /// Stops every node: the daemon by SIGKILL, then its guard by SIGTERM, which stops PostgreSQL; what stays after 15 s is killed.
    package func stop() async {
        let daemons = layout.nodes.compactMap { daemonPID($0) }
        for node in layout.nodes {
            signal(SIGCONT, .daemon, node)
            signal(SIGCONT, .guardProcess, node)
        }
        for pid in daemons { HostProcess(pid: pid).signal(SIGKILL) }
        for node in layout.nodes {
            for pid in SandboxProcesses.builders(layout.dataDirectory(node) + ".") { HostProcess(pid: pid).signal(SIGKILL) }
        }
        for node in layout.nodes { signal(SIGTERM, .guardProcess, node) }
        let proxies = layout.nodes.flatMap(proxyPIDs)
        for pid in proxies { HostProcess(pid: pid).signal(SIGKILL) }
        // On a busy machine a killed process needs a moment to end, and may have no guard yet.
        let isDown = await reached(seconds: 15) {
            self.layout.nodes.allSatisfy { self.guardPID($0) == nil } && !(daemons + proxies).contains { HostProcess(pid: $0).isRunning }
        }
        if !isDown { for node in layout.nodes { killNode(node) } }
        for node in layout.nodes {
            for pid in SandboxProcesses.servers(layout.dataDirectory(node)) { HostProcess(pid: pid).signal(SIGKILL) }
        }
    }

    /// Removes a directory that was made for this sandbox alone, with all that is in it.
    package func remove() { deleteOrReport(path: layout.directory) }

    package func delete(path: String, of node: SandboxNode?) throws(BastionError) {
        try TreeDeleter(logDirectory: node.map(layout.stateDirectory))
            .delete(path: path, ofSandbox: SandboxLayout.file(layout.directory), reason: "a fault in the sandbox")
    }

    private func deleteOrReport(path: String) {
        do { try delete(path: path, of: nil) } catch { log(error.description) }
    }

    /// Removes what the start made, and the directory when it is empty then.
    ///
    /// - Returns: The names of what somebody else put there; it stays.
    package func removeOwnFiles() -> [String] {
        for node in layout.nodes { deleteOrReport(path: layout.root(node)) }
        for file in [program, SandboxLayout.file(layout.directory)] { FileEntry(file).delete() }
        for directory in [layout.directory + "/bin", layout.directory] { FileEntry(directory).deleteEmptyDirectory() }
        return Files.names(in: layout.directory)
    }

    /// Returns true when another process has removed the sandbox, and false when the task is canceled.
    package func waitUntilRemoved() async -> Bool {
        while Files.isReachable(SandboxLayout.file(layout.directory)) {
            do { try await Task.sleep(for: .milliseconds(500)) } catch { return false }
        }
        return true
    }

    private func reached(seconds: Int, _ condition: () -> Bool) async -> Bool {
        do throws(BastionError) {
            try await wait("", seconds: seconds) { condition() }
            return true
        } catch {
            return false
        }
    }
}
