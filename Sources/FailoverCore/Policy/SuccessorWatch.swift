import ClusterModel

/// DE2 to DE4: whether another node is better off than the primary now.
///
/// Nodes notice a disturbance, and its end, at different moments. So a node counts only when it has been well for a while: by then the
/// primary would have reported that a shared disturbance is over.
struct SuccessorWatch: Sendable {
    /// Limit: a health check, a report and a reconnection fit into it.
    static let recoveryTime: Duration = .seconds(1)

    /// When each node was last seen without a current report.
    private var silentAt: [NodeName: ClockStamp] = [:]
    /// When each node was last seen silent, or with a server or disk that did not work.
    private var unwellAt: [NodeName: ClockStamp] = [:]
    private var observedAt: ClockStamp?

    mutating func observe(_ context: PolicyContext) {
        // The policy does not run while its command waits for a stalled disk. What it saw before may have lasted until just now.
        if let observedAt, context.now.since(observedAt) >= Self.recoveryTime {
            silentAt = silentAt.mapValues { $0 == observedAt ? context.now : $0 }
            unwellAt = unwellAt.mapValues { $0 == observedAt ? context.now : $0 }
        }
        observedAt = context.now
        for node in context.state.dataNodes {
            guard let report = context.fresh(node.name) else {
                (silentAt[node.name], unwellAt[node.name]) = (context.now, context.now)
                continue
            }
            let answers = report.facts?.server != nil && report.facts?.stoppedMilliseconds == nil && report.isCheckOverdue != true
            if !answers || report.facts?.storage != .healthy || report.loginRefusal != nil { unwellAt[node.name] = context.now }
        }
    }

    /// Its server answers and accepts logins, and its disk works.
    func isWell(_ node: NodeName, now: ClockStamp) -> Bool { Self.isLongAgo(unwellAt[node], now: now) }

    /// DE2: why a failover could promote nobody; nil if it may.
    func obstacleToFailover(from primary: NodeName, _ context: PolicyContext) -> String? {
        func isReachable(_ node: NodeName) -> Bool { Self.isLongAgo(silentAt[node], now: context.now) }
        guard context.state.possibleSuccessors(of: primary).contains(where: { isReachable($0.name) }) else {
            return "no other node could take over"
        }
        guard let rule = context.state.synchronous.current, rule.required > 0 else { return nil }
        let silent = rule.members.count { !isReachable($0.node) }
        return silent < rule.required ? nil : "\(silent) of \(rule.members.count) synchronous standbys do not report (k = \(rule.required))"
    }

    private static func isLongAgo(_ instant: ClockStamp?, now: ClockStamp) -> Bool { instant.map { now.since($0) >= recoveryTime } ?? true }
}

extension ClusterState {
    /// SE5 and SE15, as far as the cluster state tells.
    package func possibleSuccessors(of primary: NodeName) -> [NodeRecord] {
        dataNodes.filter { $0.name != primary && $0.standing == .ready && !$0.drained && sitePlacement.mayTakeOver($0) }
    }
}
