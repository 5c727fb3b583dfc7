import ClusterModel

/// DE1 to DE6, DE12: when the primary is to be replaced or restarted.
extension FailoverPolicy {
    /// A failure of the primary replaces a switchover that has not promoted anybody yet, instead of waiting for its limits.
    mutating func watchPrimary(during operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        switch (operation.kind, operation.phase) {
        case (_, .settle), (.switchover, .checkpoint), (.switchover, .hold), (.standbyDemote, .checkpoint): watchPrimary(c, &d)
        case (.switchover, .stop), (.switchover, .undo), (.standbyDemote, .stop), (.standbyDemote, .undo):
            guard let primary = c.state.primary, primary.phase == .serving else { return }
            watchLease(primary, c, &d)
        default: break
        }
    }

    mutating func watchPrimary(_ c: PolicyContext, _ d: inout PolicyDecision) {
        if let barrier = c.state.barrier, c.state.operation == nil, c.state.primary?.phase != .assigned {
            return appointAccepted(barrier, c, &d)
        }
        guard let primary = c.state.primary else {
            appointFirst(c, &d)
            return
        }
        switch primary.phase {
        case .ended:
            startFailover(c, &d, ["DE2", "LE8"], "the last primary \"\(primary.node)\" has released its lease")
        case .assigned:
            if c.state.operation == nil {
                d.propose(.abandonAssignment(token: primary.token, reason: "the promotion has no running operation"), ["SE10"])
            }
        case .serving: watchServing(primary, c, &d)
        }
    }

    private mutating func watchServing(_ primary: PrimaryRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        let report = c.fresh(primary.node)
        if let wait = UnloggedStop.watch(c, &d) {
            memory.explanation = wait
        } else if let report, report.hasStoppedUnderLease {
            afterCrash(primary, report, c, &d)
        } else if watchLease(primary, c, &d) {
            return
        } else if let status = report?.guardStatus, status.state == .armed, status.postmasterPID != nil {
            startFailover(c, &d, ["D32"], "the server of \"\(primary.node)\" runs as a standby under its lease")
        } else if memory.racesReplay == primary.token, report != nil, hasPromptAlternative(to: primary, c) {
            startFailover(c, &d, ["DE1", "SE18"], "the postmaster on \"\(primary.node)\" ended unexpectedly, and its recovery is not over")
        } else if let fault = diskFault(of: primary, report, c) {
            failOverIfAnotherNodeIsWell(from: primary, rules: ["DE4", "DE6", "D64"], reason: fault, c, &d)
        } else if let silence = silence(of: primary, report, c) {
            failOverIfAnotherNodeIsWell(from: primary, rules: ["DE3"], reason: silence, c, &d)
        }
    }

    private mutating func failOverIfAnotherNodeIsWell(
        from primary: PrimaryRecord, rules: [String], reason: String, _ c: PolicyContext, _ d: inout PolicyDecision
    ) {
        if alternatives(to: primary.node, c).contains(where: { memory.successors.isWell($0, now: c.now) }) {
            startFailover(c, &d, rules, reason)
        } else {
            memory.explanation = "\(rules[0]): \(reason), but no other node is better off"
        }
    }

    /// DE12. A replacement also cites DE3, which makes the old primary the last choice.
    mutating func remedyRefusedLogins(_ c: PolicyContext, _ d: inout PolicyDecision) {
        let step: LoginRemedy.Step? = LoginRemedy(context: c).step { (primary: PrimaryRecord) -> Bool in
            hasProvableAlternative(to: primary, c)
                && alternatives(to: primary.node, c).contains { memory.successors.isWell($0, now: c.now) }
        }
        switch step {
        case .restart(let directive): d.propose(.publishDirective(directive), ["DE12"])
        case .replace(let reason): startFailover(c, &d, ["DE12", "DE3"], reason)
        case .explain(let text): if c.state.operation == nil, memory.explanation.isEmpty { memory.explanation = text }
        case nil: break
        }
    }

    /// DE4, DE6: an I/O error counts at once, a stall after `failover.disk_stall_timeout`.
    private func diskFault(of primary: PrimaryRecord, _ report: NodeReport?, _ c: PolicyContext) -> String? {
        guard let since = memory.storageBadSince else { return nil }
        if report?.facts?.storage == .broken { return "the disk of \"\(primary.node)\" fails" }
        return c.now.since(since) + StorageHealth.stallThreshold >= settings.diskStallTimeout
            ? "the disk of \"\(primary.node)\" stalls" : nil
    }

    /// DE3: a failing check alone proves nothing for long, since a busy server fails it as well. It takes three witnesses to say sooner
    /// that a server hangs: the check, its processes, which neither work nor take a connection, and the replicas, to which no WAL comes.
    ///
    /// A postmaster that was stopped alone leaves a working server behind, to which nobody new can connect: the kernel says so itself.
    private func silence(of primary: PrimaryRecord, _ report: NodeReport?, _ c: PolicyContext) -> String? {
        if report?.facts?.isPostmasterStopped == true {
            return "the postmaster on \"\(primary.node)\" was stopped by a signal, and accepts no connections"
        }
        guard let since = memory.unresponsiveSince else { return nil }
        if c.now.since(since) >= settings.unresponsiveAfter, !waitsForProgress(of: primary, report, c) {
            return "PostgreSQL on \"\(primary.node)\" has not answered for \(settings.unresponsiveAfter.inMilliseconds / 1000) s"
        }
        guard let still = report?.facts?.stillMilliseconds, Duration.milliseconds(still) >= settings.hangsAfter,
            c.now.since(memory.heardAt) >= settings.hangsAfter,
            memory.primaryStalledAt.map({ c.now.since($0) >= settings.hangsAfter }) ?? true
        else { return nil }
        return "PostgreSQL on \"\(primary.node)\" hangs: its processes are idle, and no replica receives WAL"
    }

    /// A shutdown checkpoint is waited for while it advances. So is crash recovery, unless a replica can take over without loss.
    private func waitsForProgress(of primary: PrimaryRecord, _ report: NodeReport?, _ c: PolicyContext) -> Bool {
        guard let progressAt: ClockStamp = memory.primaryProgressAt, c.now.since(progressAt) < settings.unresponsiveAfter else {
            return false
        }
        let isPlanned: Bool = report?.guardStatus?.state == .stopping || c.state.openRestart(of: primary) != nil
        return isPlanned || settings.onPostmasterCrash == .restart || !hasProvableAlternative(to: primary, c)
    }

    /// - Returns: whether the primary is without a lease.
    @discardableResult
    private mutating func watchLease(_ primary: PrimaryRecord, _ c: PolicyContext, _ d: inout PolicyDecision) -> Bool {
        if let status = c.fresh(primary.node)?.guardStatus, status.incarnation != primary.guardIncarnation {
            startFailover(c, &d, ["LE5", "LE8"], "the guard of \"\(primary.node)\" was restarted")
            return true
        }
        // Requests that arrive while no grant gets back would keep the lease from expiring.
        let getsNoGrant = memory.suspendedSince.map { c.now.since($0) >= .milliseconds(c.state.leases.waitMilliseconds) } ?? false
        guard getsNoGrant || c.ledger.hasExpired(primary.token, state: c.state, now: c.now) else {
            memory.expiredSince = nil
            if memory.suspendedSince != nil {
                memory.explanation = "LE13: the primary \"\(primary.node)\" is suspended and asks for its lease"
            }
            return memory.suspendedSince != nil
        }
        let since = memory.expiredSince ?? c.now
        memory.expiredSince = since
        let reason = "the lease of \"\(primary.node)\" has ended"
        // A failover that can promote nobody would only kill a suspended primary that may still return.
        if c.now.since(since) < settings.suspensionTimeout, let obstacle = memory.successors.obstacleToFailover(from: primary.node, c) {
            memory.explanation = "DE2: \(reason), but \(obstacle); waiting for the primary to return"
        } else if c.now.since(since) >= settings.confirmationPeriod {
            startFailover(c, &d, ["DE2", "LE8"], reason)
        }
        return true
    }

    /// DE1: promote when somebody else can be proven lossless and would commit at once, else restart in place. The replicas replay
    /// meanwhile, and whoever is ready first takes over.
    private mutating func afterCrash(
        _ primary: PrimaryRecord, _ report: NodeReport, _ c: PolicyContext, _ d: inout PolicyDecision
    ) {
        let crashedFor = memory.crashSince.map { c.now.since($0) } ?? .zero
        if c.state.openRestart(of: primary) != nil, crashedFor < settings.primaryStartTimeout {
            d.orders[primary.node] = .restartInPlace(primary.token)
            return
        }
        guard c.state.paused == nil else { return }
        let restartFailed = crashedFor >= settings.primaryStartTimeout || memory.crashes.count >= 3
        let mayPromote =
            switch settings.onPostmasterCrash {
            case .promote: true
            case .restart: restartFailed
            case .auto: restartFailed || hasPromptAlternative(to: primary, c)
            }
        if !mayPromote, settings.onPostmasterCrash == .auto, hasProvableAlternative(to: primary, c) { memory.racesReplay = primary.token }
        if mayPromote, hasAlternative(to: primary.node, c) {
            startFailover(c, &d, ["DE1"], "the postmaster on \"\(primary.node)\" ended unexpectedly")
        } else {
            d.orders[primary.node] = .restartInPlace(primary.token)
        }
    }

    /// Another node that could be promoted if it pledges.
    func hasAlternative(to primary: NodeName, _ c: PolicyContext) -> Bool { !alternatives(to: primary, c).isEmpty }

    private func alternatives(to primary: NodeName, _ c: PolicyContext) -> [NodeName] {
        c.state.possibleSuccessors(of: primary).filter { node in
            guard let report = c.fresh(node.name), let facts = report.facts, !facts.refusesSessions, report.unfitToLead == nil else {
                return false
            }
            return facts.server?.isInRecovery == true && facts.readiness?.difference == nil
        }.map(\.name)
    }

    private func hasPromptAlternative(to primary: PrimaryRecord, _ c: PolicyContext) -> Bool {
        hasProvableAlternative(to: primary, c)
            && ReplayForecast.isTakeoverBrief(by: alternatives(to: primary.node, c), from: primary.node, c)
    }

    /// Whether enough members of the synchronous set answer at all, so that their pledges will cover every rule; without
    /// synchronous replication the crashed server's own end of WAL has to be reached.
    private func hasProvableAlternative(to primary: PrimaryRecord, _ c: PolicyContext) -> Bool {
        guard c.state.synchronous.mode != .off, !c.state.synchronous.degraded else {
            guard let end = c.fresh(primary.node)?.stopped?.end else { return false }
            return c.state.dataNodes.filter(c.state.sitePlacement.mayTakeOver).contains { node in
                guard node.name != primary.node, let position = c.fresh(node.name)?.position else { return false }
                return position >= end
            }
        }
        let isCovered = c.state.synchronous.rules.allSatisfy { rule in
            let silent = rule.members.filter { c.fresh($0.node)?.facts?.server == nil }.count
            return silent < rule.required
        }
        return isCovered && !isAheadOfCandidates(primary.node, c)
    }

    /// Commits waited for a node that may not take over, and who may has less than it.
    private func isAheadOfCandidates(_ primary: NodeName, _ c: PolicyContext) -> Bool {
        let awaited = Set(c.state.synchronous.rules.flatMap(\.members).map(\.node))
        let others = c.state.dataNodes.filter { $0.name != primary }
        let mayTakeOver = c.state.sitePlacement.mayTakeOver
        let barred = others.filter { !mayTakeOver($0) && awaited.contains($0.name) }.compactMap { c.fresh($0.name)?.position }.max()
        guard let barred else { return false }
        let best = others.filter(mayTakeOver).compactMap { c.fresh($0.name)?.position }.max()
        return best.map { $0 < barred } ?? true
    }

    mutating func startFailover(_ c: PolicyContext, _ d: inout PolicyDecision, _ rules: [String], _ why: String) {
        guard c.state.paused == nil else {
            memory.explanation = "D65: automatic failover is paused; \(why)"
            return
        }
        var record = OperationRecord(
            id: "op-\(c.nextIndex)", kind: .failover, phase: .pledge, from: c.state.primary?.node, to: nil,
            fromToken: c.state.primary?.token ?? .never, ballot: c.state.lastToken.next, isAutomatic: true)
        record.detail = why
        record.lsn = c.state.lastKnownEnd(of: record, c.reports, lostAt: c.now)
        d.propose(.startOperation(record), rules)
    }

    /// AG5: the bootstrapping node's data becomes the cluster's, with token 1.
    private mutating func appointFirst(_ c: PolicyContext, _ d: inout PolicyDecision) {
        guard c.state.lastToken == .never, c.state.operation == nil else { return }
        for node in c.state.dataNodes {
            guard let report = c.fresh(node.name), let data = report.foundingData, let guardStatus = report.guardStatus else { continue }
            guard c.state.systemIdentifier != nil else {
                d.propose(.setSystemIdentifier(data.systemIdentifier, timeline: data.timeline), ["AG5"])
                return
            }
            guard c.state.systemIdentifier == data.systemIdentifier else { continue }
            var record = OperationRecord(
                id: "op-\(c.nextIndex)", kind: .bootstrap, phase: .pledge, from: nil, to: node.name,
                fromToken: .never, ballot: c.state.lastToken.next, isAutomatic: true)
            // P01: a running standby was put there by somebody: it is not promoted before `failover` asks for it, also when
            // it was restarted meanwhile.
            let waits = guardStatus.isAdopted == true || report.facts?.server?.foundInRecovery == true
            guard guardStatus.state == .primary || !waits else { continue }
            if let unfit = report.unfitToLead {
                memory.explanation = unfit
                continue
            }
            record.detail = guardStatus.state != .primary ? "first primary" : "the running server becomes the first primary"
            d.propose(.startOperation(record), ["AG5", "LE8"])
            return
        }
    }
}
