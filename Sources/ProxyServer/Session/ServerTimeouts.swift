import ClusterModel

/// PX7: how long a server may leave a session's packets unacknowledged.
///
/// TCP cannot tell a dead server from an outage that a direct connection would survive. The short timeout therefore needs the cluster's
/// evidence that a replica alone is gone. The sessions of a primary end when it is replaced (PX1).
struct ServerTimeouts {
    private var silentSince: [NodeName: ContinuousClock.Instant] = [:]

    mutating func note(silentReplicas: [NodeName], at now: ContinuousClock.Instant) {
        silentSince = silentReplicas.reduce(into: [:]) { [silentSince] next, node in next[node] = silentSince[node] ?? now }
    }

    /// nil leaves it to the kernel.
    func timeout(of node: NodeName, settings: ProxySettings, at now: ContinuousClock.Instant) -> Duration? {
        // After a common outage, a replica reports a moment later than the Raft leader is heard, and TCP may retry later still.
        guard let since = silentSince[node], now - since >= settings.deadServerAfter else { return settings.deadServerTimeout }
        return settings.deadServerAfter
    }
}
