import ClusterModel

/// AG26: how far former primaries are known to have written. A logical consumer may have read as far.
enum FormerPrimaryPosition {
    /// Of the last primary that served, and of abandoned promotions since.
    ///
    /// Its latest report is not enough: that has no position once the server has stopped, and a restarted Raft leader may have none.
    static func highestReported(state: ClusterState, reports: [NodeName: TimedReport], pledges: [NodeName: Pledge]) -> LSN? {
        // Data from before a restore can have the same timeline number.
        let currentData = Set(state.dataNodes.compactMap(\.dataID))
        let stored = pledges.values.flatMap { $0.knownPositions ?? [] }.filter { currentData.contains($0.dataID) }.map(\.position)
        let positions = reports.values.compactMap(\.lastPrimaryPosition) + stored
        return positions.filter { $0.timeline >= state.lastServedTimeline?.timeline ?? state.lastTimeline }.map(\.lsn).max()
    }

    /// From the reports and pledges in recent loss certificates.
    ///
    /// The promotion of the last primary that served counts too, because its WAL gap may not have reached a replica.
    static func highestCertified(in state: ClusterState) -> LSN? {
        guard let served = state.lastServedTimeline else { return nil }
        let certificates = state.certificates.filter { $0.newToken >= served.token }
        let pledged = certificates.flatMap { certificate in
            let replacedTimeline = certificate.newToken == served.token ? served.parent : served.timeline
            return certificate.answers.filter { $0.position.timeline >= replacedTimeline }.map(\.position.lsn)
        }
        return (certificates.compactMap(\.lastKnownPrimaryLSN) + pledged).max()
    }
}
