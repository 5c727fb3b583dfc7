import ClusterModel

/// `status --history`: the last hours of the cluster, as the node that answers remembers them.
package enum StatusHistoryOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var last: DurationValue?
        package var step: DurationValue?
        package var node: NodeName?
    }

    private static let lengths = ParameterLimits(shortest: .seconds(10), latest: .seconds(86_400))

    package static let definition = OperationDefinition(
        name: "status-history", summary: "show recent history: lag, commits, sessions, write downtime, changes of primary",
        discussion:
            "Each node keeps up to a day in memory, from the start of its daemon: two hours in steps of 10 s, the rest in steps of 2 min.\n"
            + "`pgbastion status --history` is the same command.",
        parameters: [
            ParameterDefinition(
                name: "last", kind: .duration, help: "how far back", defaultText: "2h", example: "10m", limits: lengths),
            ParameterDefinition(
                name: "step", kind: .duration, help: "interval between points; the default gives at most 240", example: "1m",
                limits: lengths),
            ParameterDefinition(name: "node", kind: .nodeName, help: "only lag and sessions of this node", example: "node2"),
        ],
        errorCodes: [.notFound, .unavailable],
        examples: ["pgbastion status-history", "pgbastion status-history --last 24h", "pgbastion status-history --last 10m -o json"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> StatusHistoryOutput {
        let view = await context.gateway.view()
        if let node = input.node { _ = try view.requireNode(node) }
        let query = MemoryQuery(
            milliseconds: input.last?.duration.inMilliseconds ?? 7_200_000, step: input.step?.duration.inMilliseconds)
        let request = NodeRequest.memory(query)
        guard case .memory(let memory) = try await context.ask(view.node, request) else { throw NodeReply.mismatch(request) }
        return StatusHistoryOutput(memory, view, only: input.node)
    }
}

package struct StatusHistoryOutput: OperationOutput {
    package struct Point: Codable, Sendable {
        package struct Node: Codable, Sendable {
            package var name: NodeName
            /// The highest; null for the primary, and while the node was down.
            @Nullable package var lagBytes: UInt64?
            @Nullable package var sessions: Int?
        }
        /// When it begins.
        package var at: String
        @Nullable package var primary: NodeName?
        /// Transactions that wrote something.
        @Nullable package var commitsPerSecond: Double?
        /// null while the node that answers was down itself.
        @Nullable package var writeGapSeconds: Double?
        package var nodes: [Node]
    }
    package struct Gap: Codable, Sendable {
        package var beganAt: String
        /// null while it goes on.
        @Nullable package var endedAt: String?
        package var seconds: Double
        package var cause: WriteGap.Cause
    }
    package struct Change: Codable, Sendable {
        package var at: String
        /// `failover switchover`
        package var kind: String
        package var from: NodeName
        package var to: NodeName
        package var timeline: TimelineID
    }

    /// Whose memory this is.
    package var node: NodeName
    /// When that memory begins.
    package var since: String
    package var until: String
    package var stepSeconds: Int64
    /// Oldest first, without a hole in time.
    package var points: [Point]
    package var writeGaps: [Gap]
    package var changes: [Change]

    package var names: [String] { points.last?.nodes.map(\.name.rawValue) ?? [] }
}

extension StatusHistoryOutput {
    init(_ memory: ClusterMemory, _ view: ClusterView, only wanted: NodeName?) {
        node = view.node
        since = WallTime.text(milliseconds: memory.since)
        until = WallTime.text(milliseconds: memory.until)
        stepSeconds = memory.series.step / 1000
        let known = Set(memory.series.columns.map(\.node) + view.nodes.filter { $0.kind == .data }.map(\.name))
        let names = known.sorted().filter { wanted == nil || $0 == wanted }
        points = StatusHistoryOutput.points(memory, names)
        writeGaps = memory.gaps.enumerated().map { index, gap in
            let goesOn = memory.isInGap && index == memory.gaps.count - 1
            return Gap(
                beganAt: WallTime.text(milliseconds: gap.begin), endedAt: goesOn ? nil : WallTime.text(milliseconds: gap.end),
                seconds: Double(gap.milliseconds) / 1000, cause: gap.cause)
        }
        let begin = memory.series.points.first.map { Double($0.begin) / 1000 } ?? .infinity
        changes = zip(view.history, view.history.dropFirst()).compactMap { old, new in
            guard old.node != new.node, let at = WallTime.seconds(of: new.at), at >= begin else { return nil }
            return Change(at: new.at, kind: new.reason, from: old.node, to: new.node, timeline: new.timeline)
        }
    }

    /// The node looks once a second: a stretch that has only just begun may have no point yet.
    private static let lookMilliseconds: Int64 = 2_000

    private static func points(_ memory: ClusterMemory, _ names: [NodeName]) -> [Point] {
        let series = memory.series
        guard let first = series.points.first, let last = series.points.last else { return [] }
        let columns = names.map { name in series.columns.first { $0.node == name } }
        var next = 0
        return stride(from: first.begin, through: max(last.begin, memory.until - lookMilliseconds), by: Int64.Stride(series.step)).map {
            begin in
            let isKnown = next < series.points.count && series.points[next].begin == begin
            defer { if isKnown { next += 1 } }
            let samples = columns.map { isKnown ? $0?.samples[next] : nil }
            let point = isKnown ? series.points[next] : HistorySeries.Point(begin: begin)
            return Point(
                at: WallTime.text(milliseconds: begin), primary: point.primary,
                commitsPerSecond: point.commitsPerSecond.map { ($0 * 100).rounded() / 100 },
                writeGapSeconds: isKnown ? Double(point.gapMilliseconds) / 1000 : nil,
                nodes: zip(names, samples).map { Point.Node(name: $0, lagBytes: $1?.lagBytes, sessions: $1?.sessions) })
        }
    }
}
