import ClusterModel

/// SW7: whether the target of one switchover could be promoted at once if the primary stopped now.
struct CatchUpWatch: Sendable {
    /// The tolerance grows from this to `ReplayForecast.briefDuration`, since a target under a steady load may never get closer.
    private static let initialTolerance: Duration = .milliseconds(50)
    private static let toleranceGrowthDivisor: Int = 10
    /// While sessions are held, a longer replay ends the switchover. So that a stall of a moment does not, it must be forecast for as long.
    private static let toleranceDuringHold: Duration = .seconds(1)

    enum HoldVerdict { case ready, behind, failed }

    private var waitingSince: ClockStamp?
    /// Since the target last counted as caught up.
    private var smallestLag: (bytes: UInt64, at: ClockStamp)?
    private var behindSince: ClockStamp?

    mutating func hasCaughtUp(target: NodeName?, _ c: PolicyContext) -> Bool {
        let since: ClockStamp = waitingSince ?? c.now
        waitingSince = since
        guard let bytes: UInt64 = Self.lag(of: target, c) else { return false }
        let tolerance: Duration = Self.initialTolerance + c.now.since(since) / Self.toleranceGrowthDivisor
        let isClose: Bool = ReplayForecast.duration(bytes: bytes, on: c.fresh(target)) <= min(tolerance, ReplayForecast.briefDuration)
        if isClose || smallestLag.map({ bytes < $0.bytes }) ?? true { smallestLag = (isClose ? .max : bytes, c.now) }
        return isClose
    }

    /// For how long the target has not come closer to the primary than it has been.
    func timeWithoutGain(now: ClockStamp) -> Duration { (smallestLag?.at ?? waitingSince).map { now.since($0) } ?? .zero }

    mutating func judgeHold(target: NodeName?, _ c: PolicyContext) -> HoldVerdict {
        let forecast: Duration = ReplayForecast.duration(bytes: Self.lag(of: target, c) ?? 0, on: c.fresh(target))
        behindSince = forecast > Self.toleranceDuringHold ? behindSince ?? c.now : nil
        return behindSince.map { c.now.since($0) >= Self.toleranceDuringHold ? .failed : .behind } ?? .ready
    }

    /// The WAL that is on its way, and that which waits for replay. Each is taken from one report if possible: between two reports a
    /// busy primary writes more than the tolerance.
    private static func lag(of target: NodeName?, _ c: PolicyContext) -> UInt64? {
        guard let target, let cluster = c.state.cluster?.id, let primary = c.fresh(c.state.primary?.node)?.facts?.server,
            let end = primary.flushLSN, let replica = c.fresh(target)?.facts?.server
        else { return nil }
        let name: String = applicationName(cluster: cluster, node: target)
        let received: LSN = replica.end.lsn
        let confirmed: LSN = primary.replicas.first { $0.applicationName == name }?.flushLSN ?? .zero
        return (end - max(confirmed, received)) + (received - (replica.replayedLSN ?? received))
    }
}
