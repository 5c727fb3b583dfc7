import ClusterModel
import CommandLineInterface
import Diagnostics
import FoundationEssentials
import Host
import LocalNode
import Operations
import RunbookHost
import Runbooks

/// The commands that plan, run and test runbooks.
enum RunbookCommandList {
    static let all: [any LocalCommand] =
        [
            RunbookPlanCommand(), RunbookRunCommand(), RunbookGoOnCommand(definition: .runbookResume),
            RunbookGoOnCommand(definition: .runbookRollback), RunbookGoOnCommand(definition: .runbookAbort), RunbookStatusCommand(),
            RunbookHistoryCommand(), RunbookExportCommand(), RunbookUnlockCommand(), InterruptibleTestCommand(),
        ]

    static func writeReport(_ text: String, _ path: String, _ terminal: Terminal) throws(BastionError) {
        guard path != "-" else { return terminal.write(text) }
        do { try DurableFiles.writeInPlace(Array(text.utf8), to: path) } catch {
            throw BastionError(.io, "the report \"\(path)\" cannot be written", detail: error.detail)
        }
    }
}

/// What the commands have in common.
private struct RunbookSession {
    var arguments: ParsedArguments
    var terminal: Terminal
    var surroundings: ClientSurroundings?
    let signals = SignalBox()

    func library() throws(BastionError) -> RunbookLibrary { try RunbookLibrary(RunbookFiles.sources.searching(arguments)) }

    func given() throws(BastionError) -> [String: JSONValue] {
        var given: [String: JSONValue] = [:]
        if let file = arguments.text("params_file") {
            for member in try parameters(file) { given[member.name] = member.value }
        }
        for pair in arguments.list("param") {
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2, !parts[0].isEmpty else {
                throw BastionError(.usage, "--param \"\(pair)\" is not NAME=VALUE")
            }
            given[String(parts[0])] = .string(String(parts[1]))
        }
        return given
    }

    private func parameters(_ file: String) throws(BastionError) -> [JSONValue.Member] {
        let value: JSONValue
        let bytes = try RunbookFiles.sources.read(file)
        do throws(BastionError) { value = try JSONParser.parse(bytes) } catch {
            throw BastionError(error.code, "\(file): \(error.message)")
        }
        guard let members = value.members else {
            throw BastionError(
                .invalidRequest, "\(file) holds \(value.kindName), not an object of parameters", hint: #"write {"target": "node2"}"#)
        }
        return members
    }

    func console() -> RunConsole {
        let (terminal, signals) = (terminal, signals)
        let isInteractive = terminal.mayPrompt(arguments, surroundings?.environment ?? [:])
        let isQuiet = arguments.flag("quiet")
        return RunConsole(
            say: { terminal.say($0) }, note: { if !isQuiet { terminal.note($0) } },
            readLine: { prompt in
                terminal.writeError(prompt)
                return await signals.waitForInput() ? terminal.readLine() : nil
            }, isInteractive: isInteractive, assumesYes: arguments.flag("yes"), confirms: arguments.list("confirm"), signals: signals)
    }

    func runner(_ library: RunbookLibrary) throws(BastionError) -> RunbookRunner {
        guard let surroundings else { throw BastionError(.internal, "no daemon address was given") }
        let arguments = arguments
        var runner = RunbookRunner(
            configurationPath: configurationPath(arguments), environment: surroundings.environment, console: console(),
            library: library.loaded
        ) { context throws(BastionError) in
            guard let context else { return try surroundings.invoker(arguments) }
            return try surroundings.invoker(context: context)
        }
        if arguments.flag("ssh") {
            runner.ssh = try SSHDestinations(hosts: arguments.list("ssh_host"))
            runner.localNodeName = arguments.text("on")
        } else if !arguments.list("ssh_host").isEmpty || arguments.text("on") != nil {
            throw BastionError(.usage, "\(arguments.text("on") == nil ? "--ssh-host" : "--on") needs --ssh")
        }
        return runner
    }

    /// The first Ctrl-C ends the run after its present operation; a second one ends the process.
    func watching<Value: Sendable>(
        note: String = "stopping after the current operation; the run can be resumed", _ body: () async throws(BastionError) -> Value
    ) async throws(BastionError) -> Value {
        let (terminal, signals) = (terminal, signals)
        let watch = Task {
            await terminal.interruption()
            guard !Task.isCancelled else { return }
            signals.add(terminal.isTerminated() ? .terminate : .interrupt)
            terminal.note(note)
        }
        defer { watch.cancel() }
        return try await body()
    }

    /// Where `--report` wants what; asked for before the run, so that a slip does not come out after it.
    func reports() throws(BastionError) -> [(format: RunReport.Format, path: String)] {
        var reports: [(format: RunReport.Format, path: String)] = []
        for report in arguments.list("report") { reports.append(try ReportTarget.parse(report)) }
        return reports
    }

    func outcome(_ finished: RunbookRunner.Finished) throws(BastionError) -> OperationResult {
        var finished = finished
        let findings = finished.result.findings
        if arguments.flag("fail_on_findings"), finished.result.exitStatus == 0, !findings.isEmpty { finished.report.result.exitStatus = 2 }
        for report in try reports() { try RunbookCommandList.writeReport(finished.report.text(report.format), report.path, terminal) }
        let result = finished.report.result
        var lines = ["\(finished.report.runbook.name): \(result.status.rawValue)"]
        if let failure = result.failure {
            lines.append("  " + (failure.message.hasPrefix("\(failure.step): ") ? "" : "\(failure.step): ") + failure.message)
            if let hint = failure.hint { lines.append("  hint: \(hint)") }
        }
        lines += result.remaining.map {
            "  remains: \($0.step)\($0.item.map { "[\($0)]" } ?? ""): \($0.what)" + ($0.command.map { "; `\($0)`" } ?? "")
        }
        if !findings.isEmpty {
            lines.append("findings:")
            lines += findings.flatMap { ["  \($0.text)"] + ($0.hint.map { ["    next: \($0)"] } ?? []) }
        } else if result.status == .succeeded, result.steps.contains(where: { $0.operation == "doctor" }) {
            lines.append("no findings")
        }
        for warning in result.warnings where !findings.contains(where: { warning.hasSuffix($0.message) }) {
            terminal.note("Warning: \(warning)")
        }
        return OperationResult(
            text: lines.map(VisibleText.line).joined(separator: "\n"), data: finished.report.json, names: [result.runID],
            exitStatus: result.exitStatus)
    }
}

/// `pgbastion runbook plan NAME`
struct RunbookPlanCommand: ConnectedLocalCommand {
    let definition = OperationDefinition.runbookPlan
    var surroundings: ClientSurroundings?

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let session = RunbookSession(arguments: arguments, terminal: terminal, surroundings: surroundings)
        return try await RunbookPlanCommand.plan(session.arguments, session, source: arguments.text("state") ?? "live")
    }

    fileprivate static func plan(_ arguments: ParsedArguments, _ session: RunbookSession, source: String) async throws(BastionError)
        -> OperationResult
    {
        let library = try session.library()
        let runbook = try library.requireLoaded(arguments.text("name") ?? "")
        let runner = try session.runner(library)
        let state = source == "live" ? nil : try StateSource.document(source, RunbookFiles.sources)
        let plan = try await runner.plan(runbook, given: try session.given(), state: state, withTimes: arguments.flag("timestamps"))
        if let path = arguments.text("out") {
            try RunbookCommandList.writeReport(String(decoding: plan.document.bytes, as: UTF8.self) + "\n", path, session.terminal)
        }
        return OperationResult(text: plan.text, data: plan.document, names: [runbook.name], exitStatus: plan.exitStatus)
    }
}

/// `pgbastion runbook run NAME`
struct RunbookRunCommand: ConnectedLocalCommand {
    let definition = OperationDefinition.runbookRun
    var surroundings: ClientSurroundings?

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let session = RunbookSession(arguments: arguments, terminal: terminal, surroundings: surroundings)
        if arguments.flag("dry_run") { return try await RunbookPlanCommand.plan(arguments, session, source: "live") }
        _ = try session.reports()
        let library = try session.library()
        let runbook = try library.requireLoaded(arguments.text("name") ?? "")
        var options = RunbookRunner.Options()
        options.overrides = arguments.list("override")
        options.allowsExec = arguments.flag("allow_exec")
        options.stepwise = arguments.flag("step")
        options.from = arguments.text("from")
        options.only = arguments.text("only")
        if let path = arguments.text("plan") {
            let saved = try JSONParser.parse(try RunbookFiles.sources.read(path))
            options.plan = saved["data"] ?? saved
        }
        let given = try session.given()
        let chosen = options
        if arguments.flag("sandbox") {
            guard !arguments.flag("ssh") else { throw BastionError(.usage, "--sandbox and --ssh cannot be combined") }
            let sandbox = SandboxRun(
                library: library.loaded, keeps: arguments.flag("keep"), signals: session.signals, log: { terminal.note($0) })
            let outcome = try await session.watching { () async throws(BastionError) in try await sandbox.run(runbook, given: given, chosen)
            }
            return try session.outcome(outcome.finished)
        }
        let runner = try session.runner(library)
        return try session.outcome(
            try await session.watching { () async throws(BastionError) in try await runner.start(runbook, given: given, chosen) })
    }
}

/// `pgbastion runbook test`. The daemons of a sandbox would outlive this process, so a signal first ends the running case.
struct InterruptibleTestCommand: LocalCommand {
    let definition: OperationDefinition = .runbookTest

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let session = RunbookSession(arguments: arguments, terminal: terminal, surroundings: nil)
        let signals = session.signals
        let command = RunbookTestCommand(
            sources: RunbookFiles.sources,
            sandbox: { testCase, file, library throws(BastionError) in
                let run = SandboxRun(library: library, keeps: false, signals: signals, log: { terminal.note($0) })
                let report = await SandboxCases(run: run).report(testCase, of: file)
                guard signals.all.isEmpty else {
                    throw terminal.interrupted("the tests did not finish; the sandbox is removed", hint: "--only NAME tests one runbook")
                }
                return report
            }, write: { text, path throws(BastionError) in try RunbookCommandList.writeReport(text, path, terminal) })
        guard arguments.text("on") == "sandbox" else { return try await command.run(arguments, terminal: terminal) }
        return try await session.watching(note: "removing the sandbox after the current operation") { () async throws(BastionError) in
            try await command.run(arguments, terminal: terminal)
        }
    }
}

/// `pgbastion runbook resume`, `rollback`, `abort`
struct RunbookGoOnCommand: ConnectedLocalCommand {
    let definition: OperationDefinition
    var surroundings: ClientSurroundings?

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let session = RunbookSession(arguments: arguments, terminal: terminal, surroundings: surroundings)
        _ = try session.reports()
        let runner = try session.runner(try session.library())
        let mode = mode(arguments)
        let run = arguments.text("run") ?? ""
        let allowsExec = arguments.flag("allow_exec")
        return try session.outcome(
            try await session.watching { () async throws(BastionError) in try await runner.resume(run, mode, allowsExec: allowsExec) })
    }

    private func mode(_ arguments: ParsedArguments) -> RunOrder.Mode {
        switch definition.words.last {
        case "rollback": return .rollback
        case "abort": return .abort
        default:
            var choice = RunOrder.ResumeChoice()
            choice.retriesStep = arguments.flag("retry_step")
            choice.skipsStep = arguments.flag("skip_step")
            choice.acknowledged = arguments.text("ack")
            choice.acceptsChanges = arguments.flag("accept_changes")
            return .resume(choice)
        }
    }
}

/// `pgbastion runbook status [RUN]`
struct RunbookStatusCommand: ConnectedLocalCommand {
    let definition = OperationDefinition.runbookStatus
    var surroundings: ClientSurroundings?

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let session = RunbookSession(arguments: arguments, terminal: terminal, surroundings: surroundings)
        let runner = try session.runner(try session.library())
        let runs = try await runner.history()
        let holder = await runner.lockHolder()
        guard let wanted = arguments.text("run") ?? runs.first(where: { $0.id == holder })?.id ?? runs.first?.id else {
            return OperationResult(text: "there were no runs")
        }
        guard let run = runs.first(where: { $0.id == wanted }) else {
            throw BastionError(.notFound, "there is no run \"\(wanted)\"", hint: NameSuggestion.hint(for: wanted, among: runs.map(\.id)))
        }
        var lines = ["\(run.id)  \(run.runbook)  \(run.status)  by \(run.user)"]
        if !run.message.isEmpty { lines.append("  \(run.step.map { $0.isEmpty ? "" : "\($0): " } ?? "")\(run.message)") }
        lines += run.steps.map { "  \($0)" }
        return OperationResult(
            text: lines.map(VisibleText.line).joined(separator: "\n"),
            data: .record([("run", try JSONText.value(of: run))]), names: [run.id])
    }
}

/// `pgbastion runbook history`
struct RunbookHistoryCommand: ConnectedLocalCommand {
    let definition = OperationDefinition.runbookHistory
    var surroundings: ClientSurroundings?

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let session = RunbookSession(arguments: arguments, terminal: terminal, surroundings: surroundings)
        let runs = try await session.runner(try session.library()).history()
        var table = TextTable("RUN", "RUNBOOK", "STATUS", "EXIT", "BY")
        for run in runs { table.add([run.id, run.runbook, run.status, run.exitStatus.map { "\($0)" } ?? "-", run.user]) }
        return OperationResult(
            text: runs.isEmpty ? "there were no runs" : table.text,
            data: .record([("runs", try JSONText.value(of: runs))]), names: runs.map(\.id))
    }
}

/// `pgbastion runbook export RUN`
struct RunbookExportCommand: ConnectedLocalCommand {
    let definition: OperationDefinition = .runbookExport
    var surroundings: ClientSurroundings?

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let session = RunbookSession(arguments: arguments, terminal: terminal, surroundings: surroundings)
        let run = arguments.text("run") ?? ""
        let path = arguments.text("out") ?? "\(run).tar.gz"
        guard path != "-" else { throw BastionError(.usage, "--out needs a file name; standard output is not supported") }
        return try await session.runner(try session.library()).export(run, to: path)
    }
}

/// `pgbastion runbook unlock RUN`
struct RunbookUnlockCommand: ConnectedLocalCommand {
    let definition = OperationDefinition.runbookUnlock
    var surroundings: ClientSurroundings?

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let session = RunbookSession(arguments: arguments, terminal: terminal, surroundings: surroundings)
        let run = arguments.text("run") ?? ""
        _ = try await session.runner(try session.library()).unlock(run, confirmed: arguments.text("confirm"))
        return OperationResult(text: "released the lock of run \(run)", data: .record([("run_id", .string(run))]), names: [run])
    }
}
