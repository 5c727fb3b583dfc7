import ClusterModel
import FailoverCore

/// Converts raw clock time into Raft ticks, carrying the remainder forward.
struct TickCounter: Sendable {
    /// Limit (RA18): after a long pause, only as much time passes at once as a leader needs to notice that it is cut off.
    private static let maximumTicks: Int64 = 400

    private var advancedAt: ClockStamp
    private var remainderNanoseconds: Int64 = 0

    init(now: ClockStamp) { advancedAt = now }

    /// - Returns: The whole ticks since the previous call.
    mutating func advance(to now: ClockStamp) -> Int {
        remainderNanoseconds += max(0, now.raw - advancedAt.raw)
        advancedAt = now
        let ticks: Int64 = remainderNanoseconds / NodeSettings.tickNanoseconds
        remainderNanoseconds -= ticks * NodeSettings.tickNanoseconds
        return Int(min(ticks, Self.maximumTicks))
    }

    func deadline(afterTicks ticks: Int64) -> ClockStamp {
        advancedAt.advanced(by: .nanoseconds(ticks * NodeSettings.tickNanoseconds - remainderNanoseconds))
    }
}
