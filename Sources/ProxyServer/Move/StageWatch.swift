import ClusterModel
import Synchronization

/// PX14: finds out how far the sessions of one event loop have come in a switchover.
final class StageWatch {
    private static let interval: Duration = .milliseconds(2)
    /// Once the sessions are prepared, the hold may begin at any moment, so a long transaction must be told soon.
    private static let reportInterval: (preparing: Duration, prepared: Duration) = (.milliseconds(500), .milliseconds(50))
    /// Of the whole proxy. Fewer server processes exit so quickly that the shutdown may wait for them.
    private static let sessionsWorthReleasing: Int = 32

    /// Limit: the statements of occasional sessions wait from their release on, so that part of the step is cut short.
    private static let occasionalLimit: Duration = .milliseconds(700)

    /// Which idle sessions now end their server processes. Those that would soon speak again go last, just before the hold.
    enum Release: Comparable { case none, silent, occasional }

    private(set) var release: Release = .none

    private unowned let host: LoopSessions
    /// What the table asks for.
    private var demand: SwitchoverStage?
    private var preparation: SwitchoverStage.Preparation = SwitchoverStage.Preparation()
    private var began: ContinuousClock.Instant = .now
    /// Set from the last step before the hold on.
    private var wait: TransactionWait?
    /// Those that delayed the stage when all sessions were last looked at.
    private var delaying: [Session] = []
    private var timer: LoopTimer?
    private var progressTimer: LoopTimer?
    private var pauseTimer: LoopTimer?
    private var lastInQueue: MoveQueue.Ticket?

    init(host: LoopSessions) { self.host = host }

    private var histories: [TransactionHistory] { host.allSessions.compactMap { $0.passage?.transactions } }
    private var drainTimeout: Duration { host.board.policy.settings.switchoverDrainTimeout }
    private var isWorthReleasing: Bool { preparation.sessions * host.board.stages.loopCount >= Self.sessionsWorthReleasing }

    /// Call it before the sessions are judged, so that they have seen at least this table.
    func readTable() {
        let former: String? = demand?.id
        demand = host.board.switchoverStage
        if demand?.id != former { (preparation, began, wait, release) = (SwitchoverStage.Preparation(), .now, nil, .none) }
        if wait == nil, host.board.isInLastStepBeforeHold {
            wait = TransactionWait(histories: histories, timeout: drainTimeout, at: .now)
            preparation.isReleased = false
        }
        host.moves.pace = demand?.isDrained == true ? .stopped : demand == nil || release != .none ? .brisk : .gentle
    }

    /// Call it after they have been judged.
    func watch() {
        for running in [timer, progressTimer, pauseTimer] { running?.cancel() }
        lastInQueue.take()?.release()
        delaying = []
        guard let demand else { return }
        guard !demand.isDrained else { return whenNone(delays: delaysStop) { [unowned self] in report(demand) } }
        reportProgress()
        guard let wait else {
            // The readings that have queued behind the logins stay out of the hold too.
            return whenNone(delays: delaysPreparation) { [unowned self] in afterQueue { [unowned self] in complete(\.isPrepared) } }
        }
        pauseTimer = host.loop.schedule(after: max(.zero, wait.pauseEnd - .now)) { [unowned self] in judgeSessions() }
        whenNone(delays: delaysLastStep) { [unowned self] in releaseSessions(.silent, for: demand.id) }
    }

    /// Whether the session waits for the hold already, because its next transaction is likely to be long.
    func pausesEarly(_ session: Session) -> Bool { session.passage.map { wait?.pauses($0.transactions, at: .now) == true } == true }

    /// A session that the first stage waits for has got its connection to the target.
    func noteLogin() {
        preparation.sessions += 1
        noteProgress()
    }

    private func noteProgress() { preparation.progressSeconds = Int(began.duration(to: .now).components.seconds) }

    private func delaysPreparation(_ session: Session) -> Bool {
        session.delays(isHolding: false) || session.passage?.transactions.isUndecided(start: began, at: .now) == true
    }

    private func delaysLastStep(_ session: Session) -> Bool {
        session.delays(isHolding: true) && session.passage.map { wait?.awaits($0.transactions, at: .now) == true } == true
    }

    private func delaysStop(_ session: Session) -> Bool {
        session.delays(isHolding: true) && session.passage.map { wait?.isOverdue($0.transactions, at: .now) == true } != true
    }

    private func whenNone(delays: @escaping (Session) -> Bool, then: @escaping () -> Void) {
        while delaying.last.map(delays) == false { delaying.removeLast() }
        if delaying.isEmpty { delaying = host.allSessions.filter(delays) }
        guard !delaying.isEmpty else { return then() }
        timer = host.loop.schedule(after: Self.interval) { [unowned self] in whenNone(delays: delays, then: then) }
    }

    /// Not before the other loops are as far, because a statement of a released session waits for the hold.
    private func releaseSessions(_ kind: Release, for id: String) {
        guard host.board.stages.noteArrival(at: kind, in: id, of: ObjectIdentifier(host)) else {
            return timer = host.loop.schedule(after: Self.interval) { [unowned self] in releaseSessions(kind, for: id) }
        }
        if isWorthReleasing, release < kind {
            (release, host.moves.pace) = (kind, .brisk)
            judgeSessions()
        }
        guard kind == .occasional else { return afterQueue { [unowned self] in releaseSessions(.occasional, for: id) } }
        timer = host.loop.schedule(after: Self.occasionalLimit) { [unowned self] in complete(\.isReleased) }
        afterQueue { [unowned self] in complete(\.isReleased) }
    }

    private func judgeSessions() { for session in host.allSessions { session.judgeRelay() } }

    private func afterQueue(then: @escaping () -> Void) {
        lastInQueue = host.moves.enqueue { [unowned self] in
            lastInQueue.take()?.release()
            then()
        }
    }

    private func complete(_ step: WritableKeyPath<SwitchoverStage.Preparation, Bool>) {
        for running in [timer, progressTimer] { running?.cancel() }
        lastInQueue.take()?.release()
        preparation[keyPath: step] = true
        reportPreparation()
        reportProgress()
    }

    /// Other jobs count only while they are ahead of `lastInQueue`, because busy sessions never stop asking for more.
    private func reportProgress() {
        let delay: Duration = preparation.isPrepared ? Self.reportInterval.prepared : Self.reportInterval.preparing
        progressTimer = host.loop.schedule(after: delay) { [unowned self, before = host.moves.startCount] in
            if lastInQueue != nil, host.moves.startCount != before { noteProgress() }
            reportPreparation()
            reportProgress()
        }
    }

    /// Before the last step, `isReleased` tells the leader that this loop would have nothing to do in it.
    private func reportPreparation() {
        if wait == nil {
            preparation.isReleased =
                !isWorthReleasing && !TransactionWait.isWorthwhile(histories: histories, timeout: drainTimeout, at: .now)
        }
        if let demand { report(SwitchoverStage(id: demand.id, isDrained: false, preparation: preparation)) }
    }

    private func report(_ stage: SwitchoverStage) {
        host.board.stages.note(stage, of: ObjectIdentifier(host)) { host.note(.reached($0)) }
    }
}

/// The stages that the event loops of a proxy have reached.
final class LoopStages: Sendable {
    let loopCount: Int

    private let stages: Mutex<[ObjectIdentifier: SwitchoverStage]> = Mutex([:])
    /// The last release for which each has been ready.
    private let arrivals: Mutex<[ObjectIdentifier: (switchover: String, release: StageWatch.Release)]> = Mutex([:])

    init(loopCount: Int) { self.loopCount = loopCount }

    /// - Parameter tell: Gets the proxy's stage if that has changed. It is called under the lock, so that the newest is told last.
    func note(_ stage: SwitchoverStage, of loop: ObjectIdentifier, tell: (SwitchoverStage) -> Void) {
        stages.withLock { stages in
            let former: SwitchoverStage? = stages.count == loopCount ? SwitchoverStage(merging: Array(stages.values)) : nil
            stages[loop] = stage
            if stages.count == loopCount, let merged = SwitchoverStage(merging: Array(stages.values)), merged != former { tell(merged) }
        }
    }

    /// - Returns: Whether all loops have come so far.
    func noteArrival(at release: StageWatch.Release, in switchover: String, of loop: ObjectIdentifier) -> Bool {
        arrivals.withLock { arrivals in
            if arrivals[loop].map({ $0.switchover != switchover || $0.release < release }) ?? true {
                arrivals[loop] = (switchover, release)
            }
            return arrivals.values.count { $0.switchover == switchover && $0.release >= release } == loopCount
        }
    }

    func forget() { stages.withLock { $0 = [:] } }
}
