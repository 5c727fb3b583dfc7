import ClusterModel

/// SE9: decides on the primary when a generation of the synchronous rule is settled.
struct SettlementTracker: Sendable {
    private(set) var settledGeneration: UInt64?
    /// Since when a new session shows the names of a generation, and the flush position sampled 1 s later.
    private var settling: (generation: UInt64, since: ClockStamp, target: LSN?)?

    mutating func namesChanged() { settling = nil }

    /// To be called while the server shows the names of `synchronous`.
    ///
    /// - Parameter readAt: When the reading of `server` began.
    mutating func observe(server: ServerFacts, synchronous: SynchronousRecord, cluster: ClusterID, readAt: ClockStamp, now: ClockStamp) {
        guard let rule = synchronous.current else { return }
        if settling?.generation != synchronous.generation { settling = (synchronous.generation, now, nil) }
        // AS5: facts whose reading began 1 s after the names were first seen.
        guard settledGeneration != synchronous.generation, let since = settling?.since, readAt.since(since) >= .seconds(1) else { return }
        guard rule.required > 0 else {
            // The shown value proves nothing: commits go on when none of them waits any more.
            if server.commitsWaiting ?? 0 == 0 { settledGeneration = synchronous.generation }
            return
        }
        guard let target = settling?.target else {
            settling?.target = server.flushLSN
            return
        }
        let names = Set(rule.members.map { applicationName(cluster: cluster, node: $0.node) })
        let reached = server.replicas.filter { names.contains($0.applicationName) && ($0.flushLSN ?? .zero) >= target }
        if reached.count >= rule.required { settledGeneration = synchronous.generation }
    }
}
