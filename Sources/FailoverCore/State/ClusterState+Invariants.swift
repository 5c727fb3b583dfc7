import ClusterModel

/// What every state says of itself, whichever entries led to it (docs/protocol.md#the-committed-state). `BastionNode` asks after
/// every entry in debug builds, and so does every simulated run.
extension ClusterState {
    /// The first sentence that is not true; nil: all of them are.
    ///
    /// - Parameter before: The state that one entry made this one of.
    package func brokenInvariant(after before: ClusterState) -> String? {
        brokenStep(from: before) ?? brokenNodes ?? brokenPrimary ?? brokenTerms ?? brokenOperation ?? brokenRules ?? brokenLimit
    }

    /// Numbers that tell old from new only grow, and an appointment that has ended does not come back.
    private func brokenStep(from before: ClusterState) -> String? {
        guard lastToken >= before.lastToken else { return "the token fell from \(before.lastToken) to \(lastToken)" }
        guard lastTimeline >= before.lastTimeline else { return "the timeline fell from \(before.lastTimeline) to \(lastTimeline)" }
        guard synchronous.generation >= before.synchronous.generation else { return "the generation of the synchronous set fell" }
        guard cluster?.features ?? 0 >= before.cluster?.features ?? 0 else { return "the feature level fell (RA20)" }
        guard featureLevel >= before.featureLevel else { return "the committed feature level fell (RA20)" }
        guard cluster?.programs ?? 0 >= before.cluster?.programs ?? 0 else { return "the level of programs fell (RA20)" }
        guard let former = before.primary, let primary else { return nil }
        if former.token == primary.token {
            return former.phase == .ended && primary.phase != .ended ? "token \(primary.token) came back after its end" : nil
        }
        return former.phase == .ended ? nil : "token \(primary.token) was assigned before \(former.token) had ended (LE6)"
    }

    private var brokenNodes: String? {
        var members: Set<MemberID> = []
        for (name, node) in nodes {
            guard node.name == name else { return "\(node.name) is registered as \(name)" }
            guard node.fence == nil || node.standing == .fenced else { return "\(name) has a fence and stands at \(node.standing)" }
            guard node.followsItsTags else { return "the tags of \(name) are not what its file and commands say" }
            guard !node.isFormerMember else { continue }
            guard members.insert(node.memberID).inserted else { return "two nodes have the member id of \(name)" }
            guard !tombstones.contains(node.memberID) else { return "\(name) was removed and is a member (D67)" }
        }
        return nil
    }

    private var brokenPrimary: String? {
        guard let primary else { return hold == nil ? nil : "there is a hold and no primary" }
        guard primary.token == lastToken else { return "the primary has token \(primary.token), the last one was \(lastToken)" }
        guard primary.timeline <= lastTimeline else {
            return "the primary is on timeline \(primary.timeline), the last one was \(lastTimeline)"
        }
        guard primary.released == nil || primary.phase == .ended else { return "token \(primary.token) is released and goes on" }
        guard let hold else { return nil }
        return hold.token == primary.token ? nil : "a hold of token \(hold.token) outlived it"
    }

    /// LE12: whoever waits for the end of a lease waits at least as long as it lasts.
    private var brokenTerms: String? {
        guard leases.waitMilliseconds >= leases.durationMilliseconds else {
            return "leases last \(leases.durationMilliseconds) ms, their end is waited for \(leases.waitMilliseconds) ms"
        }
        return leases.mode == .timed || dataNodes.count <= 1 ? nil : "the lease has no end, and there are \(dataNodes.count) data nodes"
    }

    /// Pledges answer the ballot, which becomes the token: it is the next one until then, and the last one from then on.
    private var brokenOperation: String? {
        guard let operation, operation.phase != .settle else { return nil }
        let expected = operation.phase == .promote ? lastToken : lastToken.next
        return operation.ballot == expected
            ? nil : "operation \(operation.id) in phase \(operation.phase) has ballot \(operation.ballot), not \(expected)"
    }

    /// SE1: what a serving primary acknowledges is covered by the rule in force.
    private var brokenRules: String? {
        guard let primary, primary.phase == .serving else { return nil }
        return synchronous.current?.token == primary.token ? nil : "token \(primary.token) serves without a rule of its own"
    }

    private var brokenLimit: String? {
        let lists: [(name: String, count: Int, limit: Int)] = [
            ("nodes", nodes.count, Caps.nodes), ("tombstones", tombstones.count, Caps.tombstones),
            ("finished operations", finished.count, Caps.finished), ("directives", directives.count, Caps.directives),
            ("timelines", timelines.count, Caps.timelines), ("certificates", certificates.count, Caps.certificates),
            ("decisions", decisions.count, Caps.decisions), ("rules", synchronous.rules.count, Caps.ackRules),
            ("repeated requests", idempotency.count, Caps.idempotency),
        ]
        return lists.first { $0.count > $0.limit }.map { "\($0.count) \($0.name), at most \($0.limit) are kept" }
    }
}
