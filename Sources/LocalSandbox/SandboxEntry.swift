import CLinux
import ClusterModel
import FoundationEssentials
import Glibc
import Host
import PostgresControl

/// The sandbox as commands and tests use it: as an unprivileged user, with a copy of this binary of its own.
package enum SandboxEntry {
    package static let defaultDirectory = "/tmp/pgbastion-sandbox"

    package struct Found: Sendable {
        package var directory: String
        package var nodes: Int
        package var running: Int
    }

    /// Makes or resumes a sandbox. Root becomes user `postgres` first, since PostgreSQL refuses to run as root.
    ///
    /// - Parameter binary: The binary to run; it is copied into the sandbox, where that user can reach it.
    /// - Throws: `precondition_failed` for a directory that holds anything but a sandbox.
    package static func make(
        directory: String, nodes: Int, binary: String = HostProcess.ownProgram, extraConfiguration: String = "",
        postgres: SandboxPrograms = SandboxPrograms(), log: @escaping @Sendable (String) -> Void
    ) throws(BastionError) -> Sandbox {
        let directory = Paths.absolute(directory)
        try checkPlace(directory)
        let programs = try programs(postgres, of: directory)
        try DurableFiles.makeDirectories(directory + "/bin")
        let program = directory + "/bin/pgbastion"
        if binary != program { try copy(binary, to: program) }
        try becomeServiceUser(owning: directory)
        return try Sandbox.create(
            directory: directory, nodes: nodes, extraConfiguration: extraConfiguration, program: program, binDirectory: programs, log: log)
    }

    /// A sandbox that is there keeps the version of its data.
    private static func programs(_ wanted: SandboxPrograms, of directory: String) throws(BastionError) -> String {
        guard Files.isReachable(SandboxLayout.file(directory)) else { return try wanted.find() }
        let present = try SandboxLayout.load(directory).binDirectory
        guard wanted != SandboxPrograms(), try wanted.find() != present else { return present }
        throw BastionError(
            .preconditionFailed, "the sandbox in \"\(directory)\" runs the PostgreSQL in \(present)",
            hint: "remove it with `pgbastion sandbox stop --dir \(directory)`, or name another directory")
    }

    /// Backups of a sandbox stay in it.
    package static func backups(in directory: String) -> String {
        """
        backup:
          dir: "\(Paths.absolute(directory))/node1/backup"
        """
    }

    /// Safety: the directory is given to another user and its nodes are removed in the end, so nothing else may be in it. What a start
    /// leaves that was killed before there was a description is the program alone.
    private static func checkPlace(_ directory: String) throws(BastionError) {
        guard let status = FileStatus(of: directory) else { return }
        guard status.kind == .directory else { throw BastionError(.preconditionFailed, "\"\(directory)\" is not a directory") }
        let entries = Files.names(in: directory)
        let isLeftover = entries == ["bin"] && Files.names(in: directory + "/bin").allSatisfy { $0 == "pgbastion" }
        guard entries.isEmpty || isLeftover || Files.isReachable(SandboxLayout.file(directory)) else {
            throw BastionError(
                .preconditionFailed, "\"\(directory)\" is not empty and holds no sandbox", detail: "Nothing was changed.",
                hint: "name a new directory: pgbastion sandbox start --dir \(directory)/sandbox")
        }
    }

    package static func open(_ directory: String, log: @escaping @Sendable (String) -> Void) throws(BastionError) -> Sandbox {
        let directory = Paths.absolute(directory)
        if getuid() == 0 { try becomeServiceUser(owning: nil) }
        return try Sandbox.open(directory, program: directory + "/bin/pgbastion", log: log)
    }

    /// The sandboxes in the usual place, and those elsewhere of which a daemon runs.
    package static func list() -> [Found] {
        all().map { sandbox in
            let running = sandbox.layout.nodes.filter { sandbox.daemonPID($0) != nil }.count
            return Found(directory: sandbox.layout.directory, nodes: sandbox.layout.nodes.count, running: running)
        }
    }

    private static func all() -> [Sandbox] {
        let usual = Files.names(in: "/tmp").filter { $0.hasPrefix("pgbastion-") }.map { "/tmp/" + $0 }
        return Set(usual + SandboxProcesses.directories()).sorted().compactMap { directory in
            do throws(BastionError) { return try Sandbox.open(directory, program: directory + "/bin/pgbastion") } catch { return nil }
        }
    }

    /// For whom no daemon answered: how to reach a sandbox that runs here; nil when there is none.
    ///
    /// - Parameter path: The configuration that was tried.
    package static func hint(besides path: String) -> String? {
        let found = all()
        // First the one whose node was asked.
        for sandbox in found.filter({ path.hasPrefix($0.layout.directory + "/") }) + found {
            let node = sandbox.layout.nodes.first { sandbox.daemonPID($0) != nil && sandbox.layout.configuration($0) != path }
            if let node {
                return "a sandbox runs on this machine: export PGBASTION_CONFIG=\(sandbox.layout.configuration(node))"
            }
        }
        return nil
    }

    package static func kill(_ sandbox: Sandbox, _ node: SandboxNode, _ what: String) throws(BastionError) {
        guard what != "node" else { return sandbox.killNode(node) }
        try signal(sandbox, node, what, SIGKILL)
    }

    package static func freeze(_ sandbox: Sandbox, _ node: SandboxNode, _ what: String, thaw: Bool) throws(BastionError) {
        try signal(sandbox, node, what, thaw ? SIGCONT : SIGSTOP)
    }

    private static func signal(_ sandbox: Sandbox, _ node: SandboxNode, _ what: String, _ number: Int32) throws(BastionError) {
        guard let process = Sandbox.Process(rawValue: what) else { throw BastionError(.usage, "unknown process \"\(what)\"") }
        guard sandbox.signal(number, process, node) else {
            throw BastionError(.notFound, "the \(what) of \"\(node.name)\" does not run")
        }
    }

    /// The demo, on a cluster of its own that is stopped and removed afterwards.
    package static func demo(
        postgres: SandboxPrograms, log: @escaping @Sendable (String) -> Void
    ) async throws(BastionError) -> Int32 {
        try await withThrowAway("demo", postgres, log: log) { sandbox throws(BastionError) in
            try await SandboxDemo(sandbox: sandbox, log: log).run()
        }
    }

    /// The outages of docs/guarantees.md#promises, measured on a cluster of its own.
    package static func measure(
        rounds: Int, postgres: SandboxPrograms, log: @escaping @Sendable (String) -> Void
    ) async throws(BastionError) -> Int32 {
        try await withThrowAway("measure", postgres, log: log) { sandbox throws(BastionError) in
            try await OutageMeasurement(sandbox: sandbox, rounds: rounds, log: log).run()
        }
    }

    private static func withThrowAway(
        _ name: String, _ postgres: SandboxPrograms, log: @escaping @Sendable (String) -> Void,
        _ body: (Sandbox) async throws(BastionError) -> Int32
    ) async throws(BastionError) -> Int32 {
        let directory = "/tmp/pgbastion-\(name)-\(getpid())"
        let sandbox = try make(directory: directory, nodes: 3, postgres: postgres, log: log)
        let outcome: Result<Int32, BastionError>
        do throws(BastionError) { outcome = .success(try await body(sandbox)) } catch { outcome = .failure(error) }
        // In a new task: a canceled one would not wait for the processes to end.
        await Task { await sandbox.stop() }.value
        if case .failure = outcome, !Task.isCancelled { log("the logs are in \(directory)") } else { sandbox.remove() }
        return try outcome.get()
    }

    // MARK: The unprivileged user

    private static func becomeServiceUser(owning directory: String?) throws(BastionError) {
        guard getuid() == 0 else { return }
        guard let user = UserAccount(name: "postgres") else {
            throw BastionError(
                .invalidConfiguration, "there is no user \"postgres\"", hint: "install PostgreSQL: apt-get install postgresql")
        }
        if let directory {
            for path in [directory, directory + "/bin", directory + "/bin/pgbastion"] {
                guard FileEntry(path).setOwner(user.owner) else {
                    throw BastionError(.io, "could not give \"\(path)\" to user \"postgres\"", detail: SystemError.last.text)
                }
            }
        }
        guard pgb_become_user("postgres") == 0 else {
            throw BastionError(.io, "could not become user \"postgres\"", detail: SystemError.last.text)
        }
    }

    private static func copy(_ from: String, to: String) throws(BastionError) {
        let bytes: [UInt8]
        do { bytes = try Files.bytes(of: from) } catch { throw error.failure("could not copy", path: from) }
        FileEntry(to).delete()
        try DurableFiles.writeInPlace(bytes, to: to)
        FileEntry(to).setMode(0o755)
    }
}
