import ClusterModel
import Operations

/// The probes of load balancers and supervisors (X09, X10): 200 or 503 with Patroni's meaning.
enum Probes {
    static let routes: [Route] = leaderProbes + readProbes + healthProbes

    /// As in Patroni, these ignore tags.
    private static let leaderProbes: [Route] =
        probes(["/", "/primary", "/master", "/read-write"]) { $0.cluster.isPrimary }
        + probes(["/leader"]) { $0.isLeader }
        + probes(["/standby-leader"]) { $0.cluster.isStandbyLeader }

    private static let readProbes: [Route] = [
        tagged(["/replica"]) { $0.isReplica },
        tagged(["/read-only"]) { $0.isLeader || $0.isReplica },
        tagged(["/sync", "/synchronous"]) { $0.isReplica && $0.synchronousRole == .named },
        tagged(["/quorum"]) { $0.isReplica && $0.synchronousRole == .quorum },
        tagged(["/async", "/asynchronous"]) { $0.isReplica && $0.synchronousRole == nil },
        tagged(["/read-only-sync", "/read-only-synchronous"]) { $0.isLeader || ($0.isReplica && $0.synchronousRole == .named) },
        tagged(["/read-only-quorum"]) { $0.isLeader || ($0.isReplica && $0.synchronousRole == .quorum) },
    ].flatMap { $0 }

    private static let healthProbes: [Route] =
        probes(["/readyz"]) { $0.isReady } + probes(["/readiness"]) { $0.isReadyForPatroni } + [live("/livez"), live("/liveness")]

    private static func tagged(_ paths: [String], _ holds: @escaping @Sendable (Probe) -> Bool) -> [Route] {
        probes(paths) { holds($0) && $0.matchesTags }
    }

    private static func probes(_ paths: [String], _ holds: @escaping @Sendable (Probe) -> Bool) -> [Route] {
        paths.map { path in
            Route(["GET", "HEAD", "OPTIONS"], path, .probe, about: about(path)) { call throws(BastionError) in
                let cluster: PatroniView = await call.patroniView()
                let probe: Probe = try Probe(cluster: cluster, target: call.target)
                return try .json(PatroniShape(cluster), status: holds(probe) ? 200 : 503)
            }
        }
    }

    private static func live(_ path: String) -> Route {
        let about = RouteAbout(
            "probe: the daemon's loops make progress", rows: ["X10"],
            answers: [.json(200, "they do", LiveShape.self), .json(503, "they do not", LiveShape.self)])
        return Route(["GET", "HEAD", "OPTIONS"], path, .probe, about: about) { call throws(BastionError) in
            let isLive = await call.node.isLive()
            return try .json(LiveShape(status: isLive ? "live" : "stuck"), status: isLive ? 200 : 503)
        }
    }

    struct LiveShape: Codable, Sendable { var status: String }

    private static func about(_ path: String) -> RouteAbout {
        let isReadiness = path == "/readyz" || path == "/readiness"
        return RouteAbout(
            "probe, with Patroni's meaning", rows: [isReadiness ? "X10" : "X09"],
            query: [
                ParameterDefinition(name: "lag", kind: .size, help: "503 when a replica is further behind", example: "16MiB"),
                ParameterDefinition(
                    name: "replication_state", kind: .text, help: "503 for a replica in another state", example: "streaming"),
            ],
            answers: [.json(200, "it is so", PatroniShape.self), .json(503, "it is not", PatroniShape.self)])
    }
}
