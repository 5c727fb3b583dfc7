import ClusterModel

/// SE4: the bound that a position must reach so that no acknowledged commit is lost, from pledges.
package struct LosslessProof: Sendable, Hashable {
    /// nil when some rule is not covered by the answers.
    package var bound: WALPosition?
    /// Why a rule is not covered, per rule, for `explain`.
    package var missing: [String]
    /// SE12: nodes whose data lacks WAL that it once had, with the position it had reached. They count as silent.
    package let reverted: [NodeName: WALPosition]
    private var rules: [AckRule]
    /// Per rule: the position that must be reached; nil: not covered.
    private var covers: [WALPosition?]
    private var lineage: Lineage?
    /// Where the WAL of the last primary ends; nil unless it has answered as fenced.
    private var primaryEnd: WALPosition?

    /// - Parameters:
    ///   - rules: All rules in force or not yet settled; a proof must cover every one (SE2).
    ///   - pledges: The valid answers by node.
    ///   - lineage: Of the last primary that served; an answer on another timeline counts where that one left it.
    ///   - forks: Where the timeline of each token that served begins, within the lineage.
    package init(
        rules: [AckRule], pledges: [NodeName: Pledge], lineage: Lineage?, forks: [FencingToken: WALPosition] = [:]
    ) {
        self.rules = rules
        self.lineage = lineage
        missing = []
        covers = []
        let reverted = RevertedData.find(in: pledges, rules: rules, lineage: lineage)
        self.reverted = reverted
        let pledges = pledges.filter { reverted[$0.key] == nil }
        for (i, rule) in rules.enumerated() {
            let byPrimary = coveredByPrimary(rules[i...], pledges)
            let bySet = coveredBySet(rule, pledges)
            let byFork = forks.filter { $0.key > rule.token }.values.min()
            let cover = [byPrimary, bySet, byFork].compactMap { $0 }.min()
            covers.append(cover)
            guard cover == nil else { continue }
            let silent = rule.members.count - positions(of: rule, pledges).count
            missing.append(
                "rule of token \(rule.token): primary \"\(rule.primary.node)\" has not confirmed its shutdown, and "
                    + "\(silent) of \(rule.members.count) synchronous standbys do not report (k = \(rule.required))")
        }
        bound = missing.isEmpty ? covers.compactMap { $0 }.max() : nil
        primaryEnd = coveredByPrimary(rules.suffix(1), pledges)
    }

    /// PR4: how much of the last primary's WAL the node lacks; nil: unknown.
    ///
    /// The bound does not tell, because any session may commit without waiting for a replica.
    package func missingBytes(of answer: Pledge) -> UInt64? {
        if reverted[answer.node] == nil, rules.last?.primary == AckRule.Member(node: answer.node, dataID: answer.dataID) { return 0 }
        guard let primaryEnd, let point = point(of: answer) else { return nil }
        return point >= primaryEnd ? 0 : point.timeline == primaryEnd.timeline ? primaryEnd.lsn - point.lsn : nil
    }

    /// Whether the node that gave this answer has everything that was acknowledged.
    ///
    /// The primary of a rule, or of a later one, with the data it had then, has it all by itself, also when it runs as a
    /// standby and its answer is behind the end of its own WAL: recovery replays that WAL before a promotion ends.
    package func isLossless(_ answer: Pledge) -> Bool {
        guard !rules.isEmpty else { return false }
        let point = point(of: answer)
        return rules.indices.allSatisfy { i in
            if let cover = covers[i], let point, point >= cover { return true }
            guard reverted[answer.node] == nil else { return false }
            return rules[i...].contains { $0.primary.node == answer.node && $0.primary.dataID == answer.dataID }
        }
    }

    /// The proof that a failover in this state needs.
    ///
    /// A later primary that served was appointed with everything that was acknowledged under the rules before its own, which
    /// are still in the list: whoever has the WAL up to the fork, on its timeline or its parent's, has all of that.
    package init(state: ClusterState, pledges: [NodeName: Pledge]) {
        let lineage = state.servedLineage
        var forks: [FencingToken: WALPosition] = [:]
        for record in state.timelines where lineage?.contains(record.timeline) == true {
            forks[record.token] = record.forkLSN.map { WALPosition(timeline: record.timeline, lsn: $0) }
        }
        let rules = state.synchronous.rules
        self.init(rules: rules.isEmpty ? state.firstRule : rules, pledges: pledges, lineage: lineage, forks: forks)
    }

    /// (a) The primary of the rule or of a later one answered as fenced, with the data it had then.
    private func coveredByPrimary(_ rules: ArraySlice<AckRule>, _ pledges: [NodeName: Pledge]) -> WALPosition? {
        rules.compactMap { rule in
            guard let answer = pledges[rule.primary.node], answer.isStopped, answer.dataID == rule.primary.dataID else {
                return nil
            }
            // Without a place in the lineage its end is only reached by itself.
            return point(of: answer) ?? answer.position
        }.min()
    }

    /// (b) With u < k silent members, the (k-u)-th highest answer: a position that was acknowledged reached k members, so
    /// at least k-u of the answers.
    private func coveredBySet(_ rule: AckRule, _ pledges: [NodeName: Pledge]) -> WALPosition? {
        guard rule.required > 0 else { return nil }
        let positions = positions(of: rule, pledges)
        let silent = rule.members.count - positions.count
        guard silent < rule.required else { return nil }
        let rank = rule.required - silent
        return rank <= positions.count ? positions[rank - 1] : nil
    }

    /// What the members of the rule answered, highest first; who is missing counts as silent.
    private func positions(of rule: AckRule, _ pledges: [NodeName: Pledge]) -> [WALPosition] {
        rule.members.compactMap { member in
            guard let answer = pledges[member.node], answer.dataID == member.dataID else { return nil }
            return point(of: answer)
        }.sorted(by: >)
    }

    /// How far the answer reaches in the lineage; nil: not known.
    package func point(of answer: Pledge) -> WALPosition? {
        guard let lineage else { return answer.position }
        return lineage.newestPoint(of: answer)
    }
}

extension ClusterState {
    /// The first primary of all was appointed with everything there was. When it is given up before it served, its rule goes with it,
    /// and it is still the one that has everything.
    fileprivate var firstRule: [AckRule] {
        guard barrier == nil, let primary, primary.phase == .ended, lastServedTimeline == nil,
            let node = nodes[primary.node], node.memberID == primary.memberID
        else { return [] }
        return [AckRule(token: primary.token, primary: .init(node: node.name, dataID: node.dataID), members: [], required: 0)]
    }
}
