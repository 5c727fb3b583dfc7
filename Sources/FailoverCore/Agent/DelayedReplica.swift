import ClusterModel

/// Tracks replay that is held back on purpose. Such a replica keeps an older state, which a clone or a promotion would destroy.
struct DelayedReplica: Sendable {
    /// `recovery_min_apply_delay` when the server last answered as a replica; nil: none.
    private(set) var delay: String?
    private var heldAt: ClockStamp?

    mutating func observe(server: ServerFacts?, now: ClockStamp) {
        guard let server else { return }
        delay = server.isInRecovery ? server.applyDelay : nil
        if server.isReplayHeld == true { heldAt = now }
    }

    /// WAL in its own `pg_wal` waits for replay. Between two waits the startup process replays, so one sample proves nothing.
    func hasPendingWAL(now: ClockStamp) -> Bool { heldAt.map { now.since($0) < FollowWatch.positionPatience } ?? false }

    /// Why the node must not be promoted. The last primary, the first one and a restored one have no older state to keep.
    func objection(node: NodeName, state: ClusterState) -> String? {
        let lastPrimary: NodeName? = state.lastServedTimeline?.node
        guard let delay, state.barrier == nil, state.isStandby || (lastPrimary != nil && lastPrimary != node) else { return nil }
        return "SE5: it is a delayed replica (recovery_min_apply_delay = \(delay)); to promote it, reset that setting and reload"
    }
}
