import ClusterModel

/// What tags (`node tag`, `node.tags`) may have done to the cluster.
extension DiagnosisCheck {
    static let successors = [
        cluster(
            "cluster", "successor", .warning, asks: "another node is allowed by its tags to become the primary",
            hint: "allow one: `pgbastion node tag NODE nofailover=false`"
        ) { view in
            let others = view.nodes.filter { $0.kind == .data && $0.name != view.primary?.name }
            guard !others.isEmpty else { return .skipped("there is no other node with data") }
            let allowed = others.filter { !StateNode.Tags($0.tags?.unusual).nofailover }
            return allowed.isEmpty
                ? .fail("\(others.map(\.name.rawValue).joined(separator: ", ")) may not take over: nofailover or failover_priority=0")
                : .ok(allowed.map(\.name.rawValue).joined(separator: ", "))
        }
    ]

    static let upstreams = [
        cluster(
            "replication", "upstreams", .warning, asks: "replicas stream from the node that replicatefrom names",
            hint: "correct it with `pgbastion node tag NODE replicatefrom=OTHER`"
        ) { view in
            let told = view.nodes.compactMap { node -> (node: NodeView, source: String)? in
                guard node.kind == .data, node.name != view.primary?.name, node.isReplayingArchive != true else { return nil }
                return (node.tags?.unusual?.replicatefrom).map { (node: node, source: $0) }
            }
            let wrong = told.compactMap { node, source -> String? in
                guard view.nodes.contains(where: { $0.name.rawValue == source && $0.kind == .data }) else {
                    return "\(node.name) should follow \(source), which is not a data node"
                }
                guard let upstream = node.upstream, upstream.rawValue != source else { return nil }
                return "\(node.name) should follow \(source) but follows \(upstream)"
            }
            return wrong.isEmpty
                ? .ok(told.isEmpty ? "no replica cascades" : count(told.count, "replica") + " configured to cascade")
                : .fail(wrong.joined(separator: ", "))
        }
    ]
}
