import ClusterModel

/// SE8: the acknowledgement rule with which a new primary starts.
struct FirstRule {
    let token: FencingToken
    let primary: AckRule.Member
    let position: WALPosition
    let context: PolicyContext

    /// From the pledged nodes that can stream from the candidate (D22).
    func afterFailover(pledges: [NodeName: Pledge]) -> AckRule {
        rule(pledges: pledges) { (node: NodeRecord) -> Bool in
            guard let pledge = pledges[node.name], !pledge.isStopped, pledge.dataID == node.dataID else { return false }
            return pledge.position <= position && pledge.position.timeline == position.timeline
        }
    }

    /// From the replicas that are not ahead of the target.
    func afterSwitchover(from old: NodeName?) -> AckRule {
        rule { (node: NodeRecord) -> Bool in
            guard node.name != old, let report = context.fresh(node.name), report.facts?.server?.isInRecovery == true else { return false }
            return report.facts?.dataID == node.dataID && report.position.map { $0 <= position } == true
        }
    }

    private func rule(pledges: [NodeName: Pledge] = [:], canFollow: (NodeRecord) -> Bool) -> AckRule {
        let state: ClusterState = context.state
        let eligible: [NodeRecord] = state.dataNodes.filter { (node: NodeRecord) -> Bool in
            state.synchronous.mode != .off && node.name != primary.node && node.standing == .ready
                && state.mayBeSynchronous(node, under: primary.node)
        }
        func rule(of nodes: [NodeRecord]) -> AckRule {
            let members: [AckRule.Member] = nodes.map { AckRule.Member(node: $0.name, dataID: $0.dataID) }
            return SynchronousPolicy.initialRule(token: token, primary: primary, followers: members, state: state)
        }
        let followers: [NodeRecord] = eligible.filter(canFollow)
        let first: AckRule = rule(of: followers)
        // SE18: a replica streams only after it has replayed its WAL. A stopped one, such as the old primary, may be back sooner.
        // A pledge knows of WAL that has arrived since the last report.
        func replayTime(_ node: NodeName) -> Duration {
            let report: NodeReport? = context.fresh(node)
            return pledges[node].map { ReplayForecast.duration(of: $0, report: report) } ?? ReplayForecast.duration(of: report)
        }
        func isSlow(_ node: NodeName) -> Bool { replayTime(node) > replayTime(primary.node) + ReplayForecast.briefDuration }
        guard first.members.count(where: { !isSlow($0.node) }) < first.required else { return first }
        let others: [NodeRecord] = eligible.filter { !isSlow($0.name) && (canFollow($0) || context.fresh($0.name)?.stopped != nil) }
        let wider: AckRule = rule(of: others + followers.filter { isSlow($0.name) })
        return wider.required == first.required ? wider : first
    }
}
