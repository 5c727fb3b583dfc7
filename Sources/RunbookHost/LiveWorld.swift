import ClusterModel
import Glibc
import Host
import LocalNode
import Operations
import Runbooks

/// The outside of a real run: daemons over their API, this machine, a person, and the journal's file.
final class LiveWorld: RunWorld {
    package struct Means: Sendable {
        var access: RunAccess
        var console: RunConsole
        /// What stands for a person in a sandbox.
        var hands: (any ManualHands)?

        var connect: @Sendable (String?) throws(BastionError) -> any OperationInvoker { access.connect }
        var local: LocalExecutor { access.local }
    }

    let means: Means
    private let folder: RunFolder
    private let runID: String
    private let uploader: JournalUploader
    private var lockRequest: LockRequest?
    private var fencing: UInt64?
    private var hasStartedDaemon: Bool = false
    private var heartbeat: Task<Void, Never>?
    private var summary: RunSummary
    /// The instructions of the manual step that the run is waiting for.
    private var pendingInstructions: String?
    private var cached: (at: ContinuousClock.Instant, context: String, document: JSONValue)?
    /// What ran, for cases of test files.
    private(set) var executions: [RunExecution] = []
    /// What steps printed, by step and loop item.
    package private(set) var printed: [String: String] = [:]
    private static let maxShownLines: Int = 60

    package init(_ means: Means, folder: RunFolder, summary: RunSummary, journal: Journal = Journal()) {
        uploader = JournalUploader(journal: journal, daemon: StateFetcher(connect: means.connect), note: means.console.note)
        self.means = means
        self.folder = folder
        self.summary = summary
        runID = summary.id
    }

    deinit { heartbeat?.cancel() }

    var now: Int64 { wallClockMilliseconds() }
    package var signals: [RunSignal] { means.console.signals.all }
    var isInteractive: Bool { means.console.isInteractive }

    package func write(_ line: String) async throws(RunHalt) {
        do throws(BastionError) {
            try folder.write(line)
            try uploader.append(line: line)
            if let fencing { try await uploader.upload(fencing: fencing) }
        } catch {
            throw .journal(error)
        }
    }

    // MARK: State

    func state(context: String?) async -> Result<JSONValue, BastionError> {
        let key = context ?? ""
        // A state document serves for at most 2 s; within one decision it is the same.
        if let cached, cached.context == key, cached.at.duration(to: .now) < .milliseconds(500) { return .success(cached.document) }
        let answer: Result<JSONValue, BastionError>
        if context == nil, means.access.states.offline != nil {
            do throws(BastionError) { answer = .success(try await means.access.states.state()) } catch { answer = .failure(error) }
        } else {
            answer = await invoke("state.export", .object([]), context: context, timeout: .seconds(10))
        }
        if case .success(let document) = answer { cached = (.now, key, document) }
        return answer
    }

    // MARK: Calls

    func call(_ request: StepRequest) async -> Result<JSONValue, BastionError> {
        cached = nil
        let result: Result<JSONValue, BastionError>
        if let hands = means.hands, request.invocation.operation.hasPrefix("sandbox.") {
            result = await hands.perform(request.invocation)
        } else if MachineOperations.contains(request.invocation.operation) {
            result = await onMachine(request)
            if case .success = result, request.invocation.operation == MachineOperations.Kind.start.rawValue { hasStartedDaemon = true }
        } else if LocalExecutor.serves(request.invocation.operation) {
            let invocation = SurvivorReports(directory: folder.path).adding(to: request.invocation)
            let local = await means.local.result(of: invocation, node: means.hands?.localNode, request: request, fencing: fencing)
            // The other local operations print advice for an operator who works without a runbook.
            if case .success(let output) = local {
                let hasAdvice = request.isMutating && !["backup.", "archive.", "postgres."].contains { invocation.operation.hasPrefix($0) }
                let lines = output.text.split(separator: "\n").filter { hasAdvice ? $0.hasPrefix("data: ") : !$0.hasPrefix("next: ") }
                if !lines.isEmpty { show(text: lines.joined(separator: "\n"), of: request) }
                // The lock ended with the cluster that was replaced; the next change takes the new cluster's.
                if invocation.operation == RecoveryOperations.restoreBootstrap.name { fencing = nil }
            }
            result = local.map(\.data)
        } else if !request.isMutating {
            result = await ReadOnlySteps(connect: means.connect, local: means.local).run(request)
            if case .success(let data) = result { show(data: data, of: request) }
        } else {
            result = await remote(request)
            if case .success(let data) = result { showWarnings(in: data, of: request) }
        }
        if case .success(let output) = result {
            executions.append(
                RunExecution(
                    step: request.step, item: request.item, operation: request.invocation.operation,
                    isMutating: request.isMutating && !output.saysAlreadySo))
        }
        return result
    }

    private func machines(context: String?) async -> MachineExecutor? {
        var states = [RunEvidence(folder: folder).stateBefore].compactMap { context == nil ? $0 : nil }
        if case .success(let known) = await state(context: context) { states.insert(known, at: 0) }
        return means.access.machines(states: states)
    }

    private func onMachine(_ request: StepRequest) async -> Result<JSONValue, BastionError> {
        guard let executor = await machines(context: request.context) else {
            return .failure(BastionError(.usage, "\(request.invocation.operation) needs --ssh"))
        }
        defer { cached = nil }
        if executor.restartsThroughDaemon(request.invocation) {
            let input = JSONValue.record([("node", .optional(request.invocation.text("node"))), ("daemon", .bool(true))])
            let answer = await invoke("node.restart", input, context: request.context, timeout: request.timeout, key: request.key)
            switch answer {
            case .success(let output):
                show(text: output["summary"]?.string ?? "", of: request)
                return answer
            case .failure(let error): guard error.code == .unavailable else { return answer }
            }
        }
        do throws(BastionError) {
            let output = try await executor.perform(request, reports: SurvivorReports(directory: folder.path), fencing: fencing)
            show(text: output["output"]?.string ?? "", of: request)
            return .success(output)
        } catch {
            return .failure(error)
        }
    }

    private func show(data: JSONValue, of request: StepRequest) {
        guard let operation = Catalogue.operation(named: request.invocation.operation) else { return }
        do throws(BastionError) { show(text: try operation.result(of: data).text, of: request) } catch {
            // A daemon of another version may answer in a form that this program cannot format.
            show(text: data.plainText, of: request)
        }
    }

    /// A change prints nothing, unless it warns. Then it also says what is left to do.
    private func showWarnings(in data: JSONValue, of request: StepRequest) {
        let warnings: [String] = (data["warnings"]?.elements ?? []).map { "Warning: \($0.plainText)" }
        let steps: [String] = (data["next"]?.elements ?? []).map { "next  \($0.plainText)" }
        if !warnings.isEmpty { show(text: (warnings + steps).map { VisibleText.line($0) }.joined(separator: "\n"), of: request) }
    }

    private func show(text: String, of request: StepRequest) {
        printed[request.step + (request.item.map { "/\($0)" } ?? "")] = text
        let lines = text.split(separator: "\n")
        for line in lines.prefix(LiveWorld.maxShownLines) { means.console.note("  \(line)") }
        if lines.count > LiveWorld.maxShownLines {
            means.console.note("  (\(lines.count - LiveWorld.maxShownLines) more lines; --report markdown=FILE has all)")
        }
    }

    private func remote(_ request: StepRequest) async -> Result<JSONValue, BastionError> {
        if fencing == nil, request.isMutating, request.context == nil, let lock = lockRequest, lock.isOffline { _ = await takeLock(lock) }
        let invocation = means.hands?.completed(request.invocation) ?? request.invocation
        return await invoke(
            invocation.operation, invocation.arguments, context: request.context, timeout: request.timeout,
            key: request.isMutating ? request.key : nil, overrides: request.overrides)
    }

    private func invoke(
        _ operation: String, _ input: JSONValue, context: String?, timeout: Duration, key: String? = nil, overrides: [String] = []
    ) async -> Result<JSONValue, BastionError> {
        do throws(BastionError) {
            let invoker = try means.connect(context)
            let allowed = Catalogue.operation(named: operation)?.definition.overridableChecks ?? []
            var call = DaemonCall(
                operation: operation, input: input, requestID: .random("\(runID)-"), idempotencyKey: key.flatMap { RunKey.wire($0) },
                waitLimit: key == nil ? nil : timeout, timeout: timeout + .seconds(10), overrides: overrides.filter { allowed.contains($0) }
            )
            call.runID = runID
            // The lock is that of the run's own cluster.
            call.fencing = context == nil ? fencing : nil
            return .success(try await invoker.invoke(call).get())
        } catch {
            return .failure(error)
        }
    }

    package func outcome(of request: StepRequest) async -> KeyOutcome {
        if MachineOperations.contains(request.invocation.operation) {
            guard let executor = await machines(context: request.context), !executor.restartsThroughDaemon(request.invocation) else {
                return .neverHeard
            }
            return await executor.outcome(of: request, reports: SurvivorReports(directory: folder.path))
        }
        if let runNode = means.local.runNode, request.isMutating, LocalExecutor.serves(request.invocation.operation) {
            return await runNode.outcome(of: request)
        }
        guard Catalogue.operation(named: request.invocation.operation) != nil, !LocalExecutor.serves(request.invocation.operation) else {
            return .unknown
        }
        guard let key = RunKey.wire(request.key) else { return .unknown }
        let asked = await invoke(
            "run.outcome", .record([("key", .string(key.rawValue))]), context: request.context, timeout: .seconds(10))
        guard case .success(let answer) = asked else { return .unknown }
        guard answer["known"]?.bool == true else { return .neverHeard }
        let message = answer["message"]?.string ?? ""
        switch answer["state"]?.string {
        case "running": return .running
        case "succeeded":
            var output = answer["operation"] ?? .object([])
            if output.isNull { output = .object([]) }
            output.setMember("already_so", .bool(false))
            return await outcome(of: request, succeededWith: output)
        case "incomplete": return .finished(.failure(BastionError(.incomplete, message)))
        case "rejected": return .finished(.failure(BastionError(.preconditionFailed, message)))
        default: return .finished(.failure(BastionError(.failed, message)))
        }
    }

    /// The cluster's record of an operation does not keep the primary that the step asked for.
    private func outcome(of request: StepRequest, succeededWith output: JSONValue) async -> KeyOutcome {
        let call = request.invocation
        guard let promotion = PromotionRequest(operation: call.operation, node: call.target, site: call.text("site")),
            let id = output["id"]?.string, let primary = output["to"]?.string
        else { return .finished(.success(output)) }
        guard case .success(let document) = await state(context: request.context) else { return .unknown }
        let site = StatePlace(document).node(primary)?.string("site")
        let failure = promotion.failure(operationID: id, oldPrimary: output["from"]?.string, newPrimary: primary, newSite: site)
        return .finished(failure.map { .failure($0) } ?? .success(output))
    }

    func sleep(milliseconds: Int64) async {
        cached = nil
        let end = ContinuousClock.now + .milliseconds(milliseconds)
        // A signal ends the wait at the next look.
        while ContinuousClock.now < end, signals.isEmpty {
            do { try await Task.sleep(for: min(.milliseconds(250), ContinuousClock.now.duration(to: end))) } catch { return }
        }
    }

    // MARK: People

    func canAnswer(_ question: RunQuestion) -> Bool { means.console.canAnswer(question) }
    func ask(_ question: RunQuestion) async -> RunReply { await means.console.answer(question) }

    func begin(_ work: ManualWork) async -> Result<Void, BastionError> {
        cached = nil
        if work.isDone { return .success(()) }
        // Recorded before the instructions are shown: from then on the lock admits the operator's commands.
        pendingInstructions = work.instructions
        await record()
        if let hands = means.hands { return await hands.perform(work) }
        let item = work.item.map { " (\($0))" } ?? ""
        means.console.note("\(work.step)\(item): \(work.instructions)")
        guard let program = work.exec.first else { return .success(()) }
        return await means.local.execute(program, Array(work.exec.dropFirst()))
    }

    // MARK: The lock

    func acquireLock(_ lock: LockRequest) async -> BastionError? {
        lockRequest = lock
        let refusal = await takeLock(lock)
        // Without a working cluster the journal's own lock excludes a second runner; the cluster's is taken as soon as it leads.
        if let refusal, lock.isOffline, refusal.code != .locked { return nil }
        return refusal
    }

    private func takeLock(_ lock: LockRequest) async -> BastionError? {
        let input = JSONValue.record([
            ("run_id", .string(lock.runID)), ("runbook", .string(lock.runbook)), ("holder", .string(summary.user)),
            ("node", .optional(lock.node)),
        ])
        switch await invoke(lockOperation: "run.lock", input: input, timeout: .seconds(15)) {
        case .failure(let error): return error
        case .success(let answer):
            fencing = answer["fencing"]?.integer.flatMap { UInt64(exactly: $0) }
            beat()
            // Replaces the status `held` of a resumed run, so that the lock excludes other changes again.
            await record()
            return nil
        }
    }

    /// A run can take or release its own lock twice without harm. An offline run does not wait: it expects no working cluster.
    private func invoke(lockOperation: String, input: JSONValue, timeout: Duration) async -> Result<JSONValue, BastionError> {
        var hasNoted = false
        return await Retry(timeout: lockRequest?.isOffline == true ? .zero : .seconds(15)).result { (_) async throws(BastionError) in
            try await invoke(lockOperation, input, context: nil, timeout: timeout).get()
        } while: { result, _ in
            guard let error = result.failure, error.code.isRetryable, error.code != .locked, signals.isEmpty else { return false }
            if !hasNoted { means.console.note("lock: \(VisibleText.line(error.message)); retrying") }
            hasNoted = true
            return true
        }
    }

    /// Every 10 s, for as long as the run lives.
    private func beat() {
        heartbeat?.cancel()
        let (connect, run) = (means.connect, runID)
        heartbeat = Task {
            while !Task.isCancelled {
                do {
                    try await Task.sleep(for: .seconds(10))
                    let input = RunInputs.identifying(runID: run)
                    var call = DaemonCall(operation: "run.beat", input: input, requestID: .random("\(run)-beat-"), timeout: .seconds(5))
                    call.runID = run
                    _ = try await connect(nil).invoke(call)
                } catch is CancellationError {
                    return
                } catch {
                    // The lock becomes orphaned, and still excludes: nothing is to be done here.
                    continue
                }
            }
        }
    }

    func releaseLock() async {
        // An earlier part of an offline run may hold the lock of a cluster that an undo has only just started again.
        for _ in 0..<15 where fencing == nil && hasStartedDaemon {
            guard let lock = lockRequest, lock.isOffline, let refusal = await takeLock(lock), refusal.code != .locked else { break }
            await sleep(milliseconds: 1000)
        }
        heartbeat?.cancel()
        guard fencing != nil else { return }
        if case .failure = await invoke(lockOperation: "run.release", input: RunInputs.identifying(runID: runID), timeout: .seconds(10)) {
            means.console.note(EndedRunCleanup.releaseWarning(runID: runID))
        }
        fencing = nil
    }

    // MARK: Progress

    package func report(_ event: RunEvent) async {
        let console = means.console
        switch event {
        case .status(let status): summary.status = status.rawValue
        case .judged(let entry, let phase):
            if !entry.isPass { console.note("\(phase) \(entry.id) (\(entry.level)): \(VisibleText.line(entry.message))") }
        case .started(let step, let title):
            summary.step = step.path
            let name = "\(step.phase == .step ? "" : "\(step.phase.rawValue) ")\(step.path)\(step.item.map { "[\($0)]" } ?? "")"
            let isUntitled = title == step.path.split(separator: "/").last.map(String.init)
            // Its instructions or its remote operations follow.
            if isUntitled, step.kind == "manual" { return }
            let what = isUntitled ? step.operation ?? step.kind : title
            console.note(VisibleText.line("\(name): \(what)\(step.place.map { " (\($0.text))" } ?? "")"))
        case .ended(let step) where step.phase == .remote:
            if step.outcome != "succeeded" { console.note("  \(step.outcome): \(VisibleText.line(step.message))") }
        case .ended(let step):
            pendingInstructions = nil
            summary.steps.append("\(step.path)\(step.item.map { "/\($0)" } ?? "") \(step.outcome)")
            if step.outcome != "succeeded" {
                // What is passed over was never begun: it has no line of its own.
                let start = summary.step == step.path ? "  " : "\(step.path): "
                console.note("\(start)\(step.outcome)\(step.message.isEmpty ? "" : ": \(VisibleText.line(step.message))")")
            }
            await record()
        case .note(let text): console.note(VisibleText.line(text))
        case .waiting: break
        case .finished(let result):
            if result.status != .held { pendingInstructions = nil }
            summary.status = result.status.rawValue
            summary.exitStatus = result.exitStatus
            summary.message = result.failure?.message ?? ""
            if let failure = result.failure { summary.step = failure.step }
            summary.endedAt = result.endedAt
            await record()
        }
    }

    /// The compact copy in the replicated state; a failure never changes what the run does.
    private func record() async {
        var copy = summary
        if let pendingInstructions {
            copy.status = RunStatus.held.rawValue
            copy.message = String(pendingInstructions.prefix(2000))
        }
        copy.steps = Array(copy.steps.suffix(200))
        do throws(BastionError) {
            _ = await invoke("run.record", try RunInputs.record(summary: copy), context: nil, timeout: .seconds(5))
        } catch {}
    }
}

/// What stands for a person in a throw-away cluster.
protocol ManualHands: Sendable {
    /// The node that stands for "this machine".
    var localNode: String { get }
    func perform(_ work: ManualWork) async -> Result<Void, BastionError>
    func perform(_ call: OperationInvocation) async -> Result<JSONValue, BastionError>
    /// Arguments as this cluster needs them.
    func completed(_ call: OperationInvocation) -> OperationInvocation
}

/// A call of a daemon; runbooks have calls of their own.
typealias DaemonCall = Operations.OperationCall
