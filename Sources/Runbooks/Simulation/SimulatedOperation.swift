import ClusterModel
import Operations

/// What an operation does, as a pure function of the state document: for plans and tests. Live runs never ask it.
package struct SimulatedOperation: Sendable {
    package typealias Change = @Sendable (inout SimulatedState, OperationInvocation) throws(BastionError) -> JSONValue
    typealias Review = @Sendable (inout ChangeReview, ChangeChecks, OperationInvocation) -> Void

    private let operation: String
    /// The named checks that must not fail.
    private let requirements: @Sendable (OperationInvocation) -> [String]
    /// What the Raft leader asks besides.
    private let checks: Review?
    /// Changes the document and gives the operation's outputs.
    private let simulate: Change

    init(_ operation: String, requires: @escaping @Sendable (OperationInvocation) -> [String] = { _ in [] }, _ simulate: @escaping Change) {
        self.operation = operation
        requirements = requires
        checks = nil
        self.simulate = simulate
    }

    /// An operation that needs the Raft leader.
    init(_ operation: String, checks: @escaping Review, _ simulate: @escaping Change) {
        self.operation = operation
        requirements = { _ in ["cluster.has_quorum"] }
        self.checks = checks
        self.simulate = simulate
    }

    /// Performs the operation on the document: one that is so already succeeds and changes nothing.
    package func perform(on state: inout SimulatedState, _ call: OperationInvocation) throws(BastionError) -> JSONValue {
        let isSo = OperationEffect.of(operation).isSatisfied(state.document, call)
        var outputs = isSo ? .object([]) : try simulate(&state, call)
        if outputs["already_so"] == nil { outputs.setMember("already_so", .bool(isSo)) }
        return outputs
    }

    /// The Raft leader's checks of this call, on the document.
    package func review(_ call: OperationInvocation, on document: JSONValue, overrides: [String] = []) -> ChangeReview {
        var review = ChangeReview(overrides: overrides)
        for check in requirements(call).compactMap(NamedCheck.named) {
            let result = check.judge(document)
            let failed = [FailedCheck(id: check.id, actual: result.message)]
            review.ask(check.id, result.status == .fail ? BastionError(check.refusal, "refused: \(result.message)", checks: failed) : nil)
        }
        checks?(&review, ChangeChecks(facts: DocumentFacts(document: document).facts), call)
        return review
    }

    /// For an operation on the node that `argument` names. A name that is not known yet is not judged.
    static func onNode(
        _ argument: String = "node",
        _ checks: @escaping @Sendable (inout ChangeReview, ChangeChecks, ClusterFacts.Node, OperationInvocation) -> Void
    ) -> Review {
        { review, leader, call in
            guard let name = call.text(argument).flatMap({ NodeName($0) }) else { return }
            guard let node = leader.facts.node(named: name) else { return review.ask("node.exists", leader.notFound(name)) }
            checks(&review, leader, node, call)
        }
    }

    private static let all: [String: SimulatedOperation] = {
        let list = roles + pauses + membership + nodeDuties + data + recovery + backups + others
        return Dictionary(list.map { ($0.operation, $0) }) { first, _ in first }
    }()

    /// Every operation has one; a read changes nothing and has no outputs that can be known.
    package static func of(_ operation: String) -> SimulatedOperation {
        all[operation] ?? SimulatedOperation(operation) { _, _ in .object([]) }
    }
}
