import ClusterModel

/// What an agent remembers between evaluations: its running job, and what it found out about the stopped server.
struct AgentMemory: Sendable {
    /// The running job of the main lane; pledges have a lane of their own, checkpoints and slots run beside.
    private(set) var job: PostgresAction?
    private(set) var pledgeJob: PostgresAction?
    private(set) var backgroundJob: PostgresAction?
    /// The files of the server since it last stopped.
    private(set) var stopped: StoppedServer?
    private(set) var stoppedAt: ClockStamp?
    /// The settings the adapter applied last.
    private(set) var applied: ManagedSettings?
    /// How the next start was prepared: with or without `standby.signal` (AG14).
    private(set) var preparedStart: StartKind?
    var pledge: PledgeTracker = PledgeTracker()
    /// Nothing is tried again before this instant, after a failure.
    private(set) var retryAt: ClockStamp?
    private(set) var rewindFailed = false
    private(set) var copies = CopyPause()
    var localSourceAwaitedSince: ClockStamp?
    private var restores = RestorePause()
    /// A failed recovery has a delay of its own, which must not hold up `node reinit`.
    private var failedRecovery: (request: RecoveryRequest, retryAt: ClockStamp)?
    var promotion: PromotionTracker = PromotionTracker()
    var failedToken: FencingToken?
    var failure: String?
    /// The last token whose release this daemon has sent.
    var releasedToken: FencingToken?
    /// Since the files of the stopped server were last read.
    private(set) var failedInspections: Int = 0
    /// AG29: this node's position was known when an operator chose the restored cluster's primary.
    private(set) var wasComparedAfterRestore: Bool = false
    /// AG29: the server was stopped because it had replayed all its WAL, and that has diverged.
    var hasReplayedDivergedWAL: Bool = false
    var physicalSlots: PhysicalSlotTracker = PhysicalSlotTracker()
    /// AG26: the logical ones.
    var slots = SlotMemory()
    var settlement: SettlementTracker = SettlementTracker()
    var directives: DirectiveTracker = DirectiveTracker()
    /// Why the latest clone was begun.
    var cloneReason: String?
    private(set) var delayed: DelayedReplica = DelayedReplica()
    private(set) var replay: ReplayMeter = ReplayMeter()
    private(set) var placeholder: PlaceholderWatch = PlaceholderWatch()
    var progress = JobProgress()
    /// Why the last restore or recovery failed; shown during the next attempt too.
    private(set) var restoreError: String?
    var notStreamingSince: ClockStamp?
    var watch = FollowWatch()
    private(set) var blockedTimeline: BlockedTimelineTracker = BlockedTimelineTracker()
    var reconnection: ReconnectionPrompt = ReconnectionPrompt()
    var cascade = CascadeWatch()
    var upgrade: UpgradeMemory = UpgradeMemory()
    /// When sessions that hold up replay are looked for again.
    var freeReplayAt: ClockStamp?
    /// The highest end of WAL that the sender of the stream spoke of.
    private(set) var upstreamEnd: LSN?
    var upstream: UpstreamProbe = UpstreamProbe()
    /// What a clone or rewind left does not fit the present primary.
    var completedJobDiverged = false
    private var startAskedAt: ClockStamp?
    private var wasRunning = false

    /// A start takes a moment to be seen: it is asked for at most every 500 ms.
    mutating func mayAskForStart(_ now: ClockStamp) -> Bool {
        if let startAskedAt, now.since(startAskedAt) < .milliseconds(500) { return false }
        startAskedAt = now
        return true
    }
    private var lookedAt: ClockStamp?

    /// Safety: a pledge or a release that may still be on its way says that nothing runs under the token any more (SE3, LE10).
    func mayServeAgain(token: FencingToken, in state: ClusterState) -> Bool {
        pledge.wantedBallot <= state.lastToken && releasedToken != token
    }

    var isRecovering: Bool { if case .recover = job { true } else { false } }

    func mayRecover(_ request: RecoveryRequest, _ now: ClockStamp) -> Bool {
        failedRecovery.map { $0.request != request || now.raw >= $0.retryAt.raw } ?? true
    }

    mutating func observe(_ c: AgentContext) {
        let runs = c.guardStatus?.postmasterPID != nil
        if runs && !wasRunning { (stopped, hasReplayedDivergedWAL) = (nil, false) }
        if let barrier = c.state.barrier, barrier.accepted == nil, c.record != nil, c.server != nil || stopped != nil {
            wasComparedAfterRestore = true
        }
        if !runs && wasRunning {
            startAskedAt = nil
            stopped = nil
            applied = nil
            promotion.serverStopped()
            pledge.serverStopped()
        }
        if runs { (preparedStart, rewindFailed, failedInspections) = (nil, false, 0) }
        wasRunning = runs
        if let at = retryAt, c.now.raw >= at.raw { retryAt = nil }
        let streams = c.server?.receiver?.status == "streaming"
        if streams, let server = c.server {
            // A sender that has nothing to say since it began names no end; what was received it had.
            upstreamEnd = max(upstreamEnd ?? .zero, server.receiver?.upstreamEnd ?? .zero, server.receivedLSN ?? .zero)
        }
        notStreamingSince = runs && !streams ? notStreamingSince ?? c.now : nil
        watch.observe(c)
        blockedTimeline.observe(server: c.server, isStopped: c.isStopped, now: c.now)
        upstream.observe(c)
        delayed.observe(server: c.server, now: c.now)
        replay.observe(server: c.server, readAt: c.facts?.begunAt ?? c.now)
        // The facts may be older than a job that is changing the settings.
        let shownNames: String? = job == nil && pledgeJob == nil ? c.server?.synchronousStandbyNames : nil
        placeholder.observe(standbyNames: applied?.synchronousStandbyNames ?? shownNames, isRunning: runs, now: c.now)
        slots.observe(c)
        directives.keep(open: Set(c.state.directives.filter { $0.targetNode == c.me && $0.isOpen }.map(\.id)))
        promotion.observe(currentToken: c.state.primary?.token)
        if c.state.primary?.token != failedToken {
            failedToken = nil
            failure = nil
        }
    }

    mutating func start(_ action: PostgresAction, now: ClockStamp) {
        // An action that fails half-way leaves settings that nobody knows: they are written again.
        if changesSettings(action) { applied = nil }
        switch AgentMemory.lane(of: action) {
        case .main:
            job = action
            if changesData(action) { stopped = nil }
        case .pledge:
            pledgeJob = action
            pledge.beginStoppingReceiver()
        case .background:
            backgroundJob = action
            if case .carrySlots = action { slots.looks() }
        case .upgrade: upgrade.isBusy = true
        }
    }

    mutating func finish(_ action: PostgresAction, _ outcome: PostgresOutcome, now: ClockStamp) {
        switch AgentMemory.lane(of: action) {
        case .main:
            job = nil
            directives.record(action: action, outcome: outcome, now: now)
        case .pledge: pledgeJob = nil
        case .background: backgroundJob = nil
        case .upgrade: upgrade.isBusy = false
        }
        if case .upgrade(let step, let record) = action {
            upgrade.finish(step: step, of: record, outcome: outcome, now: now)
            guard step.needsStoppedServer else { return }
            (stopped, applied, preparedStart) = (nil, nil, nil)
            physicalSlots.dataReplaced()
            return watch.dataReplaced(now: now)
        }
        if case .identifyUpstream = action { upstream.record(outcome: outcome) }
        if case .failed(let error) = outcome {
            watch.note(error)
            if case .stopReceiver = action { pledge.stopFailed(error: error, now: now) }
            // initdb's options or `hooks.post_init`: another attempt is unlikely to end differently.
            let isRejected: Bool = action == .initialize && error.code == .invalidConfiguration
            if changesData(action) { restoreError = progress.kind == "restore" || isRejected ? error.description : nil }
            if case .inspectStopped = action { failedInspections += 1 }
            if case .inspectStopped = action, error.code == .corrupt { watch.cannotRead(error, now) }
            if AgentMemory.delaysOthers(action) {
                let pause: Duration =
                    isRejected ? restores.nextPause() : action == .initialize ? restores.pause(after: progress) : .milliseconds(500)
                retryAt = now.advanced(by: pause)
            }
            if case .recover(let request) = action {
                // Recovery in place resumes cheaply; a method fetches the whole backup again.
                failedRecovery = (request, now.advanced(by: progress.method == nil ? .seconds(10) : restores.pause(after: progress)))
            }
            if case .carrySlots = action { slots.looked(nil, now: now) }
            if case .clone(let source, _, _) = action {
                copies.failed(source, now)
                watch.copyFailed(now: now)
            }
            if case .rewind(let source, _) = action {
                // AG19: a source that does not answer is no reason to clone.
                if error.code == .unavailable { copies.failed(source, now) } else { rewindFailed = true }
            }
            if case .dropCopies = action { slots.dropFailed() }
            promotion.forget(failed: action)
            // Data that is still in force may have lost its `standby.signal`.
            if changesData(action) { (stopped, preparedStart) = (nil, nil) }
            if case .checkpoint = action {
                directives.checkpointEnded(error: error.message + (error.detail.map { ": \($0)" } ?? ""), now: now)
            }
            return
        }
        switch (action, outcome) {
        case (_, .inspected(let server)):
            watch.hasRead()
            (stopped, failedInspections) = (server, 0)
            stoppedAt = now
        case (.stopReceiver(let settings), .stoppedReceiving(let position)):
            pledge.receiverStopped(at: position)
            applied = settings
        case (.leaveGap, _): slots.gap?.didExtend()
        case (_, .carried(let copies)): slots.looked(copies, now: now)
        case (.applySettings(let settings), _), (.prepareStandby(let settings), _), (.prepareInPlaceStart(let settings), _),
            (.proveSynchronousWait(let settings), _):
            applied = settings
            if case .prepareStandby = action {
                preparedStart = .standby
                slots.isCopied = false
            }
            if case .prepareInPlaceStart = action { preparedStart = .inPlace }
        case (.clone, _), (.rewind, _), (.initialize, _), (.recover, _), (.quarantine, _):
            stopped = nil
            applied = nil
            preparedStart = nil
            rewindFailed = false
            restoreError = nil
            completedJobDiverged = false
            // What a demoted cluster's own primary had written is gone with the old data.
            if case .clone = action { upstreamEnd = nil }
            delayed = DelayedReplica()
            copies = CopyPause()
            watch.dataReplaced(now: now)
        case (.checkpoint, _): directives.checkpointEnded(error: nil, now: now)
        default: break
        }
    }

    private func changesSettings(_ action: PostgresAction) -> Bool {
        switch action {
        case .applySettings, .stopReceiver, .proveSynchronousWait, .prepareStandby, .prepareInPlaceStart: true
        default: false
        }
    }

    /// A start was asked for a moment ago, and the server is not there yet.
    func isStarting(_ c: AgentContext) -> Bool {
        guard c.guardStatus?.postmasterPID == nil, let startAskedAt else { return false }
        return c.now.since(startAskedAt) < .milliseconds(500)
    }

    /// Writes wait for a start in place, and the end of a short one should not wait for the next health check.
    func wasJustStarted(now: ClockStamp) -> Bool { startAskedAt.map { now.since($0) < .seconds(3) } ?? false }

    /// D48: what was known of the files says nothing any more, also when the job fails.
    private func changesData(_ action: PostgresAction) -> Bool {
        switch action {
        case .clone, .rewind, .initialize, .recover, .quarantine: true
        case .upgrade(let step, _): step.needsStoppedServer
        default: false
        }
    }

    /// LE11: processes that the guard found and may not kill are counted again only when somebody asks.
    mutating func mustLookAgain(_ c: AgentContext) -> Bool {
        guard let status = c.guardStatus, status.postmasterPID == nil, !status.allProcessesGone,
            lookedAt.map({ c.now.since($0) >= .milliseconds(250) }) ?? true
        else { return false }
        lookedAt = c.now
        return true
    }

    enum StartKind: Sendable { case standby, inPlace }
    enum Lane { case main, pledge, background, upgrade }
    static func lane(of action: PostgresAction) -> Lane {
        switch action {
        case .stopReceiver: .pledge
        case .identifyUpstream: .background
        case .upgrade(let step, _): step.needsStoppedServer ? .main : .upgrade
        case .checkpoint, .ensureSlots, .finishRejoin, .awaitPromotion, .carrySlots, .advanceSlots, .keepSlots, .moveSlots: .background
        default: .main
        }
    }

    /// Nothing waits for what concerns consumers of changes only.
    private static func delaysOthers(_ action: PostgresAction) -> Bool {
        switch action {
        case .carrySlots, .copySlots, .advanceSlots, .keepSlots, .dropCopies, .identifyUpstream: false
        default: true
        }
    }
}
