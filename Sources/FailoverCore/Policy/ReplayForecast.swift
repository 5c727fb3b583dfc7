import ClusterModel

/// SE18: how long replicas need to replay their WAL.
///
/// A promotion waits for that. So does the stream from a new primary, because PostgreSQL starts the WAL receiver only when it has
/// replayed what it has. Forecasts choose among safe alternatives, and are part of no proof.
package enum ReplayForecast {
    /// WAL can end with the first part of a record, which is never replayed.
    static let negligibleBytes: UInt64 = 1 << 20
    /// For a replica that has not been seen to fall behind.
    private static let assumedBytesPerSecond: UInt64 = 64 << 20
    /// Up to this time, no alternative would be quicker.
    static let briefDuration: Duration = .milliseconds(500)
    private static let longestSeconds: Double = 24 * 3600

    static func duration(bytes: UInt64, on report: NodeReport?) -> Duration {
        guard bytes > negligibleBytes else { return .zero }
        let speed: UInt64 = max(1, report?.replayBytesPerSecond ?? assumedBytesPerSecond)
        return .seconds(min(longestSeconds, Double(bytes) / Double(speed)))
    }

    /// Zero for a server that is stopped or not in recovery.
    package static func duration(of report: NodeReport?) -> Duration {
        guard let server = report?.facts?.server, server.isInRecovery, let replayed = server.replayedLSN else { return .zero }
        return duration(bytes: server.end.lsn - replayed, on: report)
    }

    package static func isBrief(on report: NodeReport?) -> Bool { duration(of: report) <= briefDuration }

    /// Replay goes on after a pledge, so the report may know better.
    static func duration(of pledge: Pledge, report: NodeReport?) -> Duration {
        duration(bytes: pledge.position.lsn - max(pledge.replayed, report?.facts?.server?.replayedLSN ?? .zero), on: report)
    }

    /// 0 below a second, and one more for each doubling: forecasts are too rough for a finer order.
    package static func rank(of duration: Duration) -> Int { Int64.bitWidth - duration.components.seconds.leadingZeroBitCount }

    /// DE1: whether one of `successors` could be promoted at once, and enough replicas could then confirm its commits.
    static func isTakeoverBrief(by successors: [NodeName], from primary: NodeName, _ c: PolicyContext) -> Bool {
        func isBrief(_ node: NodeName) -> Bool { Self.isBrief(on: c.fresh(node)) }
        return successors.filter(isBrief).contains { (successor: NodeName) -> Bool in
            let followers: [NodeName] = c.state.dataNodes.filter { (node: NodeRecord) -> Bool in
                node.name != primary && node.name != successor && node.standing == .ready
                    && c.state.mayBeSynchronous(node, under: successor) && c.fresh(node.name)?.facts?.server?.isInRecovery == true
            }.map(\.name)
            return c.state.synchronous.mode == .off || followers.count(where: isBrief) >= min(c.state.synchronous.wanted, followers.count)
        }
    }
}
