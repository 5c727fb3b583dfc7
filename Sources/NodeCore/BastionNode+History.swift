import ClusterModel
import FailoverCore
import RaftCore

/// What the node remembers of its cluster, noted at the end of a step from what it knows anyway.
extension BastionNode {
    mutating func remember() {
        if history == nil { history = ClusterHistory(now: now, wallTime: wallTime) }
        let writes = writes
        history?.note(writes, at: now)
        guard history?.isDue(at: now) == true else { return }
        let look = look
        history?.note(look, at: now)
    }

    package func memory(_ query: MemoryQuery, now: ClockStamp, wallTime: Int64) -> ClusterMemory? {
        history?.memory(query, now: now, wallTime: wallTime)
    }

    /// What this node's proxy offers to those who want to write, and whether the server behind it runs.
    private var writes: ClusterHistory.Writes {
        // A standby cluster takes no writes, and a new one has had none yet.
        guard let table = publisher.route, let primary = state.primary, !state.isStandby, state.operation?.kind != .bootstrap else {
            return .unknown
        }
        let timed = reports[primary.node]
        guard table.primary != nil else {
            // Nothing was heard since this daemon began.
            if raft.leader == nil, leadership.lastContact == nil { return .unknown }
            if table.splitBrain { return .impossible(.splitBrain, since: nil) }
            // A lost machine is replaced seconds after its last word. One that still talks was well until now.
            let silentSince = timed.flatMap { now.since($0.at) > .seconds(1) ? $0.at : nil }
            switch state.operation?.kind {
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

    private var look: ClusterHistory.Look {
        let routing = routingView
        var nodes: [NodeName: HistorySeries.Sample] = [:]
        for node in state.dataNodes {
            guard let timed = reports[node.name], now.since(timed.at) <= .seconds(2), let server = timed.report.facts?.server else {
                continue
            }
            let lag = node.name == state.primary?.node ? nil : routing.lagBytes(node.name)
            nodes[node.name] = HistorySeries.Sample(lagBytes: lag, sessions: server.connections)
        }
        let primary = state.primary.flatMap { $0.phase == .serving ? $0.node : nil }
        let isHeard = primary.map { nodes[$0] != nil } ?? false
        return ClusterHistory.Look(
            primary: primary, transactions: isHeard ? primary.flatMap { reports[$0]?.report.facts?.server?.transactions } : nil,
            nodes: nodes)
    }
}
