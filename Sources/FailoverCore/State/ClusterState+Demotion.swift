import ClusterModel

/// What an operator asked of a demotion.
package struct DemotionOrder: Sendable, Codable, Hashable {
    package var upstream: StandbyUpstream
    /// The other cluster is known to lack some of this one's WAL.
    package var acceptsDivergence: Bool

    package init(upstream: StandbyUpstream, acceptsDivergence: Bool) {
        self.upstream = upstream
        self.acceptsDivergence = acceptsDivergence
    }
}

/// How a cluster with a primary became a standby cluster.
package struct DemotionRecord: Sendable, Codable, Hashable {
    /// The last primary, and where its WAL ended.
    package var node: NodeName
    package var end: WALPosition
    /// Data directories with WAL that the followed cluster will never have. They follow nobody until an operator replaces them.
    package var divergedData: [DataID]
}

extension ClusterState {
    /// A standby cluster that had a primary. LE8: that primary released the last token.
    package var isDemoted: Bool { isStandby && standby?.demotion != nil }

    package func hasDiverged(data: DataID?) -> Bool { isDemoted && standby?.demotion?.divergedData.contains { $0 == data } == true }

    /// Leaves the state of a cluster that was created as a standby cluster, except that tokens and timeline numbers go on.
    mutating func demoteCluster(operationID: String, end: WALPosition, divergence: String?, at time: Int64) throws(Rejection) {
        guard let running = operation, running.id == operationID, running.kind == .standbyDemote, running.phase == .stop,
            let order = running.demotion
        else { throw Rejection("D37", "no demotion is in phase stop") }
        guard let last = primary, last.released != nil else { throw Rejection("LE8", "token \(lastToken) is not released") }
        var record: StandbyRecord = StandbyRecord(upstream: order.upstream)
        record.source = last.node
        record.demotion = DemotionRecord(node: last.node, end: end, divergedData: divergence == nil ? [] : dataNodes.compactMap(\.dataID))
        standby = record
        primary = nil
        leases.mode = .timed
        // The other cluster continues the history, and may reuse the numbers of promotions that were abandoned here.
        timelines = []
        synchronous.rules = []
        synchronous.mode = .off
        synchronous.modeUntilSettled = nil
        synchronous.generation += 1
        secrets?.passwords = nil
        operation?.phase = .settle
        operation?.lsn = end.lsn
        let follows: String = "this cluster is a standby of \(order.upstream.address)"
        let message: String =
            divergence.map { "\(follows), but has diverged: \($0); replace each node's data with `pgbastion node reinit NODE`" }
            ?? "\(follows), which has all its WAL (up to \(end.lsn))"
        try finishOperation(operationID, divergence == nil || order.acceptsDivergence ? .succeeded : .failed, message, at: time)
    }
}
