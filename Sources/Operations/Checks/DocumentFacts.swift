import ClusterModel

/// Reads `ClusterFacts` from a state document, which may be live, recorded by any version, patched by a test case or simulated.
package struct DocumentFacts {
    private let state: StatePlace

    package init(document: JSONValue) { state = StatePlace(document) }

    package var facts: ClusterFacts {
        var facts = ClusterFacts()
        facts.nodes = (state.list("nodes") ?? []).compactMap(facts(of:))
        if let name = state.string("primary.name").flatMap({ NodeName($0) }) {
            let hasEnded: Bool = state.find("primary.lease_holder") == nil || state.node(name.rawValue)?.isTrue("fenced") == true
            facts.primary = (name, state.isTrue("primary.verified") ? .serving : hasEnded ? .ended : .assigned)
        }
        facts.operation = operations.first { !isJob($0) }.map { (active: StatePlace) -> ClusterFacts.Operation in
            ClusterFacts.Operation(
                id: active.string("id") ?? "", kind: active.name, phase: active.string("phase") ?? "",
                from: active.string("from").flatMap { NodeName($0) }, to: active.string("to").flatMap { NodeName($0) },
                isAutomatic: active.isTrue("automatic"))
        }
        facts.hasRestartHold = state.isTrue("restart_hold.active")
        facts.isPaused = state.isTrue("paused.active")
        facts.synchronousMode = state.string("synchronous.mode") ?? "off"
        facts.isSynchronousModeAutomatic = state.isTrue("synchronous.automatic")
        facts.synchronousCount = Int(state.find("synchronous.wanted")?.integer ?? 1)
        let unsettled: [StatePlace] = state.list("synchronous.unsettled_rules") ?? []
        facts.rules = unsettled.compactMap { rule(at: $0, primary: $0.string("primary")) }
        if let present = state.find("synchronous").flatMap({ rule(at: StatePlace($0), primary: state.string("primary.name")) }) {
            facts.rules.append(present)
        }
        facts.sitePolicy = sitePolicy
        facts.upstream = state.isTrue("standby.active") ? "another cluster" : nil
        return facts
    }

    func facts(of node: StatePlace) -> ClusterFacts.Node? {
        guard let name = node.string("name").flatMap({ NodeName($0) }) else { return nil }
        var facts = ClusterFacts.Node(name: name, assessment: assessment(of: node))
        facts.isWitness = node.string("role") == "witness"
        facts.isDrained = node.isTrue("drained")
        facts.isVoter = node.string("raft.suffrage") == "voter"
        facts.isInContact = node.isTrue("raft.reachable") || node.isTrue("reachable")
        facts.isStreaming = node.isTrue("streaming")
        facts.isTaggedNostream = node.isTrue("tags.nostream")
        facts.site = node.string("site")
        facts.isTaggedNosync = node.isTrue("tags.nosync")
        facts.taggedUpstream = node.string("tags.replicatefrom").flatMap { NodeName($0) }
        facts.failoverPriority = Int(node.find("tags.failover_priority")?.integer ?? 1)
        facts.position = node.string("lsn").flatMap { LSN($0) }
        facts.lagBytes = node.find("lag_bytes")?.integer.flatMap { UInt64(exactly: $0) } ?? 0
        facts.isReplayPaused = node.isTrue("replay_paused")
        facts.longestTransactionSeconds = node.find("longest_transaction_seconds")?.decimal ?? 0
        facts.isBaseBackupRunning = node.isTrue("base_backup_running")
        facts.job = operations.first { isJob($0) && $0.string("to") == name.rawValue }.map { ($0.string("id") ?? "", $0.name) }
        return facts
    }

    private func rule(at place: StatePlace, primary: String?) -> ClusterFacts.Rule? {
        guard let primary = primary.flatMap({ NodeName($0) }) else { return nil }
        return ClusterFacts.Rule(
            primary: primary, required: Int(place.find("required")?.integer ?? 0),
            members: texts(place.find("members")).compactMap { NodeName($0) })
    }

    private var sitePolicy: SitePolicy {
        var policy = SitePolicy()
        policy.synchronous = state.string("site_policy.synchronous").flatMap(SitePolicy.Synchronous.init) ?? .any
        policy.ranking = texts(state.find("site_policy.ranking"))
        policy.manual = texts(state.find("site_policy.manual"))
        policy.cascade = state.isTrue("site_policy.cascade")
        return policy
    }

    private func texts(_ list: JSONValue?) -> [String] { list?.elements?.compactMap(\.string) ?? [] }

    private var operations: [StatePlace] { state.list("operations.active") ?? [] }

    /// Without its node, as in documents of version 1.0.0, a job counts against every node.
    private func isJob(_ active: StatePlace) -> Bool { ["node.reinit", "node.restart"].contains(active.name) && active.find("to") != nil }

    private func assessment(of node: StatePlace) -> NodeAssessment {
        let isKnown: Bool = node.find("assessment") != nil
        let isUp: Bool = !node.isFalse("reachable") && node.string("state") != "unreachable"
        var assessment = NodeAssessment(standing: node.string("assessment.standing") ?? (node.isTrue("fenced") ? "fenced" : "ready"))
        assessment.barred = node.isTrue(isKnown ? "assessment.barred" : "tags.nofailover")
        assessment.reporting = isKnown ? node.isTrue("assessment.reporting") : isUp
        let role: String? = node.string("role") == "primary" ? "primary" : "standby"
        assessment.serverRole = isKnown ? node.string("assessment.server_role") : isUp && node.isTrue("healthy") ? role : nil
        assessment.suspended = node.isTrue("assessment.suspended")
        assessment.unverifiedData = node.isTrue("assessment.unverified_data")
        assessment.unfitReason = node.string("assessment.unfit_reason")
        assessment.slotObstacle = node.string("assessment.slot_obstacle")
        assessment.restartObstacle = node.string("assessment.restart_obstacle")
        assessment.takeoverObstacle = node.string("assessment.takeover_obstacle")
        assessment.difference = node.string("assessment.difference")
        assessment.unloggedRelations = node.string("assessment.unlogged_relations")
        // A live replica that streams is unhealthy only while it is suspended, so a test case has said this.
        if node.isFalse("healthy"), node.isTrue("streaming"), !assessment.suspended {
            assessment.unfitReason = assessment.unfitReason ?? "it is not healthy"
        }
        return assessment
    }
}
