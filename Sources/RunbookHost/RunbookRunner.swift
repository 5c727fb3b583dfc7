import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import Operations
import Runbooks

/// Runs runbooks on a real cluster: journal, lock, resuming.
package struct RunbookRunner: Sendable {
    package var configurationPath: String
    package var environment: [String: String]
    package var console: RunConsole
    /// A way to the daemons of a context; nil: those the command addresses.
    package var connect: @Sendable (String?) throws(BastionError) -> any OperationInvoker
    package var library: [String: LoadedRunbook]
    /// Set by `--ssh`: manual steps run their remote operations.
    package var ssh: SSHDestinations?
    /// Set by `--on`.
    package var localNodeName: String?
    var hands: (any ManualHands)?
    /// Of the node on which offline operations are carried out, when it is not this machine's own.
    var siteConfiguration: String?
    var root: String

    package init(
        configurationPath: String, environment: [String: String], console: RunConsole, library: [String: LoadedRunbook],
        connect: @escaping @Sendable (String?) throws(BastionError) -> any OperationInvoker
    ) {
        self.configurationPath = configurationPath
        self.environment = environment
        self.console = console
        self.library = library
        self.connect = connect
        root = RunFolder.root(stateDirectory: RunbookRunner.stateDirectory(configurationPath), environment: environment)
    }

    private static func stateDirectory(_ path: String) -> String {
        do throws(ConfigurationErrors) {
            return try ConfigurationFile.load(path: path, tokenFiles: .skip, readsDSN: false).configuration.node.stateDirectory
        } catch {
            return "/var/lib/pgbastion"
        }
    }

    /// It has no node's configuration, or none that this user may read.
    var isWorkstation: Bool { NodeConfiguration.isWorkstation(configurationPath: configurationPath) }

    /// What is asked for beside the runbook and its parameters.
    package struct Options: Sendable {
        package var overrides: [String] = []
        package var allowsExec = false
        package var stepwise = false
        package var from: String?
        package var only: String?
        /// Saved by `runbook plan --out`.
        package var plan: JSONValue?
        package init() {}
    }

    package struct Finished: Sendable {
        package var result: RunResult
        package var report: RunReport
        /// The last state that could be read.
        package var final: JSONValue
        package var executions: [RunExecution]
    }

    // MARK: Starting

    /// - Parameter state: A recorded state; nil: the live cluster, which also answers read-only steps.
    package func plan(
        _ runbook: LoadedRunbook, given: [String: JSONValue], state recorded: JSONValue?, withTimes: Bool
    ) async throws(BastionError) -> RunPlan {
        let given = Self.withAbsolutePaths(given, runbook: runbook.runbook)
        if let recorded {
            return try await RunPlan.make(
                try order(runbook, runID: "plan", given: given, state: recorded), state: recorded, withTimes: withTimes)
        }
        let (access, state) = try await RunAccess.starting(runbook.runbook, given: given, runner: self)
        var order = try order(runbook, runID: "plan", given: given, state: state)
        order.runNode = access.runNode
        return try await checkedPlan(of: &order, access: access, state: state, withTimes: withTimes, readsLive: true)
    }

    /// Also gives the order the needs that were checked.
    private func checkedPlan(
        of order: inout RunOrder, access: RunAccess, state: JSONValue, withTimes: Bool = false, readsLive: Bool
    ) async throws(BastionError) -> RunPlan {
        let steps = ReadOnlySteps(connect: access.connect, local: access.local)
        let liveRead: RunPlan.LiveRead = { await steps.run($0) }
        var plan = try await RunPlan.make(order, state: state, withTimes: withTimes, liveRead: readsLive ? liveRead : nil)
        order.needs = await RunNeeds(access: access, state: state, requests: plan.requests).check(overrides: order.overrides)
        plan.add(needs: order.needs)
        return plan
    }

    /// A run may be resumed in another directory.
    private static func withAbsolutePaths(_ given: [String: JSONValue], runbook: Runbook) -> [String: JSONValue] {
        var all = given
        for name in runbook.parameters.filter({ $0.kind == .path }).map(\.name.value) {
            if let path = given[name]?.string, path.hasPrefix("./") || path.hasPrefix("../") { all[name] = .string(Paths.absolute(path)) }
        }
        return all
    }

    package func start(_ runbook: LoadedRunbook, given: [String: JSONValue], _ options: Options) async throws(BastionError) -> Finished {
        let given = Self.withAbsolutePaths(try await completed(given, runbook.runbook), runbook: runbook.runbook)
        let (access, state) = try await RunAccess.starting(runbook.runbook, given: given, runner: self)
        var order = try order(runbook, runID: newRunID(runbook.name), given: given, state: state)
        order.runNode = access.runNode
        if let plan = options.plan {
            let differences = RunPlan.differences(plan: plan, runbook: runbook, state: state, params: order.params, usesSSH: order.usesSSH)
            guard differences.isEmpty else {
                throw BastionError(
                    .preconditionFailed, "the plan no longer fits", detail: differences.map(\.text).joined(separator: "\n"),
                    hint: "make a new one with `pgbastion runbook plan`")
            }
        }
        order.overrides = options.overrides
        order.allowsExec = options.allowsExec
        order.stepwise = options.stepwise
        order.from = options.from
        order.only = options.only
        for step in [options.from, options.only].compactMap({ $0 }) where runbook.runbook.step(step) == nil {
            throw BastionError(
                .usage, "runbook \"\(runbook.name)\" has no step \"\(step)\"",
                hint: NameSuggestion.hint(for: step, among: runbook.runbook.allSteps.map(\.id.value)))
        }
        if !console.answersItself, runbook.runbook.metadata.risk.value != .reads {
            // Which machines the steps mean may depend on what the first steps read.
            let readsLive: Bool = order.usesSSH || runbook.runbook.allSteps.contains { $0.context != nil }
            let plan = try await checkedPlan(of: &order, access: access, state: state, readsLive: readsLive)
            // What the first question is about; the last line would say that nothing was changed.
            let lines = plan.text.split(separator: "\n").dropLast()
            if console.isInteractive, !console.assumesYes { console.note(lines.joined(separator: "\n")) }
        }
        let folder = try RunFolder(root: root, run: order.runID)
        try RunEvidence(folder: folder).saveStart(order: order, state: state, reviewedPlan: options.plan)
        return try await carryOut(order, in: folder, access: access)
    }

    private func order(
        _ runbook: LoadedRunbook, runID: String, given: [String: JSONValue], state: JSONValue
    ) throws(BastionError) -> RunOrder {
        let params = try ParameterValues.resolve(runbook.runbook, given: given, state: state)
        var order = RunOrder(runID: runID, main: runbook, library: library, params: params, user: user, host: RunbookRunner.hostName())
        order.usesSSH = ssh != nil
        return order
    }

    /// Asks for required parameters that were not given.
    private func completed(_ given: [String: JSONValue], _ runbook: Runbook) async throws(BastionError) -> [String: JSONValue] {
        var all = given
        guard console.isInteractive else { return all }
        for parameter in ParameterValues.missing(runbook, given: given) {
            let line = await console.readLine("\(parameter.prompt ?? parameter.name.value): ") ?? ""
            if let signal = console.signals.all.first {
                throw BastionError(signal == .interrupt ? .interrupted : .terminated, "stopped by a signal; nothing was changed")
            }
            if !line.isEmpty { all[parameter.name.value] = .string(line) }
        }
        return all
    }

    // MARK: Going on

    package func resume(_ runID: String, _ mode: RunOrder.Mode, allowsExec: Bool) async throws(BastionError) -> Finished {
        let locator = try self.locator(runID: runID)
        let found = try await locator.find(runID: runID)
        await EndedRunCleanup(daemon: locator.daemon, note: console.note).complete(journal: found.journal, cluster: found.cluster)
        var order = try RunContinuation(journal: found.journal)
            .order(mode: mode, library: library, user: user, host: RunbookRunner.hostName())
        order.allowsExec = allowsExec
        order.usesSSH = ssh != nil
        if let text = found.clusterText {
            try await confirmTakeover(of: order)
            try found.folder.replaceJournal(text: text)
            try RunEvidence(folder: found.folder).saveRunbooks(of: order)
        }
        if case .resume = mode, order.beganWithSSH, !order.usesSSH {
            console.note("note: without --ssh the remaining remote steps are manual")
        }
        let isOffline = order.main.runbook.metadata.scope == .offline
        if !isOffline, isWorkstation, order.runNode == .here { order.runNode = .none }
        if case .machine(_, _, relaysRequests: false) = order.runNode, ssh == nil { order.runNode = isWorkstation ? .none : .here }
        let access = try RunAccess(
            runner: self, runNode: order.runNode, isOffline: isOffline, state: RunEvidence(folder: found.folder).stateBefore)
        return try await carryOut(order, in: found.folder, access: access)
    }

    private func confirmTakeover(of order: RunOrder) async throws(BastionError) {
        let takeover: RunTakeover = RunTakeover(order: order)
        let heading: String = VisibleText.line("taking over the run of \(order.memory.user): \(order.main.name)")
        let summary: String = ([heading] + takeover.inputs).joined(separator: "\n  ")
        let privileges: [String] = takeover.privileges
        guard !privileges.isEmpty, !console.assumesYes else { return console.note(summary) }
        let warning: String = VisibleText.line(
            "Any operator could have written these values, and the run uses \(privileges.joined(separator: ", ")).")
        guard await console.answer(.confirm(step: "takeover", message: "\(summary)\n\(warning) Continue?", type: nil)) == .yes else {
            throw BastionError(
                .notConfirmed, "the takeover was not confirmed; nothing was changed",
                detail: console.isInteractive ? nil : "\(summary)\n\(warning)", hint: "check the values, then pass --yes")
        }
    }

    package func export(_ runID: String, to path: String) async throws(BastionError) -> OperationResult {
        let found = try await RunLocator(root: root, daemon: StateFetcher(connect: connect)).find(runID: runID)
        return try await RunEvidence(folder: found.folder).export(journal: found.journal, clusterText: found.clusterText, to: path)
    }

    /// The journal on this machine tells how the run reaches its cluster.
    private func locator(runID: String) throws(BastionError) -> RunLocator {
        let runNode: RunNode = ssh != nil && RunFolder.runs(root).contains(runID) ? try RunFolder.journal(root, runID).runNode : .here
        return RunLocator(root: root, daemon: try RunAccess(runner: self, runNode: runNode, isOffline: false).states)
    }

    // MARK: One run

    private func carryOut(_ order: RunOrder, in folder: RunFolder, access: RunAccess) async throws(BastionError) -> Finished {
        var summary = RunSummary(
            id: order.runID, runbook: order.main.name, sha256: order.main.sha256, status: RunStatus.planned.rawValue,
            user: "\(order.user)@\(order.host)", startedAt: order.memory.startedAt > 0 ? order.memory.startedAt : wallClockMilliseconds())
        summary.params = Redactor().redact(settings: order.params.mapValues(\.plainText))
        summary.steps = order.memory.stepSummaries
        let means = LiveWorld.Means(access: access, console: console, hands: hands)
        let world = LiveWorld(means, folder: folder, summary: summary, journal: order.journal)
        let resume = "pgbastion runbook resume \(order.runID)\(ssh?.options ?? "")"
        console.note("run \(order.runID); its journal is in \(folder.path)")
        let engine = RunEngine(order: order, world: world)
        let result: RunResult
        do throws(RunHalt) { result = try await engine.run() } catch {
            if case .journal(let failure) = error { throw failure }
            throw BastionError(.interrupted, "the run stopped", hint: "continue with `\(resume)`")
        }
        if [.held, .interrupted].contains(result.status) {
            console.note("continue with `\(resume)`, or end the run with `rollback` or `abort`")
        } else if RunContinuation(journal: engine.journal).isRetryable {
            console.note("after fixing the cause, retry with `\(resume) --retry-step`")
        }
        var final: JSONValue?
        if case .success(let state) = await world.state(context: nil) { final = state }
        var report = RunReport(runbook: order.main, result: result, params: order.params, overrides: order.overrides)
        report.printed = world.printed
        do throws(BastionError) { try RunEvidence(folder: folder).saveEnd(report: report, state: final) } catch {
            console.note("Warning: the run's report was not saved: \(error.message)")
        }
        return Finished(result: result, report: report, final: final ?? .object([]), executions: world.executions)
    }

    func localExecutor(_ configuration: String) -> LocalExecutor {
        let connect = connect
        return LocalExecutor(
            configurationPath: { (_: String?) in configuration },
            connect: { () throws(BastionError) -> any OperationInvoker in try connect(nil) }, note: console.note)
    }

    // MARK: Looking

    /// Runs whose journals are on this machine, newest first, and those the cluster knows of.
    package func history() async throws(BastionError) -> [RunSummary] {
        var known: [String: RunSummary] = [:]
        do throws(BastionError) {
            let answer = try await StateFetcher(connect: connect).ask("run.list", .object([]))
            let runs = answer["runs"] ?? .array([])
            for summary in try JSONText.decode([RunSummary].self, from: runs) { known[summary.id] = summary }
        } catch {
            console.note("the cluster cannot be queried: \(error.message)")
        }
        for run in RunFolder.runs(root) where known[run] == nil {
            let journal: Journal
            do throws(BastionError) { journal = try RunFolder.journal(root, run) } catch { continue }
            known[run] = RunSummary(runID: run, journal: journal)
        }
        return known.values.sorted { ($1.startedAt, $1.id) < ($0.startedAt, $0.id) }
    }

    /// The run that holds a lock; nil if none does or the cluster is unreachable, which `history` reports.
    package func lockHolder() async -> String? {
        do throws(BastionError) {
            return try await StateFetcher(connect: connect).ask("run.list", .object([]))["locks"]?.elements?.last?["run_id"]?
                .string
        } catch {
            return nil
        }
    }

    /// - Parameter confirmed: The id that was typed: needed while the run lives.
    package func unlock(_ runID: String, confirmed: String?) async throws(BastionError) -> JSONValue {
        let fetcher = StateFetcher(connect: connect)
        let locks = try await fetcher.ask("run.list", .object([]))["locks"]?.elements ?? []
        guard let lock = locks.first(where: { $0["run_id"]?.string == runID }) else {
            throw BastionError(
                .notFound, "run \"\(runID)\" has no lock", hint: locks.isEmpty ? "there is no lock" : "see `pgbastion runbook status`")
        }
        if lock["live"]?.bool == true, confirmed != runID {
            throw BastionError(
                .preconditionFailed, "run \"\(runID)\" is still running",
                detail: "Its last heartbeat was \(Int(lock["heartbeat_age_seconds"]?.decimal ?? 0)) s ago.",
                hint: "stop it first, or pass --confirm \(runID)")
        }
        return try await fetcher.ask("run.release", RunInputs.identifying(runID: runID))
    }

    // MARK: Names

    private var user: String {
        environment["SUDO_USER"] ?? UserAccount.current?.name ?? "\(geteuid())"
    }

    static func hostName() -> String {
        var host = [CChar](repeating: 0, count: 256)
        gethostname(&host, host.count - 1)
        return String(decoding: host.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    private func newRunID(_ name: String) -> String {
        "\(WallTime.now.compact)-\(name.prefix(40))-\(String(UInt32.random(in: 0x1000...0xFFFF), radix: 16))"
    }
}
