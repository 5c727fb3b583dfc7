import ClusterModel
import Operations

/// The reads of the operations guide (E01, E02, E05, E07 to E11).
enum GuideReads {
    static let routes: [Route] = [
        .get("/raft/state", .localRead, about: .init("Raft as this node sees it", rows: ["E01"], RaftStatusOutput.self)) {
            call throws(BastionError) in try .json(RaftStatusOutput(await call.gateway.view()))
        },
        .get("/raft/peers", .localRead, about: peersAbout) { call throws(BastionError) in
            try .json(PeersShape(await call.gateway.view()))
        },
        .get("/members", about: peersAbout) { call throws(BastionError) in
            try .json(PeersShape(await call.gateway.view()))
        },
        .get("/raft/directives", .localRead, about: directivesAbout) { call throws(BastionError) in try await directives(call) },
        .get("/directives", about: directivesAbout) { call throws(BastionError) in try await directives(call) },
        .get("/raft/directives/{id}", about: .init("one directive of the Raft leader", rows: ["E05"], DirectiveRow.self)) {
            call throws(BastionError) in try await directive(call)
        },
        Route(["GET", "HEAD", "OPTIONS"], "/health", .probe, about: healthAbout) { call throws(BastionError) in try await health(call) },
        .get("/cluster", .localRead, about: .init("routing and members", rows: ["E08", "X13"], ClusterShape.self)) {
            call throws(BastionError) in try .json(ClusterShape(await call.patroniView()))
        },
        .get("/cluster/state", .localRead, about: .init("the cluster on one page", rows: ["E09"], ClusterStateShape.self)) {
            call throws(BastionError) in try .json(ClusterStateShape(await call.gateway.view()))
        },
        .get("/cluster/replication", .localRead, about: .init("lag and slots", rows: ["E10"], ReplicationShape.self)) {
            call throws(BastionError) in try .json(ReplicationShape(await call.gateway.view()))
        },
        .get("/cluster/health/history", .localRead, about: historyAbout) { call throws(BastionError) in
            try await healthHistory(call)
        },
        .get("/nodes", about: .init("the registered nodes", rows: ["X06"], NodesShape.self)) {
            call throws(BastionError) in try .json(NodesShape(await call.gateway.view()))
        },
        .get("/history", about: timelinesAbout) { call throws(BastionError) in
            try .json(history(await call.patroniView()))
        },
    ]

    /// Replaces free text for callers without a token: it can quote a setting, or the output of a command.
    private static let withheld: String = "the details need an API token"

    private static let peersAbout = RouteAbout("the members of the Raft group", rows: ["E02", "X05"], PeersShape.self)

    private static let directivesAbout = RouteAbout(
        "the Raft leader's directives to nodes", rows: ["E05", "X05"], query: DirectiveListOperation.definition.parameters,
        DirectiveListOutput.self)

    private static let healthAbout = RouteAbout(
        "whether this node can serve", rows: ["E07"],
        answers: [
            .json(200, "`status` is `ok`; for OPTIONS and with `api.patroni_compatibility: true`, PostgreSQL runs", HealthReport.self),
            .json(503, "it is not so", HealthReport.self),
        ])

    private static let historyAbout = RouteAbout(
        "the last checks of this node's PostgreSQL, newest first", rows: ["E11"],
        query: [
            ParameterDefinition(
                name: "limit", kind: .integer, help: "how many", defaultText: "20",
                limits: ParameterLimits(minimum: 1, maximum: 100))
        ], HealthHistoryOutput.self)

    private static let timelinesAbout = RouteAbout(
        "changes of timeline, oldest first", rows: ["X12"],
        answers: [
            RouteAbout.Answer(200, "rows of timeline, LSN, reason, time and new primary, as Patroni lists them") {
                let cell = JSONValue.record([("type", .array([.string("integer"), .string("string")]))])
                let row = JSONValue.record([
                    ("type", .string("array")), ("items", cell), ("minItems", .number("5")), ("maxItems", .number("5")),
                ])
                return .record([("type", .string("array")), ("items", row)])
            }
        ])

    private static func directives(_ call: RouteCall) async throws(BastionError) -> APIResponse {
        var view: ClusterView = await call.gateway.view()
        for index in view.directives.indices where call.admission.isAnonymous {
            view.directives[index].params = [:]
            view.directives[index].error = view.directives[index].error.map { _ in withheld }
        }
        return try .json(DirectiveListOutput(view, node: call.query["node"]?.string, status: call.query["status"]?.string))
    }

    private static func directive(_ call: RouteCall) async throws(BastionError) -> APIResponse {
        let id = call.parameters["id"] ?? ""
        guard let found = await call.gateway.view().directives.first(where: { $0.id == id }) else {
            throw BastionError(.notFound, "directive \"\(id.prefix(100))\" is not known")
        }
        return try .json(DirectiveRow(found))
    }

    /// E07: 200 for `ok`, else 503. Patroni asks only whether PostgreSQL runs; no default changes the meaning of GET, because
    /// pgbastion's own monitoring reads it.
    private static func health(_ call: RouteCall) async throws(BastionError) -> APIResponse {
        let cluster: PatroniView = await call.patroniView()
        var report: HealthReport = HealthReport(cluster.view)
        if call.admission.isAnonymous, report.readinessProblems != nil { report.readinessProblems = [withheld] }
        let asksAsPatroni: Bool = call.request.method == "OPTIONS" || call.node.patroniCompatibility()
        return try .json(report, status: (asksAsPatroni ? cluster.isRunning : report.status == "ok") ? 200 : 503)
    }

    /// E11: default 20, at most 100.
    private static func healthHistory(_ call: RouteCall) async throws(BastionError) -> APIResponse {
        let limit = call.query["limit"]?.integer ?? 20
        return try .json(HealthHistoryOutput(await call.gateway.view(), limit: Int(limit)))
    }

    /// X12: `[timeline, lsn, reason, time, new_primary]`, oldest first. Patroni names the timeline that ended, not the new one.
    private static func history(_ cluster: PatroniView) -> [[HistoryCell]] {
        cluster.view.history.sorted { $0.timeline < $1.timeline }.compactMap { (entry: TimelineView) -> [HistoryCell]? in
            guard let timeline = cluster.isCompatible ? entry.parent : entry.timeline else { return nil }
            return [
                .number(UInt64(timeline.rawValue)), .number(entry.forkLSN?.rawValue ?? 0), .text(entry.reason),
                .text(entry.at), .text(entry.node.rawValue),
            ]
        }
    }

    private enum HistoryCell: Encodable {
        case number(UInt64)
        case text(String)

        func encode(to encoder: any Encoder) throws {
            var container = encoder.singleValueContainer()
            switch self {
            case .number(let value): try container.encode(value)
            case .text(let value): try container.encode(value)
            }
        }
    }
}
