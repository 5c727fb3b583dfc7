import ClusterModel

/// AG27: the data of the last primary is the result of a `pg_upgrade` that somebody ran by hand. Until an operator accepts it or
/// removes it, no node is promoted: all others have the old version.
package struct ManualUpgrade: Sendable, Hashable {
    package let node: NodeName
    /// nil if no other node reports data of this cluster.
    package let from: Int?
    package let data: DataVersion

    package init?(state: ClusterState, report: (NodeName) -> NodeReport?) {
        guard state.barrier == nil, !state.isStandby, let node = state.primary?.node, let facts = report(node)?.facts,
            facts.upgrade == nil, let data = facts.data, data.systemIdentifier != state.systemIdentifier,
            state.postgresUpgrade?.isObsolete(data: data) != true
        else { return nil }
        let others: [DataVersion] = state.dataNodes.compactMap { report($0.name)?.facts?.data }
        from = others.first { $0.systemIdentifier == state.systemIdentifier }?.major
        if let from {
            guard data.major > from else { return nil }
        } else {
            // Unlike `initdb`, `pg_upgrade` continues at the old WAL position.
            guard let control = facts.control, control.timeline.rawValue == 1,
                control.checkpointLSN > state.timelines.compactMap(\.forkLSN).last ?? .zero
            else { return nil }
        }
        self.node = node
        self.data = data
    }

    package var problem: String { "\"\(node)\" has data of PostgreSQL \(data.major), as after pg_upgrade, so no other node is promoted" }
    package var acceptCommand: String { "pgbastion resume --accept-primary \(node)" }
}
