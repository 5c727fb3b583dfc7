import ClusterModel

/// AG26: how far the last primary that served is known to have written, from reports made before it failed.
///
/// Its latest report is not enough: that has no position once the server has stopped, and a restarted Raft leader may have none.
enum ReportedPrimaryPosition {
    static func highest(state: ClusterState, reports: [NodeName: TimedReport], pledges: [NodeName: Pledge]) -> LSN? {
        // Data from before a restore can have the same timeline number.
        let currentData = Set(state.dataNodes.compactMap(\.dataID))
        let stored = pledges.values.flatMap { $0.knownPositions ?? [] }.filter { currentData.contains($0.dataID) }.map(\.position)
        let positions = reports.values.compactMap(\.lastPrimaryPosition) + stored
        return positions.filter { $0.timeline == state.lastServedTimeline?.timeline }.map(\.lsn).max()
    }
}
