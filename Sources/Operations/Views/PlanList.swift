import ClusterModel

/// One planned change.
package struct PlanRow: Codable, Sendable, Hashable {
    package var id: String
    /// The operation of the catalogue: `switchover`, `node.restart`.
    package var name: String
    package var change: String
    @Nullable package var node: NodeName?
    /// RFC 3339, UTC.
    package var at: String
    /// The same in the zone in which it was said.
    package var begins: String
    /// `waiting running done failed refused cancelled`
    package var state: String
    /// How it ended; while it waits: why it was refused so far.
    package var message: String
    package var by: String
    @Nullable package var reason: String?
    package var createdAt: String
    @Nullable package var endedAt: String?

    package init(_ plan: PlannedChange, in view: ClusterView) {
        let isRunning = ([view.operation].compactMap { $0 } + view.recentOperations).contains {
            $0.result == .running && $0.requestID?.hasPrefix(plan.stepPrefix) == true
        }
        id = plan.id
        name = plan.action.name
        change = plan.action.text
        node = plan.action.node
        at = WallTime.text(milliseconds: plan.at)
        begins = plan.beginText
        state = isRunning && plan.status == .waiting ? "running" : plan.status.rawValue
        message = plan.message
        by = plan.by
        reason = plan.reason
        createdAt = WallTime.text(milliseconds: plan.createdAt)
        endedAt = plan.endedAt.map(WallTime.text)
    }

    /// The line of a change that is still to come in `status`.
    var statusLine: String { "planned · \(change) · \(begins) · \(id)" + (message.isEmpty ? "" : " · waits: \(message)") }
}

extension ClusterView {
    /// What is still to come first, then the newest that ended.
    var planRows: [PlanRow] {
        let all = plans ?? []
        return (all.open + all.filter { $0.status != .waiting }.reversed()).map { PlanRow($0, in: self) }
    }

    func requirePlan(_ id: String) throws(BastionError) -> PlannedChange {
        if let found = plans?.first(where: { $0.id == id }) { return found }
        throw BastionError(.notFound, "scheduled operation \"\(id.prefix(100))\" is not known", hint: "see `pgbastion plan list`")
    }
}

/// `plan.list`: changes that begin later, and what became of earlier ones.
package enum PlanListOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {}

    package struct Output: OperationOutput {
        package var plans: [PlanRow]
        package var text: String {
            guard !plans.isEmpty else { return "no operations are scheduled" }
            var table = TextTable("ID", "CHANGE", "BEGINS", "STATE", "BY", "MESSAGE")
            for row in plans { table.add(row.id, row.change, row.begins, row.state, row.by, row.message.isEmpty ? "-" : row.message) }
            return table.text
        }
        package var names: [String] { plans.map(\.id) }
    }

    package static let definition = OperationDefinition(
        name: "plan.list", summary: "list operations scheduled with --at", examples: ["pgbastion plan list"], aliases: ["plans"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        Output(plans: await context.gateway.view().planRows)
    }
}

/// `plan.cancel`: a planned change does not begin.
package enum PlanCancelOperation: CatalogueOperation {
    package struct Output: OperationOutput {
        package var planned: PlanRow
        package var alreadySo: Bool
        package var summary: String
        @Nullable package var plan: OperationPlan?
        package var text: String { plan?.text ?? summary }
        package var names: [String] { [planned.id] }
    }

    package static let definition = OperationDefinition(
        name: "plan.cancel", summary: "cancel a scheduled operation",
        discussion: "In a rolling restart, the remaining servers are not restarted.",
        parameters: [
            ParameterDefinition(name: "id", kind: .text, help: "id from `plan list`", isRequired: true, position: 0, example: "plan-48231")
        ],
        risk: .reversible, scope: .leader, checks: ["plan.open"], errorCodes: [.preconditionFailed, .notFound, .noLeader],
        examples: ["pgbastion plan cancel plan-48231"])

    package static func perform(_ input: OneID, in context: OperationContext) async throws(BastionError) -> Output {
        let view = await context.gateway.view()
        let before = try view.requirePlan(input.id)
        let reply = try await context.submit(.cancelPlan(id: input.id))
        var after: PlanRow?
        if reply.plan == nil {
            after = await ViewWatch.first(of: context.gateway, limit: .seconds(5)) { view in
                view.planRows.first { $0.id == input.id && $0.state == "cancelled" }
            }
        }
        return Output(planned: after ?? PlanRow(before, in: view), alreadySo: reply.alreadySo, summary: reply.summary, plan: reply.plan)
    }
}
