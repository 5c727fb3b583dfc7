import ClusterModel
import Operations

/// Runs the `remote` list of one manual step. Each operation is journaled, so a resume continues with the first unfinished one.
struct RemoteSteps {
    enum Outcome: Hashable {
        case done
        /// Left to the operator.
        case manual
        case failed(StepFailure)
    }

    let engine: RunEngine
    let step: RunbookStep
    let frame: RunFrame

    /// What the journal keys of a manual step's operations begin with.
    static func keyPrefix(of stepKey: String) -> String { "remote.\(stepKey)#" }

    func run(calls: [OperationCall], scope: EvaluationScope) async throws(RunStop) -> Outcome {
        guard engine.order.usesSSH, !calls.isEmpty else { return .manual }
        var invocations: [OperationInvocation] = []
        for call in calls {
            let definition: OperationDefinition? = RunEngine.definition(call.operation.value)
            switch scope.arguments(call.arguments, of: definition, allowsUnknown: engine.order.isPlan) {
            case .failure(let error): return await fallBack(reason: error.message)
            case .success(let arguments):
                if let missing = definition?.parameters.first(where: { $0.isRequired && arguments[$0.name] == nil }) {
                    return await fallBack(reason: "\(call.operation.value) has no value for `\(missing.name)`")
                }
                invocations.append(OperationInvocation(call.operation.value, arguments, runID: engine.order.runID))
            }
        }
        for (index, invocation) in invocations.enumerated() {
            let key: String = Self.keyPrefix(of: frame.key(step)) + String(index + 1)
            if engine.memory.steps[key]?.isDone == true { continue }
            let effect: RunEffect? = effect(of: invocations[...index])
            let result: StepFailure? = try await perform(invocation, key: key, effect: effect)
            if let effect, result?.isUnknown != false { engine.remember(effect) }
            guard var failure = result else { continue }
            // Nothing was run, because the machine could not be reached.
            if failure.code == .unavailable { return await fallBack(reason: failure.message) }
            failure.message = "\(invocation.operation): \(failure.message)"
            return .failed(failure)
        }
        return .done
    }

    /// The step counts as a change from its first operation on, so that a rollback undoes it and a report lists it.
    private func effect(of invocations: ArraySlice<OperationInvocation>) -> RunEffect? {
        guard invocations.contains(where: RunEngine.isMutating) else { return nil }
        var effect: RunEffect? = engine.effect(of: step, output: .object([]), frame)
        effect?.operation = invocations.map(\.operation).joined(separator: ", ")
        return effect
    }

    private func perform(_ invocation: OperationInvocation, key: String, effect: RunEffect?) async throws(RunStop) -> StepFailure? {
        var single: RunbookStep = .making(step.id.value, invocation.operation)
        single.title = Template(text: invocation.summary, at: .none)
        return try await engine.single(
            single, invocation, frame, key: key, timeout: step.effectiveTimeout?.duration ?? .seconds(1800),
            context: engine.context(step, frame), phase: .remote, effect: effect)
    }

    private func fallBack(reason: String) async -> Outcome {
        let warning: String = "step \"\(frame.key(step))\" is left to the operator: \(reason)"
        engine.warnings.append(warning)
        await engine.world.report(.note(warning))
        return .manual
    }
}

extension OperationInvocation {
    /// `machine.stop node=node2`
    var summary: String { operation + (arguments.members ?? []).map { " \($0.name)=\($0.value.plainText)" }.joined() }
}

extension RunOrder {
    /// The operator must type a confirmation before anything changes, whatever the state is.
    var confirmsBeforeFirstChange: Bool {
        guard from == nil, only == nil else { return false }
        for step in main.runbook.steps {
            switch step.kind {
            case .confirm(_, let type?) where step.when == nil && step.skipIf == nil:
                return !type.source.isEmpty && (step.onFailure ?? main.runbook.onFailure) != .continue
            case .run(let call) where RunEngine.isMutating(call): return false
            case .manual, .forEach, .call: return false
            case .run, .wait, .assert, .confirm: continue
            }
        }
        return false
    }
}
