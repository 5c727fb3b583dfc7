import ClusterModel

/// `history`: past failovers and switchovers, newest first.
package enum HistoryOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var n: Int?
    }

    package struct Output: OperationOutput {
        package struct Change: Codable, Sendable {
            package var at: String
            package var kind: String
            @Nullable package var from: NodeName?
            @Nullable package var to: NodeName?
            @Nullable package var timeline: TimelineID?
            @Nullable package var lsn: LSN?
            package var reason: String
            /// Of the old primary's WAL; null if its end is unknown.
            @Nullable package var lostBytesMax: UInt64?
            /// Whether the new primary has every commit that waited for the synchronous replicas; absent if nothing was recorded.
            package var provenLossless: Bool?

            var lossText: String {
                if provenLossless == true, lostBytesMax != 0 { return "no synchronous commit" }
                return lostBytesMax.map { SizeValue(bytes: $0).description } ?? (provenLossless == nil ? "-" : "unknown")
            }
        }
        package var changes: [Change]
        package var text: String {
            guard !changes.isEmpty else { return "no failover or switchover so far" }
            var table = TextTable("AT", "KIND", "FROM", "TO", "TL", "LSN", "LOST", "REASON")
            for change in changes {
                table.add(
                    change.at, change.kind, change.from.orDash, change.to.orDash, change.timeline.orDash,
                    change.lsn.orDash, change.lossText, change.reason)
            }
            return table.text
        }
        package var names: [String] { changes.map(\.at) }
    }

    package static let definition = OperationDefinition(
        name: "history", summary: "list past failovers and switchovers, and refused scheduled operations",
        parameters: [
            ParameterDefinition(
                name: "n", kind: .integer, help: "how many to show", defaultText: "20", example: "5", limits: ListLimit.limits)
        ],
        examples: ["pgbastion history", "pgbastion history -n 5"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let view = await context.gateway.view()
        let limit = try ListLimit.check(input.n, default: 20)
        let finished = view.recentOperations.filter { $0.result == .succeeded && $0.newTimeline != nil }
        let known = Set(finished.compactMap(\.newTimeline))
        let operations = finished.map { operation in
            Output.Change(
                at: operation.finishedAt ?? operation.startedAt, kind: operation.kind, from: operation.from,
                to: operation.to, timeline: operation.newTimeline, lsn: operation.lsn, reason: reason(of: operation),
                lostBytesMax: operation.lostBytesMax, provenLossless: operation.provenLossless)
        }
        // Older ones are known only from the timelines they began.
        let older = view.history.filter { !known.contains($0.timeline) }.map { entry in
            Output.Change(
                at: entry.at, kind: "timeline", from: nil, to: entry.node, timeline: entry.timeline,
                lsn: entry.forkLSN, reason: entry.reason, lostBytesMax: nil)
        }
        // What was planned and never came about: nobody was there to read why.
        let refused = (view.plans ?? []).filter { $0.status == .refused }.map { plan in
            Output.Change(
                at: WallTime.text(milliseconds: plan.endedAt ?? plan.at), kind: "refused", from: nil, to: plan.action.node, timeline: nil,
                lsn: nil, reason: "\(plan.action.text), scheduled for \(plan.beginText): \(plan.message)", lostBytesMax: nil)
        }
        return Output(changes: Array((operations + older + refused).sorted { $0.at > $1.at }.prefix(limit)))
    }

    /// An automatic failover keeps its cause in its first phase.
    private static func reason(of operation: OperationView) -> String {
        guard operation.kind == "failover" || operation.kind == "switchover" else { return operation.message }
        guard operation.isAutomatic != false else { return "requested by an operator; \(operation.message)" }
        guard let cause = operation.phases.first?.detail, !cause.isEmpty else { return operation.message }
        // The replicated text has to be the same on every version, so it is explained here.
        if cause.hasPrefix("the lease of") { return "\(cause): its machine, network or daemon stopped answering" }
        return cause.hasSuffix("released its lease") ? "\(cause): it was shut down or fenced" : cause
    }
}

/// `-n` of lists.
enum ListLimit {
    static let limits = ParameterLimits(minimum: 1, maximum: 10_000)

    static func check(_ given: Int?, default count: Int) throws(BastionError) -> Int {
        guard let given else { return count }
        guard (1...10_000).contains(given) else {
            throw BastionError(.invalidRequest, "field \"n\" must be 1 to 10000")
        }
        return given
    }
}
