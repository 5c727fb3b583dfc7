import ClusterModel

/// What nodes are allowed and meant to do (`node.tags`, `node tag`).
extension ClusterState {
    mutating func setFileTags(_ node: NodeName, _ memberID: MemberID, _ values: NodeTagValues) throws(Rejection) {
        guard nodes[node]?.memberID == memberID else {
            throw Rejection("CS4", "node \"\(node)\" is not registered with this member id")
        }
        nodes[node]?.take(file: values)
    }

    mutating func tagNode(
        _ node: NodeName, _ memberID: MemberID, _ set: NodeTagValues, _ removed: [NodeTag]
    ) throws(Rejection) {
        guard let record = nodes[node], record.memberID == memberID, record.kind == .data else {
            throw Rejection("CS4", "node \"\(node)\" is not a registered data node with this member id")
        }
        let changed = record.tagged(set, removed)
        if let source = changed.tags.replicatefrom, source != record.tags.replicatefrom,
            let objection = objection(to: source, asUpstreamOf: node)
        {
            throw Rejection("replicatefrom.possible", objection)
        }
        nodes[node] = changed
    }

    // MARK: Taking over

    /// SE5: a node that may not take over is still the way on for what it served last, when nobody else has everything.
    package func isBarred(_ node: NodeRecord) -> Bool { node.tags.nofailover && lastServedTimeline?.node != node.name }

    /// Whether another node than the present primary and `node` may take over.
    package func hasSuccessor(besides node: NodeName?) -> Bool {
        let present = primary?.phase == .ended ? nil : primary?.node
        return dataNodes.contains { $0.name != node && $0.name != present && !$0.tags.nofailover }
    }

    /// Tags do not apply in a standby cluster.
    package func isTaggedNostream(_ node: NodeName) -> Bool { !isStandby && nodes[node]?.tags.nostream == true }

    // MARK: Following another replica

    /// AG25, SE16: the replica that `node` is to stream from when `root` is the primary; nil: from the primary itself.
    package func wantedUpstream(of node: NodeName, under root: NodeName) -> NodeName? {
        taggedUpstream(of: node, under: root) ?? nodes[node].flatMap { sitePlacement.relay(for: $0, under: root) }
    }

    /// As `replicatefrom` says. What files say may name nobody, or go in a circle.
    package func taggedUpstream(of node: NodeName, under root: NodeName) -> NodeName? {
        guard node != root, let source = nodes[node]?.tags.replicatefrom, source != root else { return nil }
        guard !isTaggedNostream(node), !isTaggedNostream(source) else { return nil }
        var passed: Set = [node]
        var next = source
        while next != root {
            guard passed.insert(next).inserted, let record = nodes[next], record.kind == .data, !record.isFormerMember else { return nil }
            guard let further = record.tags.replicatefrom else { return source }
            next = further
        }
        return source
    }

    /// Why `node` cannot be told to stream from `source`; nil: it can.
    package func objection(to source: NodeName, asUpstreamOf node: NodeName) -> String? {
        guard source != node else { return "node \"\(node)\" cannot stream from itself" }
        guard let record = nodes[source], record.kind == .data, !record.isFormerMember else {
            return "there is no data node \"\(source)\" in the cluster"
        }
        guard !isTaggedNostream(source) else { return "node \"\(source)\" is tagged nostream, and keeps no slots for others" }
        var chain = [node, source]
        while let next = chain.last.flatMap({ nodes[$0]?.tags.replicatefrom }) {
            let isKnown = chain.contains(next)
            chain.append(next)
            if next == node { return "that is a circle: \(chain.map(\.rawValue).joined(separator: " from "))" }
            if isKnown { break }
        }
        return nil
    }

    /// SE7: commits may wait for the node when `root` is the primary: no tag makes it stream from another replica.
    package func mayBeSynchronous(_ node: NodeRecord, under root: NodeName) -> Bool {
        !node.tags.nosync && taggedUpstream(of: node.name, under: root) == nil
    }

    /// The node whose server sends to this one.
    package func sender(to server: ServerFacts?) -> NodeName? {
        guard let receiver = server?.receiver else { return nil }
        return dataNodes.first { $0.postgresPort == receiver.port && ($0.host == receiver.host || receiver.host == nil) }?.name
    }
}

extension NodeRecord {
    /// As it is when a command sets and removes these.
    package func tagged(_ set: NodeTagValues, _ removed: [NodeTag]) -> NodeRecord {
        var result = self
        var ordered = (orderedTags ?? NodeTagValues()).overlaid(by: set)
        for tag in removed { ordered.set(tag, to: nil) }
        result.orderedTags = ordered == NodeTagValues() ? nil : ordered
        result.tags = NodeTags(file: fileTags, ordered: result.orderedTags)
        return result
    }

    mutating func take(file values: NodeTagValues) {
        fileTags = values == NodeTagValues() ? nil : values
        tags = NodeTags(file: fileTags, ordered: orderedTags)
    }

    /// The same member was registered again.
    mutating func keepTags(of known: NodeRecord) {
        guard known.fileTags != nil || known.orderedTags != nil else { return }
        (tags, fileTags, orderedTags) = (known.tags, known.fileTags, known.orderedTags)
    }

    /// By who said them.
    package var saidTags: NodeTagsView { NodeTagsView(file: fileTags, ordered: orderedTags) }

    var followsItsTags: Bool {
        (fileTags == nil && orderedTags == nil) || tags == NodeTags(file: fileTags, ordered: orderedTags)
    }
}

extension NodeTags {
    /// What counts when a node's file and a command say this.
    package init(file: NodeTagValues?, ordered: NodeTagValues?) {
        self.init()
        guard let values = NodeTagsView(file: file, ordered: ordered).unusual else { return }
        nofailover = values.neverTakesOver
        priority = 100 * (values.failoverPriority ?? 1)
        nosync = values.neverSynchronous
        syncPriority = values.syncPriority
        noloadbalance = values.noloadbalance == true
        clonefrom = values.clonefrom == true
        replicatefrom = values.replicatefrom.flatMap { NodeName($0) }
        nostream = values.nostream
    }
}
