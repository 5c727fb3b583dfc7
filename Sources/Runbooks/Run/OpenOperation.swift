import ClusterModel
import Operations

/// An operation that the journal shows as started and not ended: the runner died, or lost its connection, while it was in flight.
struct OpenOperation {
    /// What a rollback or an abort has to assume.
    enum Verdict {
        case unchanged
        case changed(output: JSONValue)
        case unknown
    }

    let key: String
    /// What it does if it succeeds.
    let effect: RunEffect
    let request: StepRequest

    /// nil for a step that has ended, changes nothing, or is not an operation of a `run` step.
    init?(key: String, step: RunMemory.Step, order: RunOrder) {
        guard !step.isEnded, !key.hasPrefix("remote."), let operation = step.operation,
            let effect = RunEffect(step.effect, runID: order.runID)
        else { return nil }
        var request = StepRequest(
            step: step.path, item: step.item, invocation: OperationInvocation(operation, step.arguments, runID: order.runID),
            key: RunEngine.keyed("\(order.runID)/\(key)", attempt: step.attempts), timeout: .seconds(300), context: step.context,
            isMutating: true, overrides: order.overrides)
        request.startedAt = step.startedAt
        (self.key, self.effect, self.request) = (key, effect, request)
    }

    /// - Parameter state: nil if it cannot be read.
    func verdict(outcome: KeyOutcome, state: JSONValue?) -> Verdict {
        switch outcome {
        case .finished(.success(let output)):
            return output.saysAlreadySo && !effect.isPointOfNoReturn ? .unchanged : .changed(output: output)
        case .finished(.failure(let error)): return error.code == .incomplete ? .unknown : .unchanged
        case .running, .unknown: return .unknown
        case .neverHeard:
            // A change of membership leaves no idempotency key. Nor does a step that found its point of no return passed already.
            let call = request.invocation
            guard effect.isPointOfNoReturn || call.operation.hasPrefix("peer.") else { return .unchanged }
            guard let state else { return .unknown }
            return OperationEffect.of(call.operation).isSatisfied(state, call) ? .changed(output: .object([])) : .unchanged
        }
    }
}

extension RunEngine {
    private var openOperations: [OpenOperation] {
        memory.steps.sorted(by: { $0.key < $1.key }).compactMap { OpenOperation(key: $0.key, step: $0.value, order: order) }
    }

    /// Before a resume checks the preconditions again, which the run's own operation would fail while it runs in the cluster.
    func waitForOpenOperations() async throws(RunStop) {
        for open in openOperations where !RunEngine.isLocal(open.request.invocation.operation) {
            let outcome = try await halting { () async throws(RunHalt) in try await world.outcome(of: open.request) }
            if case .running = outcome { _ = try await settled(open.request) }
        }
    }

    /// Before a rollback or an abort: an open operation counts as a change, unless it is known to have had no effect.
    ///
    /// - Safety: Otherwise a rollback would pass a point of no return, and could unfence one cluster while another is promoted.
    func endOpenOperations() async throws(RunStop) {
        for open in openOperations {
            let outcome = try await settled(open.request)
            let state = try await freshState(open.request.context).value
            var frame = RunFrame(runbook: order.main.runbook, params: order.params)
            frame.items = open.effect.item.map { [$0] } ?? []
            frame.context = open.effect.context
            let step = RunbookStep.making(open.effect.path, open.request.invocation.operation)
            switch open.verdict(outcome: outcome, state: state) {
            case .unchanged: continue
            case .changed(let output):
                try await record(step, frame, key: open.key, outcome: "adopted", output: output, message: "", effect: remember(open.effect))
                if let done = memory.steps[open.key] { markTaken(by: done) }
            case .unknown:
                let message = "the outcome of the operation is unknown; it counts as done"
                try await record(
                    step, frame, key: open.key, outcome: "failed", output: .null, message: message, effect: remember(open.effect))
            }
        }
    }
}
