import ClusterModel

/// RA11: the nodes that an operator has removed. A reset gives a node a new member ID, so its name and address are what keeps it out.
///
/// It is in no archive or digest of the state (`ArchivedState`), because version 1.2.0 does not record it.
package struct RemovedNodes: Sendable, Codable, Hashable {
    private struct Node: Sendable, Codable, Hashable {
        var name: NodeName
        var host: String
        var port: Int

        func matches(name: NodeName, host: String, port: Int) -> Bool { self.name == name || (self.host == host && self.port == port) }
    }

    private static let check: String = "node.not_removed"

    /// Oldest first.
    private var nodes: [Node]

    init(adding record: NodeRecord, to others: RemovedNodes?) {
        nodes = (others?.nodes ?? []) + [Node(name: record.name, host: record.host, port: record.raftPort)]
        nodes.keepNewest(ClusterState.Caps.tombstones)
    }

    /// nil if no other is left.
    func forgetting(_ record: NodeRecord) -> RemovedNodes? {
        var rest: RemovedNodes = self
        rest.nodes.removeAll { $0.matches(name: record.name, host: record.host, port: record.raftPort) }
        return rest.nodes.isEmpty ? nil : rest
    }

    /// For a node that asks to join by itself.
    package func refusal(of name: NodeName, host: String, port: Int) -> BastionError? {
        nodes.last { $0.matches(name: name, host: host, port: port) }.map { node in
            let address: String = (host.contains(":") ? "[\(host)]" : host) + ":\(port)"
            return .refusal(
                Self.check, "node \"\(node.name)\" was removed from the cluster",
                "to let it back in, run on a member: `pgbastion peer add \(name) \(address)`")
        }
    }

    package static func isRefusal(_ error: BastionError) -> Bool { error.checks.contains { $0.id == check } }
}
