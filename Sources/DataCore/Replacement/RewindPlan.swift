import ClusterModel

/// AG19: what a rewind may do before its point of no return, and how much of the diverged WAL it saves.
package struct RewindPlan: Sendable, Hashable {
    /// Limit: of one rewind.
    private static let maximumSavedBytes: UInt64 = 1 << 30
    /// Limit: a quarter of the free space, because Raft or the data may need the same disk.
    private static let freeSpaceDivisor: UInt64 = 4

    /// The step in which crash recovery runs; nil after a clean shutdown.
    ///
    /// Safety: recovery ends with a checkpoint record. A former primary may extend its own timeline, as any restart would. On other
    /// data that record would take the place of one that the timeline's primary wrote, so that data must lose its identity first.
    package let recoveryStep: Replacement.Step?

    /// - Parameter fork: The last position that the data has in common with the source; nil if there is none.
    package init(stopped: StoppedServer, fork: WALPosition?) {
        let ownsEndOfTimeline: Bool = !stopped.wasStandby && fork.map { stopped.end >= $0 } ?? false
        recoveryStep = stopped.isCleanShutdown ? nil : ownsEndOfTimeline ? .stage : .displace
    }

    /// AG29: whether WAL that may hold acknowledged commits can be saved in full.
    package static func fitsInFull(segments: Int, segmentBytes: UInt64, freeBytes: UInt64) -> Bool {
        UInt64(segments) * segmentBytes <= freeBytes / 2
    }

    /// How many segments are saved, counted from the fork.
    package static func savedSegments(of diverged: Int, segmentBytes: UInt64, freeBytes: UInt64) -> Int {
        min(diverged, Int(min(maximumSavedBytes, freeBytes / freeSpaceDivisor) / segmentBytes))
    }
}
