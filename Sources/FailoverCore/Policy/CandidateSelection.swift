import ClusterModel

/// Whom to promote, and why the others lost (SE5, SE6). Pure: the same facts give the same choice.
package struct CandidateSelection: Sendable, Hashable {
    package struct Candidate: Sendable, Hashable {
        package var node: NodeRecord
        package var pledge: Pledge
        package var isLossless: Bool
        /// May be promoted although there is no proof (mode `off` within the limit, or an operator's allowance).
        package var isWithinAllowedLoss: Bool
        /// PR4: how much of the old primary's WAL it lacks; nil: unknown.
        package var missingBytes: UInt64?
        /// Its disk or server failed a moment ago: taken only when nobody else may be.
        package var isSuspect = false
        /// AG26: it has every logical slot of the last primary. false also when there is none.
        package var hasSlots = false
        /// Its readiness check found something that a primary needs. It is still better than no primary, or than losing commits.
        package var promotionObstacle: String?
        /// SE15: the lower, the better.
        package var siteRank: Int = 0
        /// SE18: how long it needs to replay its WAL.
        var replayTime: Duration = .zero
        var replayRank: Int { ReplayForecast.rank(of: replayTime) }
        var isReady: Bool { promotionObstacle == nil }
        var isCascading: Bool { node.tags.replicatefrom != nil }
    }

    /// Best first; only those that may be promoted.
    package var candidates: [Candidate] = []
    /// Node -> the rule and fact that forbid it.
    package var rejected: [NodeName: String] = [:]
    package var proof: LosslessProof

    package struct Question: Sendable {
        package var state: ClusterState
        package var pledges: [NodeName: Pledge]
        package var excluded: Set<NodeName>
        /// Nodes whose report is fresh and whose guard is there.
        package var reports: [NodeName: NodeReport]
        package var leader: NodeName?
        package var settings: PolicySettings
        /// The primary's last reported flush position, and whether that report is recent enough to count (SE6).
        package var lastPrimaryLSN: LSN?
        package var lastPrimaryReportIsRecent: Bool
        /// Nodes whose disk or server failed a moment ago (DE3, DE4). A stopped server proves nothing of its disk.
        package var suspects: Set<NodeName>
        /// The primary that a person wants to be rid of.
        package var replaced: NodeName?
        package init(
            state: ClusterState, pledges: [NodeName: Pledge], excluded: Set<NodeName>,
            reports: [NodeName: NodeReport], leader: NodeName?, settings: PolicySettings, lastPrimaryLSN: LSN?,
            lastPrimaryReportIsRecent: Bool, suspects: Set<NodeName> = []
        ) {
            self.state = state
            self.pledges = pledges
            self.excluded = excluded
            self.reports = reports
            self.leader = leader
            self.settings = settings
            self.lastPrimaryLSN = lastPrimaryLSN
            self.lastPrimaryReportIsRecent = lastPrimaryReportIsRecent
            self.suspects = suspects
        }
    }

    package init(_ q: Question) {
        let lineage = q.state.servedLineage
        proof = LosslessProof(state: q.state, pledges: q.pledges)
        for node in q.state.dataNodes {
            switch CandidateSelection.judge(node, q, proof, lineage) {
            case .success(let candidate): candidates.append(candidate)
            case .failure(let objection): rejected[node.name] = objection.text
            }
        }
        candidates.sort { CandidateSelection.isBetter($0, $1, leader: q.leader) }
        if let fixed = q.state.operation?.to, q.state.operation?.toIsFixed == true {
            for c in candidates where c.node.name != fixed { rejected[c.node.name] = "not the requested node" }
            candidates.removeAll { $0.node.name != fixed }
        }
    }

    struct Objection: Error { var text: String }

    private static func judge(
        _ node: NodeRecord, _ q: Question, _ proof: LosslessProof, _ lineage: Lineage?
    ) -> Result<Candidate, Objection> {
        func no(_ text: String) -> Result<Candidate, Objection> { .failure(Objection(text: text)) }
        if let manual = ManualUpgrade(state: q.state, report: { q.reports[$0] }) { return no("AG27: \(manual.problem)") }
        guard q.replaced != node.name else { return no("SE6: it is to be replaced") }
        guard !q.excluded.contains(node.name) else { return no("SE10: its promotion failed in this operation") }
        guard node.standing == .ready else { return no("SE5: standing \(node.standing.rawValue)") }
        guard !q.state.isBarred(node) else { return no("SE5: tagged \(node.tags.barringTag)") }
        if let manual = q.state.sitePlacement.objection(to: node) { return no(manual) }
        guard !node.drained else { return no("SE5: drained") }
        guard let pledge = q.pledges[node.name] else { return no("SE3: has not pledged") }
        guard pledge.storage == .healthy || pledge.storage == .full else { return no("DE4: storage \(pledge.storage.rawValue)") }
        guard !pledge.isReplayPaused else { return no("SE5: replay is paused") }
        guard let report = q.reports[node.name], report.guardStatus != nil else { return no("SE5: its guard does not report") }
        guard pledge.guardIncarnation.map({ $0 == report.guardStatus?.incarnation }) ?? true else {
            return no("SE12: it was restarted after its pledge, and has not confirmed its position")
        }
        guard !report.isStopping else { return no("SE5: its daemon is stopping") }
        if let unfit = report.unfitToLead { return no(unfit) }
        if q.state.operation?.toIsFixed != true, let differs = report.objectionByDifference(in: q.state) { return no(differs) }
        if let server = report.facts?.server, let expected = q.state.systemIdentifier, server.systemIdentifier != expected {
            return no("D60: its system identifier differs")
        }
        // SE1: the standing belongs to the data it was given for.
        guard pledge.dataID == node.dataID || q.state.lastToken == .never else {
            return no("SE5: its data was replaced and is not ready")
        }
        let lossless = proof.isLossless(pledge)
        guard q.state.mayContinueServed(pledge.position.timeline) else {
            return no("AG18: timeline \(pledge.position.timeline) is not in the lineage")
        }
        let isForced = q.state.operation?.toIsFixed == true && q.state.operation?.allowDataLossBytes == .max
        if !lossless, !isForced, let reached = proof.reverted[node.name] {
            return no("SE12: its data was reverted: its WAL ends at \(pledge.position.lsn) and had reached \(reached.lsn)")
        }
        if !lossless, !isForced, let served = lineage?.links.last?.timeline, pledge.position.timeline < served {
            return no("SE5: timeline \(pledge.position.timeline), the last primary served on \(served)")
        }
        let reached = proof.point(of: pledge) ?? pledge.position
        // The primary's last report is no bound, since it writes until its lease ends. Only mode `off` goes by it.
        let reported: LSN? = isForced || !q.state.synchronous.toleratesLoss ? nil : q.lastPrimaryLSN
        let loss = proof.bound.map { $0.timeline == reached.timeline ? $0.lsn - reached.lsn : nil } ?? reported.map { $0 - reached.lsn }
        let allowed = isAllowed(q, loss: loss ?? nil)
        guard lossless || allowed else { return no("D19: not proven lossless") }
        return .success(
            Candidate(
                node: node, pledge: pledge, isLossless: lossless, isWithinAllowedLoss: allowed,
                missingBytes: proof.missingBytes(of: pledge),
                // Whose postmaster stands still cannot be promoted.
                isSuspect: pledge.isStopped && q.suspects.contains(node.name) || report.facts?.refusesSessions == true,
                hasSlots: report.slotCopies(under: q.state.primary?.token)?.allSatisfy { $0.state == .ready } ?? false,
                promotionObstacle: report.promotionObstacle(in: q.state), siteRank: q.state.sitePlacement.rank(of: node),
                replayTime: ReplayForecast.duration(of: pledge, report: report)))
    }

    /// SE6: mode `off` within `failover.max_lag_threshold`, or what an operator allowed.
    private static func isAllowed(_ q: Question, loss: UInt64?) -> Bool {
        if let allowance = q.state.operation?.allowDataLossBytes {
            // An unlimited allowance covers an unknown loss as well.
            return loss.map { $0 <= allowance } ?? (allowance == .max)
        }
        guard q.state.synchronous.toleratesLoss, q.lastPrimaryReportIsRecent, let loss else { return false }
        return q.settings.maxLagBytes == 0 || loss <= q.settings.maxLagBytes
    }

    private static func isBetter(_ a: Candidate, _ b: Candidate, leader: NodeName?) -> Bool {
        // The last primary, which may only go on.
        if a.node.tags.nofailover != b.node.tags.nofailover { return b.node.tags.nofailover }
        if a.isSuspect != b.isSuspect { return b.isSuspect }
        if a.isLossless != b.isLossless { return a.isLossless }
        if a.isLossless, a.isReady != b.isReady { return a.isReady }
        // A running replica is promoted at once, a stopped server recovers first; nobody was promised what it has beyond the proof.
        if a.isLossless, a.pledge.isStopped != b.pledge.isStopped { return b.pledge.isStopped }
        if (a.pledge.storage == .full) != (b.pledge.storage == .full) { return b.pledge.storage == .full }
        if a.isLossless, a.hasSlots != b.hasSlots { return a.hasSlots }
        if a.isLossless, a.siteRank != b.siteRank { return a.siteRank < b.siteRank }
        if a.pledge.position != b.pledge.position { return a.pledge.position > b.pledge.position }
        if a.siteRank != b.siteRank { return a.siteRank < b.siteRank }
        if a.isReady != b.isReady { return a.isReady }
        if a.replayRank != b.replayRank { return a.replayRank < b.replayRank }
        if a.node.tags.priority != b.node.tags.priority { return a.node.tags.priority > b.node.tags.priority }
        if a.pledge.isStopped != b.pledge.isStopped { return b.pledge.isStopped }
        if a.isCascading != b.isCascading { return b.isCascading }
        if (a.node.name == leader) != (b.node.name == leader) { return b.node.name == leader }
        return a.node.name < b.node.name
    }
}

extension ClusterState {
    /// SE6: the end of the replaced primary's WAL as it reported it, for a loss that no answer proves. nil when the last report is so
    /// much older than the loss that it says nothing; a lease goes by before anybody knows of a loss.
    package func lastKnownEnd(of failover: OperationRecord, _ reports: [NodeName: TimedReport], lostAt: ClockStamp) -> LSN? {
        guard let last = failover.from.flatMap({ reports[$0] }),
            lostAt.since(last.at) < .seconds(10) + .milliseconds(leases.waitMilliseconds),
            // A server that does not answer, or was started as a standby, may have written much since it last said so.
            let server = last.report.facts?.server, !server.isInRecovery
        else { return nil }
        return server.flushLSN
    }

    /// The timeline of the last primary that served; nil before the first. Abandoned promotions do not count.
    package var lastServedTimeline: TimelineRecord? { timelines.last(where: \.hasServed) }

    package var servedLineage: Lineage? { lastServedTimeline.map { Lineage(of: $0.timeline, records: timelines) } }

    /// SE5, AG18: data on this timeline can become the next primary's: it is in the lineage, or belongs to a promotion that was
    /// given up after the last primary that served. Nothing was acknowledged elsewhere since.
    package func mayContinueServed(_ timeline: TimelineID) -> Bool {
        guard let lineage = servedLineage, let served = lineage.links.last?.timeline, !lineage.contains(timeline) else { return true }
        return timeline > served && Lineage(of: timeline, records: timelines).contains(served)
    }
}
