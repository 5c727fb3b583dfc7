import ClusterModel

/// The synchronous standbys of a cluster that is being taken over from another HA manager. Commits keep waiting for them until enough
/// of them have joined for a rule of this cluster (decision 0056).
package struct InheritedStandbys: Sendable, Codable, Hashable {
    package var nodes: [NodeName]
    /// How many of them confirm a commit.
    package var required: Int

    package init(nodes: [NodeName], required: Int) {
        self.nodes = nodes
        self.required = required
    }

    /// Until the cluster's own mode is turned on, unless the operator wants none.
    func applies(to synchronous: SynchronousRecord) -> Bool { synchronous.mode == .off && synchronous.configured != .off }

    /// The value of `synchronous_standby_names`. A replica changes its `application_name` when it joins, so each is listed under both.
    ///
    /// - Safety: It is never counted twice, because both of its connections need the same replication slot.
    /// - Parameter cluster: nil if there is none yet.
    package func standbyNames(cluster: ClusterID?) -> String {
        let joined: [String] = cluster.map { id in nodes.map { applicationName(cluster: id, node: $0) } } ?? []
        return "ANY \(required) (\((nodes.map(\.rawValue) + joined).map { "\"\($0)\"" }.joined(separator: ", ")))"
    }
}
