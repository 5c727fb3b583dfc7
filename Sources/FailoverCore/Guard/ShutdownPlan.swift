import ClusterModel

/// SW1: whose WAL senders a server has, and how long each may hold up its shutdown. The daemon tells the guard, which runs no SQL (D6).
package struct ShutdownPlan: Sendable, Codable, Hashable {
    package struct Sender: Sendable, Codable, Hashable {
        package var pid: Int32
        var name: String
        var isMember: Bool
        var isLogical: Bool
        /// Its WAL reaches the target of the switchover.
        var isTarget: Bool
        /// nil: until the stop is forced.
        var patienceMilliseconds: Int64?
    }

    /// Limit: a subscriber confirms a commit when its WAL writer has flushed it, by default every 200 ms.
    private static let consumerPatience: Int64 = 350
    /// Limit: `pg_upgrade` keeps only slots that were read to their end. Below the 3 s after which a stop is forced.
    private static let upgradePatience: Int64 = 2000
    private static let memberPatience: Int64 = 1000
    /// Between two kinds of senders. Whoever is the likelier obstacle goes first, so that the others still get the shutdown checkpoint.
    private static let stagger: Int64 = 100
    /// Limit: a sender whose socket is full delays the shutdown checkpoint. That takes at least so much unconfirmed WAL.
    private static let backlogBytes: UInt64 = 128 << 10
    /// Limit: the order must fit into one packet.
    private static let maximumSenders: Int = 256

    package var senders: [Sender]
    /// Another server is to continue from this one's WAL.
    var isHandover: Bool
    /// Writes wait for this stop, and the next server archives what is left.
    package var hurriesArchiver: Bool
}

extension ShutdownPlan {
    /// nil if the server has not answered.
    package init?(state: ClusterState, node: NodeName, server: ServerFacts?, report: (NodeName) -> NodeReport?) {
        guard let server, let cluster: ClusterID = state.cluster?.id else { return nil }
        let isUpgrade: Bool = state.postgresUpgrade?.isRunning == true
        let isDemotion: Bool = state.operation?.kind == .standbyDemote
        isHandover = isUpgrade || state.operation != nil
        hurriesArchiver = !isUpgrade && !isDemotion && UnloggedStop.record(in: state) == nil
        let targetName: String? = Self.target(state: state, node: node, report: report).map { applicationName(cluster: cluster, node: $0) }
        let hasTarget: Bool = server.replicas.contains { $0.applicationName == targetName }
        let first: Int64 = isUpgrade || isDemotion ? Self.upgradePatience : Self.consumerPatience
        let all: [Sender] = server.replicas.compactMap { (row: StreamingReplica) -> Sender? in
            guard let process: WALSenderFacts = row.sender else { return nil }
            let member: NodeName? = state.dataNodes.map(\.name).first { applicationName(cluster: cluster, node: $0) == row.applicationName }
            let hasBacklog: Bool = server.end.lsn - (row.writeLSN ?? row.flushLSN ?? .zero) > Self.backlogBytes
            let isTarget: Bool = row.applicationName == targetName
            let patience: Int64?
            if member != nil {
                patience = !hasTarget || isTarget ? nil : hasBacklog ? first + Self.stagger : Self.memberPatience
            } else if process.isLogical {
                patience = first
            } else {
                // In a demotion one of these is the other cluster.
                patience = hasBacklog ? first + Self.stagger : isDemotion ? nil : first + 2 * Self.stagger
            }
            let consumer: String = "\"\(row.applicationName)\"" + (process.slot.map { " (slot \($0))" } ?? "")
            return Sender(
                pid: process.pid, name: member?.rawValue ?? consumer, isMember: member != nil, isLogical: process.isLogical,
                isTarget: isTarget, patienceMilliseconds: patience)
        }
        senders = Array((all.filter(\.isMember) + all.filter { !$0.isMember }).prefix(Self.maximumSenders))
    }

    /// The target of this node's switchover, or the replica through which it cascades.
    private static func target(state: ClusterState, node: NodeName, report: (NodeName) -> NodeReport?) -> NodeName? {
        guard let operation: OperationRecord = state.operation, operation.kind == .switchover, operation.phase == .stop,
            operation.from == node, var target: NodeName = operation.to
        else { return nil }
        for _ in state.dataNodes {
            guard let source: NodeName = state.sender(to: report(target)?.facts?.server), source != node else { break }
            target = source
        }
        return target
    }
}

extension GuardOrder {
    /// A stop with its plan; any other order unchanged.
    package func planned(in context: AgentContext) -> GuardOrder {
        guard case .stop(let budget, _) = self else { return self }
        let plan: ShutdownPlan? = ShutdownPlan(state: context.state, node: context.me, server: context.server) { context.report(of: $0) }
        return .stop(budgetMilliseconds: budget, plan: plan)
    }
}

extension OperationRecord {
    /// For the outcome of a switchover: who held up the old primary's shutdown. Empty if nobody did.
    func endedSenders(_ context: PolicyContext) -> String {
        guard kind == .switchover, let names: [String] = context.fresh(from)?.guardStatus?.endedSenders else { return "" }
        return "; disconnected for holding up the shutdown: \(names.joined(separator: ", "))"
    }
}
