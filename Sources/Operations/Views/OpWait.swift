import ClusterModel

/// `op.wait`: waits for an operation and ends as it ended.
package enum OpWaitOperation: CatalogueOperation {
    package static let definition = OperationDefinition(
        name: "op.wait", summary: "wait for an operation and return its outcome",
        parameters: [.operationID],
        errorCodes: [.notFound, .timeout, .failed, .incomplete], examples: ["pgbastion op wait op-48231"])

    package static func perform(_ input: OneID, in context: OperationContext) async throws(BastionError) -> OperationRow {
        var waiting = context
        waiting.waitLimit = try await ViewWatch.waitUntilReady(context.gateway, limit: context.waitLimit ?? .seconds(60))
        _ = try await context.gateway.view().requireOperation(input.id)
        guard let finished = try await OperationFollower.outcome(of: input.id, in: waiting) else {
            throw OperationFollower.timeout(input.id, limit: .seconds(60))
        }
        return OperationRow(finished)
    }
}
