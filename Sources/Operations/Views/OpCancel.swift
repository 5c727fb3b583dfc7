import ClusterModel

/// `op.cancel`: ends an operation before its point of no return.
package enum OpCancelOperation: CatalogueOperation {
    package struct Output: OperationOutput {
        package var operation: OperationRow
        package var alreadySo: Bool
        @Nullable package var plan: OperationPlan?
        package var text: String { plan?.text ?? operation.text }
        package var names: [String] { [operation.id] }
    }

    package static let definition = OperationDefinition(
        name: "op.cancel", summary: "end an operation before its point of no return",
        discussion: """
            A cancelled switchover leaves the old primary writable. A cancelled failover starts again automatically while there is no \
            primary, unless automatic failover is paused.
            """,
        parameters: [.operationID],
        risk: .disruptive, scope: .leader, checks: ["operation.cancellable"], isIdempotent: false,
        errorCodes: [.preconditionFailed, .notFound, .noLeader, .timeout], examples: ["pgbastion op cancel op-48231 --yes"])

    package static func perform(_ input: OneID, in context: OperationContext) async throws(BastionError) -> Output {
        let before = try await context.gateway.view().requireOperation(input.id)
        let reply = try await context.submit(.cancelOperation(id: input.id))
        if let plan = reply.plan { return Output(operation: OperationRow(before), alreadySo: reply.alreadySo, plan: plan) }
        let ended = await ViewWatch.first(of: context.gateway, limit: context.waitLimit ?? .seconds(2)) { view in
            view.operation(id: input.id).flatMap { $0.result == .running ? nil : $0 }
        }
        if ended == nil, let limit = context.waitLimit { throw OperationFollower.timeout(input.id, limit: limit) }
        return Output(operation: OperationRow(ended ?? before), alreadySo: reply.alreadySo, plan: nil)
    }
}
