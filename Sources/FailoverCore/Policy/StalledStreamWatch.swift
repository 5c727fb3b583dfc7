import ClusterModel

/// SE14: finds the streams that the primary still lists although their replicas are gone.
///
/// A site that loses power or its link closes no connection, so PostgreSQL notices only after `wal_sender_timeout`. That would be the
/// price of every loss of a remote site, because all listed replicas go at once.
struct StalledStreamWatch: Sendable {
    private var behind: [NodeName: (confirmed: LSN, since: ClockStamp)] = [:]

    /// Since when the replica had confirmed none of the WAL that it lacked at the last observation.
    func unconfirmedSince(node: NodeName) -> ClockStamp? { behind[node]?.since }

    /// - Returns: The replicas that do not report a stream and leave WAL unconfirmed, and since when they have confirmed nothing.
    mutating func observe(primary server: ServerFacts, cluster: ClusterID, context: PolicyContext) -> [NodeName: ClockStamp] {
        for node in context.state.dataNodes.map(\.name) {
            let name = applicationName(cluster: cluster, node: node)
            let confirmed = server.replicas.filter { $0.applicationName == name }.compactMap(\.flushLSN).max()
            if let confirmed, confirmed < server.flushLSN ?? .zero {
                if behind[node]?.confirmed != confirmed { behind[node] = (confirmed, context.now) }
            } else {
                behind[node] = nil
            }
        }
        behind = behind.filter { context.state.nodes[$0.key] != nil }
        return behind.filter { context.fresh($0.key)?.isStreaming != true }.mapValues(\.since)
    }
}
