import ClusterModel

/// The synchronous standbys of an adopted server, or of a cluster that is being taken over from another HA manager. Commits keep waiting
/// for them until enough replicas have joined for a rule of this cluster (decision 0056).
package struct InheritedStandbys: Sendable, Codable, Hashable {
    package var nodes: [NodeName]
    /// How many of them confirm a commit.
    package var required: Int
    /// `synchronous_standby_names` of an adopted server, whose standbys need not be nodes.
    package var adoptedNames: String?

    package init(nodes: [NodeName], required: Int) {
        self.nodes = nodes
        self.required = required
    }

    /// nil if the setting is empty.
    package init?(adoptedNames names: String) {
        guard names.contains(where: { !$0.isWhitespace }) else { return nil }
        // Source: `[FIRST|ANY] num_sync (names)`, or a bare list, which waits for one.
        let count: Substring? = names.prefixMatch(of: /\s*(?:first\s+|any\s+)?(\d+)\s*\(/.ignoresCase())?.1
        self.init(nodes: [], required: count.flatMap { Int($0) } ?? 1)
        adoptedNames = names
    }

    /// Until the cluster's own mode is turned on, unless the operator wants none.
    func applies(to synchronous: SynchronousRecord) -> Bool {
        guard synchronous.mode == .off, synchronous.configured != .off else { return false }
        // Any mode but `strict` is turned off again when the last replica is removed, and that must not bring these names back.
        return adoptedNames == nil || synchronous.configured == .strict || synchronous.generation <= 1
    }

    /// The value of `synchronous_standby_names`. A replica changes its `application_name` when it joins, so each is listed under both.
    ///
    /// - Safety: It is never counted twice, because both of its connections need the same replication slot.
    /// - Parameter cluster: nil if there is none yet.
    package func standbyNames(cluster: ClusterID?) -> String {
        if let adoptedNames { return adoptedNames }
        let joined: [String] = cluster.map { id in nodes.map { applicationName(cluster: id, node: $0) } } ?? []
        return "ANY \(required) (\((nodes.map(\.rawValue) + joined).map { "\"\($0)\"" }.joined(separator: ", ")))"
    }
}

extension AgentContext {
    /// What commits wait for until there is a cluster.
    var adoptedNames: String { inheritedStandbys?.adoptedNames ?? "" }
}
