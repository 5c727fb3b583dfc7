import ClusterModel

/// `backup.on-node`: one node runs `backup create` with its own configuration. It is the building block of `--all-nodes`.
package enum BackupOnNodeOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName
        package var options: [String]?
    }

    /// Limit: one node's backup, uploads included.
    package static let timeout: Duration = .seconds(600)
    /// Safety: a caller of the API cannot choose where a node writes, or who can decrypt it.
    package static let forwardedOptions: [String] = [
        "series", "label", "keep", "note", "no-prune", "retention", "no-config", "no-runbooks", "stale", "lock-wait", "leader-wait",
    ]

    package static let definition: OperationDefinition = OperationDefinition(
        name: "backup.on-node", summary: "store a backup in one node's configured locations",
        parameters: [
            ParameterDefinition(name: "node", kind: .nodeName, help: "the node", isRequired: true),
            ParameterDefinition(name: "options", kind: .textList, help: "options of backup create, each NAME or NAME=VALUE"),
        ], risk: .reversible, isIdempotent: false)

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> BackupCreateOutput {
        guard !context.dryRun else { throw BastionError(.invalidRequest, "backup.on-node has no dry run") }
        let request = NodeRequest.storeBackup(options: input.options ?? [])
        guard case .text(let output) = try await context.ask(input.node, request, limit: timeout) else { throw NodeReply.mismatch(request) }
        return try JSONText.decode(BackupCreateOutput.self, from: Array(output.utf8))
    }
}
