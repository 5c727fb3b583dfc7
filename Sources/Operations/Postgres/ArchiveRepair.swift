import ClusterModel

/// `archive.repair`: archives the history files without which recovery stops before the primary's timeline.
package enum ArchiveRepairOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {}

    package struct Output: OperationOutput {
        package var node: NodeName
        /// In the order in which they were archived.
        package var archived: [String]
        @Nullable package var plan: OperationPlan?
        package var names: [String] { archived }
        package var text: String {
            plan?.text
                ?? (archived.isEmpty
                    ? "the WAL archive lacks no timeline history file" : "\(node) archived " + archived.joined(separator: ", "))
        }
    }

    package static let definition: OperationDefinition = OperationDefinition(
        name: "archive.repair", summary: "fill the gaps between the timelines of the WAL archive",
        discussion: "Recovery to the latest timeline stops at the first missing history file. The primary archives those files, and "
            + "reads them back. It replaces nothing. `pgbastion doctor postgres` finds the gaps.",
        parameters: [], risk: .reversible, errorCodes: [.unavailable, .preconditionFailed, .busy, .io, .timeout, .failed],
        examples: ["pgbastion archive repair"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let view = await context.gateway.view()
        guard let primary = view.primaryNode else {
            throw BastionError(.unavailable, "the cluster has no primary now", hint: "see `pgbastion status`")
        }
        guard primary.version == view.version else {
            throw BastionError(
                .preconditionFailed, "the primary \"\(primary.name)\" runs another version of pgbastion", hint: "finish the upgrade first")
        }
        let request = NodeRequest.inspect(.repairArchive(isDryRun: context.dryRun))
        let limit = context.waitLimit ?? .seconds(600)
        guard case .inspected(.steps(let files)) = try await context.ask(primary.name, request, limit: limit) else {
            throw NodeReply.mismatch(request)
        }
        guard context.dryRun else { return Output(node: primary.name, archived: files, plan: nil) }
        let plan = try OperationPlan(operation: "archive repair", checks: [], steps: files.map { "archive \($0) from \(primary.name)" })
        return Output(node: primary.name, archived: [], plan: plan)
    }
}
