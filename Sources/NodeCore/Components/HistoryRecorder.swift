import ClusterModel
import FailoverCore

/// Samples what the node knows anyway into its `ClusterHistory`.
struct HistoryRecorder: Sendable {
    /// nil before the first step.
    private var history: ClusterHistory?

    /// - Parameter hasHeardOfLeader: Since this daemon started.
    mutating func record(routing: RoutingView, table: RoutingTable, hasHeardOfLeader: Bool, wallTime: Int64) {
        if history == nil { history = ClusterHistory(now: routing.now, wallTime: wallTime) }
        history?.note(Self.writes(routing: routing, table: table, hasHeardOfLeader: hasHeardOfLeader), at: routing.now)
        if history?.isDue(at: routing.now) == true { history?.note(Self.look(routing: routing), at: routing.now) }
    }

    func memory(_ query: MemoryQuery, now: ClockStamp, wallTime: Int64) -> ClusterMemory? {
        history?.memory(query, now: now, wallTime: wallTime)
    }

    /// What this node's proxy offers to those who want to write, and whether the server behind it runs.
    private static func writes(routing: RoutingView, table: RoutingTable, hasHeardOfLeader: Bool) -> ClusterHistory.Writes {
        // A standby cluster takes no writes, and a new one has had none yet.
        guard let primary = routing.state.primary, !routing.state.isStandby, routing.state.operation?.kind != .bootstrap else {
            return .unknown
        }
        let timed = routing.reports[primary.node]
        guard table.primary != nil else {
            if !hasHeardOfLeader { return .unknown }
            if table.splitBrain { return .impossible(.splitBrain, since: nil) }
            // A lost machine is replaced seconds after its last word. One that still talks was well until routing.now.
            let silentSince = timed.flatMap { routing.now.since($0.at) > .seconds(1) ? $0.at : nil }
            switch routing.state.operation?.kind {
            case .switchover: return .impossible(.switchover, since: nil)
            case .failover: return .impossible(.failover, since: silentSince)
            default: return primary.phase == .serving ? .impossible(.noContact, since: nil) : .impossible(.noPrimary, since: silentSince)
            }
        }
        guard let report = timed?.report, let facts = report.facts, facts.server == nil else { return .possible }
        // Just after a start the server runs and was not asked yet.
        let isDown = report.guardStatus.map { $0.postmasterPID == nil } ?? false
        return isDown || facts.sqlError != nil ? .impossible(.serverDown, since: nil) : .possible
    }

    private static func look(routing: RoutingView) -> ClusterHistory.Look {
        var nodes: [NodeName: HistorySeries.Sample] = [:]
        for node in routing.state.dataNodes {
            guard let timed = routing.reports[node.name], routing.now.since(timed.at) <= .seconds(2),
                let server = timed.report.facts?.server
            else {
                continue
            }
            let lag = node.name == routing.state.primary?.node ? nil : routing.lagBytes(node.name)
            nodes[node.name] = HistorySeries.Sample(lagBytes: lag, sessions: server.connections)
        }
        let primary = routing.state.primary.flatMap { $0.phase == .serving ? $0.node : nil }
        let isHeard = primary.map { nodes[$0] != nil } ?? false
        return ClusterHistory.Look(
            primary: primary, transactions: isHeard ? primary.flatMap { routing.reports[$0]?.report.facts?.server?.transactions } : nil,
            nodes: nodes)
    }
}
