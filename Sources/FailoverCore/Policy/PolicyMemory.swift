import ClusterModel

/// What a leader has seen in its own term; lost with the leadership, never needed for safety.
struct PolicyMemory: Sendable {
    var wantsTimedLease = false
    var explanation = ""
    /// Answers to the ballot of the running operation.
    private(set) var pledges: [NodeName: Pledge] = [:]
    private(set) var pledgeArrivals: [NodeName: ClockStamp] = [:]
    private var ballot = FencingToken.never
    var pledgesAskedAt: ClockStamp?
    var provenSince: ClockStamp?
    var fetch: WALFetchAttempt = WALFetchAttempt()
    /// Nodes whose promotion failed in the running operation (SE10).
    var excluded: Set<NodeName> = []
    /// When the running operation entered its phase, as this leader saw it.
    private(set) var phaseSince: ClockStamp?
    private var phaseKey = ""
    private var operationID = ""
    /// When the work of the present phase last advanced, and the last replay position seen during a promotion.
    var progressAt: ClockStamp?
    var progressLSN: LSN?
    /// The old primary of the running switchover was seen stopped without a shutdown checkpoint.
    var wasShutdownForced: Bool = false
    var switchoverSlots: SwitchoverSlotWatch = SwitchoverSlotWatch()
    var catchUp: CatchUpWatch = CatchUpWatch()
    /// DE1: the crashed server of this token is restarted only because the replicas have much to replay.
    var racesReplay: FencingToken?
    /// When the recovery or the shutdown checkpoint of the serving primary last advanced.
    private(set) var primaryProgressAt: ClockStamp?
    private var copiedBytes: [NodeName: UInt64] = [:]
    /// Replicas seen not streaming from the primary.
    private(set) var lostSince: [NodeName: ClockStamp] = [:]
    private var stalledStreams: StalledStreamWatch = StalledStreamWatch()
    private(set) var oneDataNodeSince: ClockStamp?
    private(set) var unresponsiveSince: ClockStamp?
    /// When WAL last arrived at a replica, as far as this leader saw.
    private(set) var heardAt = ClockStamp(raw: 0, suspended: 0)
    private var received: [NodeName: WALPosition] = [:]
    private(set) var storageBadSince: ClockStamp?
    /// When the primary's disk was last seen stalled.
    private(set) var primaryStalledAt: ClockStamp?
    /// Since when the primary reports that it is suspended (LE13).
    private(set) var suspendedSince: ClockStamp?
    private(set) var successors: SuccessorWatch = SuccessorWatch()
    /// When a running server's disk last gave a bad result.
    private var diskFailedAt: [NodeName: ClockStamp] = [:]
    private(set) var pausedSince: (id: String, at: ClockStamp)?
    private(set) var holdSince: (id: UInt64, at: ClockStamp)?
    /// Since when leases are granted for less than expiry still waits for (LE12).
    private(set) var shorterSince: ClockStamp?
    /// When an open directive was first seen, or when its node last made progress.
    private(set) var directivesSince: [String: ClockStamp] = [:]
    private(set) var crashSince: ClockStamp?
    private(set) var crashes: [ClockStamp] = []
    var expiredSince: ClockStamp?
    var secondWriters: SecondWriterWatch = SecondWriterWatch()
    /// The node that should stream from the followed cluster and cannot, since when.
    var lostSource: (node: NodeName, since: ClockStamp)?

    func countsTime(_ state: ClusterState) -> Bool {
        let isIncomplete = state.synchronous.current?.members.contains { lostSince[$0.node] != nil } ?? false
        return isIncomplete
            || [unresponsiveSince, storageBadSince, suspendedSince, crashSince, expiredSince, shorterSince].contains { $0 != nil }
    }

    mutating func receive(_ pledge: Pledge, now: ClockStamp) {
        guard pledge.ballot == ballot else { return }
        pledges[pledge.node] = fetch.withoutFetchedPositions(pledge)
        if pledgeArrivals[pledge.node] == nil { pledgeArrivals[pledge.node] = now }
    }

    mutating func observe(_ c: PolicyContext) {
        observeOperation(c)
        observeReplicas(c)
        observeArrivals(c)
        observePrimary(c)
        observeDisks(c)
        successors.observe(c)
        observeSource(c)
        let single = c.state.dataNodes.count == 1
        oneDataNodeSince = single ? oneDataNodeSince ?? c.now : nil
        if !single, c.state.leases.mode == .timed { wantsTimedLease = false }
        if let paused = c.state.paused {
            if pausedSince?.id != paused.id { pausedSince = (paused.id, c.now) }
        } else {
            pausedSince = nil
        }
        if let hold = c.state.hold {
            if holdSince?.id != hold.id { holdSince = (hold.id, c.now) }
        } else {
            holdSince = nil
        }
        let isShorter = c.state.leases.durationMilliseconds < c.state.leases.waitMilliseconds
        shorterSince = isShorter ? shorterSince ?? c.now : nil
        observeDirectives(c)
    }

    private mutating func observeDirectives(_ c: PolicyContext) {
        let open: [DirectiveRecord] = c.state.directives.filter(\.isOpen)
        directivesSince = directivesSince.filter { known in open.contains { $0.id == known.key } }
        for directive in open {
            if directivesSince[directive.id] == nil { directivesSince[directive.id] = c.now }
            guard let report: NodeReport = c.fresh(directive.targetNode) else { continue }
            let isCopying: Bool = report.job.bytesCopied != copiedBytes[report.node]
            copiedBytes[report.node] = report.job.bytesCopied
            if isCopying || report.isStoppingOrRecovering || report.facts?.progress != nil { directivesSince[directive.id] = c.now }
        }
    }

    private mutating func observeOperation(_ c: PolicyContext) {
        let operation = c.state.operation
        if operation?.id != operationID {
            operationID = operation?.id ?? ""
            excluded = []
            wasShutdownForced = false
            switchoverSlots = SwitchoverSlotWatch()
            catchUp = CatchUpWatch()
        }
        let wantedBallot = operation?.ballot ?? .never
        if wantedBallot != ballot {
            ballot = wantedBallot
            pledges = [:]
            pledgeArrivals = [:]
            pledgesAskedAt = nil
            provenSince = nil
            fetch = WALFetchAttempt()
        }
        let key = operation.map { "\($0.id)/\($0.phase.rawValue)/\($0.ballot)" } ?? ""
        if key != phaseKey {
            phaseKey = key
            phaseSince = c.now
            progressAt = nil
            progressLSN = nil
            explanation = ""
        }
    }

    private mutating func observeReplicas(_ c: PolicyContext) {
        // SE7: a primary that is suspended or whose disk stalls feeds no replica, which says nothing about the replicas.
        guard let cluster = c.state.cluster, let primary = c.state.primary, primary.phase == .serving,
            let facts = c.fresh(primary.node)?.facts, let server = facts.server, facts.storage != .stalled
        else {
            lostSince = [:]
            stalledStreams = StalledStreamWatch()
            return
        }
        let streaming = SynchronousPolicy.connectedNodes(state: c.state, cluster: cluster, reports: c.reports, primary: primary)
        let hasSite = c.state.nodes[primary.node]?.site != nil
        let previous = stalledStreams
        let stalled = hasSite ? stalledStreams.observe(primary: server, cluster: cluster.id, context: c) : [:]
        for node in c.state.dataNodes.map(\.name) {
            if streaming.contains(node) {
                lostSince[node] = stalled[node]
            } else if lostSince[node] == nil {
                // SE14: the primary may drop a stalled stream before its replica reports the loss.
                lostSince[node] = previous.unconfirmedSince(node: node) ?? c.now
            }
        }
    }

    private mutating func observeArrivals(_ c: PolicyContext) {
        for node in c.state.dataNodes where node.name != c.state.primary?.node {
            guard let position = c.fresh(node.name)?.position, position != received[node.name] else { continue }
            received[node.name] = position
            heardAt = c.now
        }
    }

    private mutating func observePrimary(_ c: PolicyContext) {
        guard let primary = c.state.primary, primary.phase == .serving, let report = c.fresh(primary.node) else {
            unresponsiveSince = nil
            storageBadSince = nil
            suspendedSince = nil
            crashSince = nil
            return
        }
        let runs = report.guardStatus?.postmasterPID != nil
        let isSuspended = report.guardStatus?.isSuspended == true
        suspendedSince = isSuspended ? suspendedSince ?? c.now : nil
        // A server that is suspended or waits for its disk has a reason not to answer, and DE2 or DE4 decides.
        let isSilent = runs && report.facts?.server == nil && !isSuspended && report.facts?.storage != .stalled
        unresponsiveSince = isSilent ? unresponsiveSince ?? c.now : nil
        if runs, report.facts?.server != nil { racesReplay = nil }
        if report.isStoppingOrRecovering { primaryProgressAt = c.now }
        if report.facts?.storage == .stalled { primaryStalledAt = c.now }
        let bad = report.facts?.storage == .stalled || report.facts?.storage == .broken
        storageBadSince = bad ? storageBadSince ?? c.now : nil
        if report.hasStoppedUnderLease {
            if crashSince == nil {
                crashSince = c.now
                // DE1: a clean stop is no crash; it is only started again.
                if report.guardStatus?.lastExit?.cause != .ordered {
                    crashes = crashes.filter { c.now.since($0) < .seconds(600) } + [c.now]
                }
            }
        } else if runs {
            crashSince = nil
        }
    }

    /// DE4, DE5: only the disk of a running server is looked at; once it is stopped, the last result stands for a while.
    private mutating func observeDisks(_ c: PolicyContext) {
        for node in c.state.dataNodes {
            guard let report = c.fresh(node.name), report.guardStatus?.postmasterPID != nil, let storage = report.facts?.storage,
                storage != .healthy
            else { continue }
            diskFailedAt[node.name] = c.now
        }
    }

    func failedDisks(_ now: ClockStamp, within time: Duration) -> Set<NodeName> {
        Set(diskFailedAt.filter { now.since($0.value) < time }.keys)
    }

    func timeInPhase(_ now: ClockStamp) -> Duration { phaseSince.map { now.since($0) } ?? .zero }

    func timeWithoutProgress(_ now: ClockStamp) -> Duration { progressAt.map { now.since($0) } ?? timeInPhase(now) }
}
