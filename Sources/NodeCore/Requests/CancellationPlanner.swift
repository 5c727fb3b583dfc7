import ClusterModel
import FailoverCore

/// Cancels operations and directives.
struct CancellationPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    private var message: String { "cancelled by \(actorAndReason)" }

    func cancel(operation: String, review: inout ChangeReview) -> RequestDecision {
        if let running = state.operation, running.id == operation {
            review.steps = ["end \(operation) in phase \(running.phase.rawValue)"]
            let command: ClusterCommand = .cancelOperation(id: operation, phase: running.phase, message: message)
            return change(command, rules: ["D40"], summary: "\(operation) is cancelled")
        }
        if state.directives.contains(where: { $0.id == operation && $0.params["operation_id"] == nil }) {
            return cancel(directive: operation, review: &review)
        }
        if let ended = state.finished.last(where: { $0.id == operation }) {
            if ended.message == message { return alreadySo("\(operation) was cancelled") }
            return .refuse(.refusal("operation.cancellable", "operation \(operation) has ended: \(ended.message)", nil))
        }
        return .refuse(BastionError(.notFound, "operation \"\(operation)\" is not known", hint: "list operations with `pgbastion op list`"))
    }

    func cancel(directive: String, review: inout ChangeReview) -> RequestDecision {
        guard let found = state.directives.last(where: { $0.id == directive }) else {
            return .refuse(BastionError(.notFound, "directive \"\(directive)\" is not known", hint: "see `pgbastion op list`"))
        }
        if found.status == .cancelled { return alreadySo("directive \(directive) was cancelled") }
        guard found.status == .pending else {
            let hint: String? = found.params["operation_id"].map { "cancel the operation with `pgbastion op cancel \($0)`" }
            return .refuse(.refusal("directive.pending", "directive \(directive) is \(found.status.rawValue), not pending", hint))
        }
        review.steps = ["cancel directive \(directive)"]
        return change(.cancelDirective(id: directive, message: message), rules: ["CS8"], summary: "directive \(directive) is cancelled")
    }
}
