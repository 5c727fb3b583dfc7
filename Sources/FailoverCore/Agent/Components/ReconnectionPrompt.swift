import ClusterModel

/// D23: commits on a restarted primary wait for its replicas, which try to connect only every 500 ms. A reload ends that pause.
///
/// - Source: `WaitForWALToBecomeAvailable` in PostgreSQL 14 to 18.
struct ReconnectionPrompt: Sendable {
    private var lastSeen: (node: NodeName, postmasterPID: Int32)?

    /// True once, when the same node accepts sessions with another postmaster and this replica has no WAL receiver.
    mutating func isDue(server: ServerFacts, primary: NodeReport?) -> Bool {
        guard let primary, primary.facts?.server != nil, let pid: Int32 = primary.guardStatus?.postmasterPID else { return false }
        defer { lastSeen = (primary.node, pid) }
        return server.receiver == nil && lastSeen.map { $0.node == primary.node && $0.postmasterPID != pid } ?? false
    }
}
