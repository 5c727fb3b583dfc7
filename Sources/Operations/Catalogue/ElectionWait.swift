import ClusterModel

/// While Raft leadership changes hands, a node sees no quorum until the new leader's first report. An operation that judges a single view
/// waits for that report. Probes and metrics do not: they are polled, and must answer at once.
package enum ElectionWait {
    /// Limit: a transfer needs a few round trips and disk flushes.
    package static let defaultTimeout: Duration = .seconds(1)
    /// Limit: a node that has heard no leader for longer reports the lost quorum at once.
    private static let maxLeaderSilence: Duration = .seconds(2)

    /// The view after a running election, or the present one if that has not ended within `timeout`.
    package static func view(of gateway: any ClusterGateway, timeout: Duration = defaultTimeout) async -> ClusterView {
        var latest = await gateway.view()
        guard mayBeElecting(raft: latest.raft) else { return latest }
        for await view in ViewWatch.views(of: gateway, limit: timeout) {
            latest = view
            if !mayBeElecting(raft: view.raft) { break }
        }
        return latest
    }

    private static func mayBeElecting(raft: RaftView) -> Bool {
        guard !raft.hasQuorum, let silence = raft.lastContactMilliseconds else { return false }
        return .milliseconds(silence) < maxLeaderSilence
    }
}
