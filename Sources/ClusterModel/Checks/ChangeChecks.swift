/// The checks before an operator's change. The Raft leader, dry runs, runbook plans and named checks all use these.
package struct ChangeChecks: Sendable {
    package let facts: ClusterFacts

    package init(facts: ClusterFacts) { self.facts = facts }

    // MARK: Changes of the primary

    /// - Parameter target: nil if no replica could be chosen.
    package func reviewSwitchover(_ review: inout ChangeReview, target: NodeName?, maxLagBytes: UInt64?, maxTransactionSeconds: Double?) {
        if let refusal = standbyRefusal { return review.ask("one_primary", refusal) }
        guard let serving = facts.primary, serving.phase == .serving, let primary = facts.node(named: serving.name) else {
            return review.ask("one_primary", false, or: "there is no running primary", "see `pgbastion status`; you may need a failover")
        }
        review.ask("no_operation_in_progress", facts.operation?.isSettling == false ? operationInProgress : nil)
        guard let target else { return review.ask("node.is_replica", false, or: "no replica can take over", "see `pgbastion status`") }
        let objection: BastionError? = objection(toPromoting: target)
        review.ask(["node.is_replica", "node.healthy"], objection)
        guard objection == nil, let replica = facts.node(named: target) else { return }
        review.target = target
        guard primary.assessment.serverRole != nil else {
            return review.ask("node.healthy", false, or: "the primary \"\(primary.name)\" does not report", "see `pgbastion status`")
        }
        review.ask("replica.caught_up", replica.lagObjection(limit: SizeValue(bytes: maxLagBytes ?? 10 << 20)))
        review.ask("replay_running", replica.replayObjection)
        review.ask("no_long_transaction", primary.transactionObjection(limitSeconds: maxTransactionSeconds ?? 15))
        review.ask("no_base_backup", primary.baseBackupObjection)
        if let busy = replica.jobObjection ?? primary.jobObjection { review.ask("no_operation_in_progress", busy) }
        if facts.hasRestartHold {
            review.ask("no_operation_in_progress", false, or: "a restart hold is active", "wait for the daemon to come back")
        }
        review.ask("replica.has_logical_slots", replica.slotObjection)
        review.ask("replica.can_take_over", replica.takeoverObjection)
        reviewUnloggedData(&review, overridable: false)
    }

    /// AG28. Only the commands for an emergency can override it: a switchover or demotion checks again after the shutdown.
    package func reviewUnloggedData(_ review: inout ChangeReview, overridable: Bool) {
        guard let names = facts.primary.flatMap({ facts.node(named: $0.name) })?.assessment.unloggedRelations else { return }
        review.ask(UnloggedData.checkID, UnloggedData.refusal(names: names, overridable: overridable))
    }

    /// The replicas among which a switchover without a target chooses.
    package var switchoverCandidates: [ClusterFacts.Node] {
        let all: [ClusterFacts.Node] = facts.nodes.filter { (node: ClusterFacts.Node) -> Bool in
            !node.isWitness && node.name != facts.primary?.name && node.assessment.standing == "ready" && !node.assessment.barred
                && !node.isDrained && node.isStreaming && node.assessment.unfitReason == nil
        }
        let allowed: [ClusterFacts.Node] = all.filter { !facts.needsOperator(for: $0) }
        let ready: [ClusterFacts.Node] = allowed.filter { $0.assessment.takeoverObstacle == nil }
        return inBestSite(ready.isEmpty ? allowed : ready)
    }

    /// SE15: those of `nodes` that are in the primary's site, or else in the best of the others. None is in a manual site.
    package func inBestSite(_ nodes: [ClusterFacts.Node]) -> [ClusterFacts.Node] {
        func rank(_ node: ClusterFacts.Node) -> Int { facts.sitePolicy.rank(of: node.site, primarySite: facts.primarySite) }
        let allowed: [ClusterFacts.Node] = nodes.filter { !facts.needsOperator(for: $0) }
        let best: Int? = allowed.map(rank).min()
        return allowed.filter { rank($0) == best }
    }

    /// The node that `--site` stands for: the primary if it serves there, else the site's best replica.
    package func target(inSite site: String) throws(BastionError) -> NodeName {
        if let missing = facts.objection(toSite: site) { throw missing }
        let members: [ClusterFacts.Node] = facts.nodes.filter { $0.site == site }
        if let primary = members.first(where: { facts.isPrimary($0.name) && $0.assessment.serverRole == "primary" }) { return primary.name }
        func merit(_ node: ClusterFacts.Node) -> (Int, Int, LSN, Int) {
            (node.assessment.takeoverObstacle == nil ? 1 : 0, node.isStreaming ? 1 : 0, node.position ?? .zero, node.failoverPriority)
        }
        if let best = members.filter({ objection(toPromoting: $0.name) == nil }).max(by: { merit($0) < merit($1) }) { return best.name }
        let reasons: String = members.compactMap { objection(toPromoting: $0.name)?.checks.first?.actual }.joined(separator: "; ")
        throw .refusal("node.is_replica", "no node in site \"\(site)\" can take over: \(reasons)", "see `pgbastion status`")
    }

    /// Leaves out `loss_within_limit`, which needs the positions that only the Raft leader has.
    package func reviewFailover(_ review: inout ChangeReview, target: NodeName?, acceptsUnverifiedData: Bool) {
        if let refusal = standbyRefusal { return review.ask("one_primary", refusal) }
        review.ask("no_operation_in_progress", mayStartFailover ? nil : operationInProgress)
        guard let primary = facts.primary else { return }
        reviewUnloggedData(&review, overridable: true)
        if let target {
            review.ask(["node.is_replica", "node.healthy"], objection(toPromoting: target, acceptsUnverifiedData: acceptsUnverifiedData))
            if let node = facts.node(named: target), node.assessment.difference != nil {
                review.ask("replica.can_take_over", node.takeoverObjection)
            }
            return
        }
        // Without a primary to lose, the cluster keeps looking for one.
        let isServing: Bool = primary.phase == .serving && facts.node(named: primary.name)?.assessment.serverRole == "primary"
        let hasSuccessor: Bool = facts.nodes.contains {
            objection(toPromoting: $0.name) == nil && $0.assessment.difference == nil && !facts.needsOperator(for: $0)
        }
        review.ask("node.is_replica", hasSuccessor || !isServing, or: "no replica can be promoted", "see `pgbastion status`")
    }

    private var mayStartFailover: Bool {
        guard let running = facts.operation, !running.isSettling else { return true }
        return running.isWaitingForProof || (running.kind == "switchover" && running.phase != "promote")
    }

    /// Why a node cannot become the primary; nil when nothing is known against it.
    package func objection(toPromoting name: NodeName, acceptsUnverifiedData: Bool = false) -> BastionError? {
        guard let node = facts.node(named: name) else { return notFound(name) }
        let assessment: NodeAssessment = node.assessment
        guard !node.isWitness, !facts.isPrimary(name) else { return .refusal("node.is_replica", "node \"\(name)\" is not a replica") }
        guard !assessment.barred else {
            let tag: NodeTag = node.isTaggedNostream ? .nostream : .nofailover
            return .refusal("node.healthy", "node \"\(name)\" is tagged \(tag)", "allow it with `pgbastion node tag \(name) \(tag)=false`")
        }
        guard assessment.standing == "ready" || (acceptsUnverifiedData && assessment.unverifiedData), !node.isDrained else {
            let reason: String = assessment.standing == "ready" ? "drained" : assessment.standing
            return .refusal("node.healthy", "node \"\(name)\" is not a candidate (\(reason))", "see `pgbastion status`")
        }
        if let silence = node.reportObjection { return silence }
        if let reason = assessment.unfitReason {
            return .refusal("node.healthy", "node \"\(name)\" refuses promotion: \(reason)", "see `pgbastion doctor`")
        }
        guard assessment.suspended else { return nil }
        return .refusal("node.healthy", "the postmaster of node \"\(name)\" was stopped by a signal", "resume it there: kill -CONT PID")
    }

    // MARK: Changes of one node

    package func reviewDrain(_ review: inout ChangeReview, node: ClusterFacts.Node) {
        review.ask("node.not_primary", primaryObjection(to: node.name))
        let isNext: Bool = facts.operation?.to == node.name && facts.operation?.isSettling == false
        review.ask("no_operation_in_progress", isNext ? operationInProgress : nil)
    }

    package func reviewFence(_ review: inout ChangeReview, node: ClusterFacts.Node) {
        review.ask("node.has_data", !node.isWitness, or: "node \"\(node.name)\" is a witness and never writable")
        if facts.isPrimary(node.name) { reviewUnloggedData(&review, overridable: true) }
        guard let running = facts.operation, running.involves(node.name) else { return }
        review.ask("no_operation_in_progress", running.allowsFence ? nil : operationInProgress)
    }

    package func reviewRestart(_ review: inout ChangeReview, node: ClusterFacts.Node) {
        guard !node.isWitness else {
            return review.ask("node.has_data", false, or: "node \"\(node.name)\" is a witness and has no PostgreSQL")
        }
        review.ask("no_operation_in_progress", facts.operation?.isSettling == false ? operationInProgress : node.jobObjection)
        review.ask("node.healthy", node.reportObjection)
        review.ask("node.can_restart", node.restartObjection)
    }

    package func reviewReinitialization(_ review: inout ChangeReview, node: ClusterFacts.Node) {
        let witness: BastionError = .refusal("node.not_primary", "node \"\(node.name)\" is a witness and has no PostgreSQL")
        review.ask("node.not_primary", node.isWitness ? witness : primaryObjection(to: node.name))
        review.ask("node.healthy", facts.primary?.phase == .serving || facts.upstream != nil, or: "there is no primary to copy from")
        review.ask("no_operation_in_progress", node.jobObjection)
        reviewReplicasLeft(&review, without: node.name)
    }

    /// - Parameter movesPrimary: `peer remove` was told to move the primary first.
    package func reviewRemoval(_ review: inout ChangeReview, node: ClusterFacts.Node, force: Bool, movesPrimary: Bool) {
        if node.isVoter, facts.nodes.count(where: \.isVoter) == 1 {
            let refusal = BastionError(.onlyVoter, "node \"\(node.name)\" is the last voter", detail: "Nothing was changed")
            return review.ask("membership.removal_safe", refusal)
        }
        review.ask("node.not_primary", force || movesPrimary ? nil : objection(toRemoving: node.name, isOverridable: true))
        review.ask("membership.removal_safe", force ? nil : quorumObjection(without: node))
        if !force { reviewReplicasLeft(&review, without: node.name) }
    }

    /// D20. Asked only where commits wait for several replicas: a cluster with one has always allowed these changes.
    package func reviewReplicasLeft(_ review: inout ChangeReview, without name: NodeName) {
        guard facts.strictReplicaCount > 1 else { return }
        let objection: BastionError? = replicaShortage(without: name).map {
            .refusal("synchronous.replicas_left", $0, "add a replica or lower synchronous.node_count first", overridable: true)
        }
        review.ask("synchronous.replicas_left", objection)
    }

    /// Why commits would block without this replica; nil if they would not, or block already.
    package func replicaShortage(without name: NodeName) -> String? {
        let confirming: [NodeName] = facts.nodes.filter { $0.isStreaming && $0.mayConfirm(under: facts.primary?.name) }.map(\.name)
        guard facts.strictReplicaCount > 1, confirming.count == facts.strictReplicaCount, confirming.contains(name) else { return nil }
        return "commits wait for \(facts.strictReplicaCount) replicas in mode strict, and would block without \"\(name)\""
    }

    /// What `RemoveNode` would reject, found before the membership changes.
    package func objection(toRemoving name: NodeName, isOverridable: Bool = false) -> BastionError? {
        let isNamed: Bool = facts.operation.map { $0.from == name || ($0.to == name && !$0.isSettling) } ?? false
        return primaryObjection(to: name, isOverridable: isOverridable) ?? (isNamed ? operationInProgress : nil)
    }

    package func quorumObjection(without node: ClusterFacts.Node) -> BastionError? {
        let others: [ClusterFacts.Node] = facts.nodes.filter { $0.isVoter && $0.name != node.name }
        let answering: Int = others.count(where: \.isInContact)
        guard node.isVoter, answering * 2 <= others.count else { return nil }
        return .refusal(
            "membership.removal_safe", "without \"\(node.name)\" only \(answering) of \(others.count) voters answer",
            "bring the others back first", overridable: true)
    }

    package func primaryObjection(to name: NodeName, isOverridable: Bool = false) -> BastionError? {
        guard facts.isPrimary(name) else { return nil }
        return .refusal(
            "node.not_primary", "node \"\(name)\" is the primary", "run `pgbastion switchover` first", overridable: isOverridable)
    }

    // MARK: Refusals

    package var operationInProgress: BastionError {
        let id: String = facts.operation?.id ?? ""
        return BastionError(
            .locked, "operation \(id) (\(facts.operation?.kind ?? "")) is in progress", hint: "wait with `pgbastion op wait \(id)`",
            checks: [FailedCheck(id: "no_operation_in_progress", actual: "operation \(id) is in progress")],
            operationID: facts.operation?.id)
    }

    package func notFound(_ name: NodeName) -> BastionError {
        let members: [String] = facts.nodes.map(\.name.rawValue)
        return BastionError(
            .notFound, "node \"\(name)\" is not a member of the cluster", detail: "members: \(members.joined(separator: ", "))",
            hint: "see `pgbastion peer list`")
    }

    private var standbyRefusal: BastionError? {
        facts.upstream.map {
            .refusal("one_primary", "this cluster follows \($0) and has no primary of its own", "`pgbastion standby promote` ends that")
        }
    }
}

/// The checks that look at one node alone. nil: the check passes.
extension ClusterFacts.Node {
    package func lagObjection(limit: SizeValue) -> BastionError? {
        guard isStreaming else {
            return .refusal(
                "replica.caught_up", "replica \"\(name)\" is not streaming", "wait with `pgbastion wait streaming,node=\(name)`")
        }
        guard lagBytes > limit.bytes else { return nil }
        return .refusal(
            "replica.caught_up", "replica \"\(name)\" is \(SizeValue(bytes: lagBytes)) behind, the limit is \(limit)",
            "wait with `pgbastion wait 'lag<=\(limit.bytes),node=\(name)'`, allow it with --max-lag", overridable: true)
    }

    package var replayObjection: BastionError? { isReplayPaused ? .refusal("replay_running", "replay is paused on \"\(name)\"") : nil }

    package func transactionObjection(limitSeconds: Double) -> BastionError? {
        guard longestTransactionSeconds > limitSeconds else { return nil }
        return .refusal(
            "no_long_transaction",
            "a transaction has run for \(DecimalText.age(longestTransactionSeconds)), the limit is \(DurationValue(.seconds(limitSeconds)))",
            "wait for it, allow it with --max-transaction", overridable: true)
    }

    package var baseBackupObjection: BastionError? {
        guard isBaseBackupRunning else { return nil }
        return .refusal(
            "no_base_backup", "a base backup is running on the primary", "wait for it; the change would abort it", overridable: true)
    }

    package var jobObjection: BastionError? {
        guard let job else { return nil }
        let what: String = "node \"\(name)\" is busy with \(job.kind)"
        return BastionError(
            .locked, what, hint: "wait with `pgbastion op wait \(job.id)`",
            checks: [FailedCheck(id: "no_operation_in_progress", actual: what)],
            operationID: job.id)
    }

    /// AG26: a slot that cannot be synchronized to the new primary is lost to its consumer.
    var slotObjection: BastionError? {
        assessment.slotObstacle.map { .refusal("replica.has_logical_slots", $0, "see `pgbastion replication slots`", overridable: true) }
    }

    package var takeoverObjection: BastionError? {
        assessment.takeoverObstacle.map {
            .refusal("replica.can_take_over", "replica \"\(name)\" is not ready to take over: \($0)", "correct that", overridable: true)
        }
    }

    package var restartObjection: BastionError? {
        assessment.restartObstacle.map {
            .refusal("node.can_restart", "PostgreSQL on \"\(name)\" would not start again: \($0)", "correct that", overridable: true)
        }
    }

    var reportObjection: BastionError? {
        assessment.reporting ? nil : .refusal("node.healthy", "node \"\(name)\" does not report", "see `pgbastion status`")
    }
}
