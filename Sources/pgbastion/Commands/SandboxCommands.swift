import ClusterModel
import CommandLineInterface
import LocalSandbox
import Operations

private func sandboxDirectory(_ arguments: ParsedArguments) -> String {
    arguments.text("dir") ?? SandboxEntry.defaultDirectory
}

private func sandboxPrograms(_ arguments: ParsedArguments) throws(BastionError) -> SandboxPrograms {
    let programs = SandboxPrograms(version: arguments.text("postgres").flatMap { Int($0) }, directory: arguments.text("bin_dir"))
    guard programs.version == nil || programs.directory == nil else {
        throw BastionError(.usage, "--postgres and --bin-dir cannot be combined")
    }
    return programs
}

/// `pgbastion sandbox start`
struct SandboxStartCommand: LocalCommand {
    let definition = OperationDefinition.sandboxStart

    private enum Event: Sendable {
        case started
        case failed(BastionError)
        case interrupted
        case removed
    }

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let sandbox = try SandboxEntry.make(
            directory: sandboxDirectory(arguments), nodes: Int(arguments.text("nodes") ?? "3") ?? 3,
            extraConfiguration: SandboxEntry.backups(in: sandboxDirectory(arguments)), postgres: try sandboxPrograms(arguments),
            log: { terminal.note($0) })
        let (events, continuation) = AsyncStream.makeStream(of: Event.self)
        let listening = Task {
            await terminal.interruption()
            continuation.yield(.interrupted)
        }
        defer { listening.cancel() }
        let starting = Task {
            do throws(BastionError) {
                if try await sandbox.start() {
                    try await sandbox.prepareClients()
                    try await sandbox.declareExternalDataBackups()
                }
                continuation.yield(.started)
            } catch {
                continuation.yield(.failed(error))
            }
        }
        let watching = Task { if await sandbox.waitUntilRemoved() { continuation.yield(.removed) } }
        defer { watching.cancel() }
        var isStarted = false
        for await event in events {
            switch event {
            case .started:
                isStarted = true
                terminal.say(sandbox.guide)
                if arguments.flag("detach") { return .printed(0) }
                terminal.note("Ctrl-C stops the sandbox; its directory stays, and `sandbox start` resumes it.")
            case .removed:
                starting.cancel()
                guard isStarted else { throw BastionError(.failed, "the sandbox was removed by `pgbastion sandbox stop` while it started") }
                terminal.note("the sandbox was removed by `pgbastion sandbox stop`")
                return .printed(0)
            case .failed(let error): throw error
            case .interrupted:
                starting.cancel()
                await starting.value
                await sandbox.stop()
                if isStarted { return .printed(0) }
                throw terminal.interrupted(
                    "the sandbox had not started yet; it is stopped",
                    hint: "`pgbastion sandbox stop --dir \(sandbox.layout.directory)` removes it, `sandbox start` resumes it")
            }
        }
        return .printed(0)
    }
}

/// `pgbastion sandbox list`
struct SandboxListCommand: LocalCommand {
    let definition = OperationDefinition.sandboxList

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let found = SandboxEntry.list()
        let lines = found.map { "\($0.directory)  \($0.running) of \($0.nodes) daemons run" }
        return OperationResult(
            text: lines.isEmpty ? "no sandbox" : lines.joined(separator: "\n"),
            data: .record([("sandboxes", .array(found.map { .string($0.directory) }))]), names: found.map(\.directory))
    }
}

/// `pgbastion sandbox stop`
struct SandboxStopCommand: LocalCommand {
    let definition = OperationDefinition.sandboxStop

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let sandbox = try SandboxEntry.open(sandboxDirectory(arguments), log: { terminal.note($0) })
        await sandbox.stop()
        let others = sandbox.removeOwnFiles()
        let rest = others.isEmpty ? "" : "; other files remain: \(others.joined(separator: ", "))"
        return OperationResult(text: "the sandbox in \(sandbox.layout.directory) is stopped and removed\(rest)")
    }
}

/// `pgbastion sandbox kill NODE [--process P]`
struct SandboxKillCommand: LocalCommand {
    let definition = OperationDefinition.sandboxKill

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let sandbox = try SandboxEntry.open(sandboxDirectory(arguments), log: { terminal.note($0) })
        let node = try sandbox.node(arguments.text("node") ?? "")
        let what = arguments.text("process") ?? "node"
        try SandboxEntry.kill(sandbox, node, what)
        return OperationResult(text: "killed the \(what) of \(node.name)")
    }
}

/// `pgbastion sandbox freeze NODE [--process P] [--thaw]`
struct SandboxFreezeCommand: LocalCommand {
    let definition = OperationDefinition.sandboxFreeze

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let sandbox = try SandboxEntry.open(sandboxDirectory(arguments), log: { terminal.note($0) })
        let node = try sandbox.node(arguments.text("node") ?? "")
        let what = arguments.text("process") ?? "daemon"
        try SandboxEntry.freeze(sandbox, node, what, thaw: arguments.flag("thaw"))
        return OperationResult(text: "\(arguments.flag("thaw") ? "thawed" : "froze") the \(what) of \(node.name)")
    }
}

/// `pgbastion sandbox demo`
struct SandboxDemoCommand: LocalCommand {
    let definition = OperationDefinition.sandboxDemo

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        try await runInterruptibly(terminal: terminal) { () async throws(BastionError) in
            try await SandboxEntry.demo(postgres: try sandboxPrograms(arguments), log: { terminal.say($0) })
        }
    }
}

/// `pgbastion sandbox measure`
struct SandboxMeasureCommand: LocalCommand {
    let definition = OperationDefinition.sandboxMeasure

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let rounds = max(1, Int(arguments.text("rounds") ?? "5") ?? 5)
        return try await runInterruptibly(terminal: terminal) { () async throws(BastionError) in
            try await SandboxEntry.measure(rounds: rounds, postgres: try sandboxPrograms(arguments), log: { terminal.say($0) })
        }
    }
}

/// The daemons of a sandbox would outlive this process, so a signal cancels `work` and waits until it has stopped them.
private func runInterruptibly(
    terminal: Terminal, work: @escaping @Sendable () async throws(BastionError) -> Int32
) async throws(BastionError) -> OperationResult {
    let (outcome, wasInterrupted) = await terminal.untilInterrupted { () async -> Result<Int32, BastionError> in
        do throws(BastionError) { return .success(try await work()) } catch { return .failure(error) }
    }
    if wasInterrupted { throw terminal.interrupted("interrupted; the sandbox is stopped") }
    return .printed(try outcome.get())
}
