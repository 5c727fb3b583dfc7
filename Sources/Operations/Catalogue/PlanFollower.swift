import ClusterModel

/// Planned changes on their way to the leader, and to their end.
enum PlanFollower {
    /// What is said of a change that begins later.
    static func summary(_ reply: ClusterReply, _ time: PlannedTime, now: String) -> String {
        guard reply.plan == nil, let id = reply.operationID else { return reply.summary }
        let wait = Double(time.milliseconds) / 1000 - (WallTime.seconds(of: now) ?? 0)
        return "\(reply.summary), in \(DecimalText.age(wait)); cancel it with `pgbastion plan cancel \(id)`"
    }

    /// - Returns: nil when nobody wants to wait.
    /// - Throws: `timeout` when it has not ended within the limit, `failed` when it ended badly.
    static func outcome(of id: String, in context: OperationContext) async throws(BastionError) -> PlanRow? {
        guard let limit = context.waitLimit else { return nil }
        let ended = await ViewWatch.first(of: context.gateway, limit: limit) { view in
            view.planRows.first { $0.id == id && $0.endedAt != nil }
        }
        guard let ended else {
            throw BastionError(
                .timeout, "\(id) did not end within \(DurationValue(limit))", detail: "It was accepted and continues in the cluster.",
                hint: "see `pgbastion plan list`", operationID: id)
        }
        guard ended.state == PlannedChange.Status.done.rawValue else {
            throw BastionError(
                .failed, "\(ended.change): \(ended.state): \(ended.message)", hint: "see `pgbastion status`", operationID: id)
        }
        return ended
    }
}
