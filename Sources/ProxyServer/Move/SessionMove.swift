import ClusterModel
import NIOCore

/// Prepares one session for switchovers (PX15, decision 0053).
///
/// While clients work, a successor logs in to the target and the session is read, which is possible only while it is idle. A session whose
/// last reading is current is parked in the hold, or before it if its client is silent.
final class SessionMove {
    /// Limit: one row of a session's state, such as the text of a prepared statement.
    static let rowLimit: Int = 16 << 20

    /// A session that has been idle for this long is read again ahead of the hold. Busy ones do not pay for that.
    private static let quietTime: Duration = .milliseconds(25)
    /// One that has been idle for this long is worth a successor even if it is new, and can do without its server.
    private static let idleTime: Duration = .milliseconds(100)
    /// Limit: how often a paused session is read again after a failure.
    private static let retryLimit: Int = 5

    let statements: StatementWatcher
    /// Set while the proxy reads the session's state; the client waits meanwhile.
    private(set) var reading: Conversation?
    private(set) var parked: ParkedSession?

    private unowned let session: Session
    private let identity: SuccessorLogin.Identity
    /// The switchover that does not wait for this session, because that was running at its login.
    private let beganDuring: String?
    /// From before the first statement of its present server process; nil until the login has ended.
    private var code: CodeVersionCache.Entry?
    /// The custom settings that it has brought from its last server.
    private var movedNames: [SettingName] = []

    /// The switchover to which the properties below belong.
    private var occasion: String?
    private var snapshot: SessionSnapshot?
    private var successor: Successor?
    /// Readings in a row that have failed.
    private var failures: Int = 0
    /// The switchover's first stage waits for a login and the first reading, but for no further one.
    private var isAwaited: Bool = false
    private var isCounted: Bool = false
    private var hasComeBack: Bool = false
    private var idle: (since: ContinuousClock.Instant, answerCount: Int)?
    private var quietTimer: LoopTimer?
    private var turn: MoveQueue.Ticket?

    /// - Parameter switchover: One that is running now.
    init(session: Session, identity: SuccessorLogin.Identity, reported: ReportedParameters, switchover: String?) {
        self.session = session
        self.identity = identity
        beganDuring = switchover
        statements = StatementWatcher(reported: reported) { [names = session.host.surroundings.settingNames] in
            names.add($0, database: identity.startup.database)
        }
        statements.noteStartup(names: identity.startup.customSettings)
    }

    /// Why the last reading has found that the session cannot move.
    var obstacle: String? { snapshot?.obstacle }
    /// A session that stays busy is not waited for: it is read in the hold.
    var isPreparing: Bool { isAwaited && (reading != nil || successor?.state == .working) }

    private var hasTurn: Bool { turn?.isWaiting == false }

    /// Reads or parks the session if that is due.
    ///
    /// - Returns: Whether it has done so, and the client waits.
    func takesOver(server: Connection, verdict: RouteBoard.Verdict) -> Bool {
        if code == nil, readsCodeVersion(server: server) { return true }
        if verdict.switchover?.id != occasion { reset() }
        guard let switchover = verdict.switchover else { return false }
        if occasion == nil {
            (occasion, isAwaited) = (switchover.id, beganDuring != switchover.id)
            if isAwaited { successor = makeSuccessor(on: switchover.target) }
        }
        if isAwaited, successor?.state == .ready, !exchange(&isCounted, with: true) { session.host.stageWatch.noteLogin() }
        guard session.relay.isIdle else { return false }
        quietTimer?.cancel()
        let isOutdated: Bool = snapshot == nil || statements.hasNews || (session.isPaused && (1...Self.retryLimit).contains(failures))
        let isFirstDue: Bool = snapshot == nil && isAwaited && successor?.state != .working
        if isOutdated, session.isPaused || hasTurn || isFirstDue {
            read(for: switchover, server: server)
            return true
        }
        let isReleased: Bool = !session.isPaused && mayLeaveServer(isOutdated: isOutdated)
        guard let snapshot, snapshot.obstacle == nil, session.isPaused || isReleased else { return false }
        let parking: ParkedSession = ParkedSession(session: session, move: self, snapshot: snapshot, successor: successor.take())
        (parked, server.sink, session.client.sink, session.isPaused) = (parking, nil, nil, true)
        if isReleased, let place = turn.take() { parking.release(for: switchover, place: place) }
        turn.take()?.release()
        parking.judge(verdict)
        return true
    }

    /// If it may not yet, it asks for a turn in the queue, for when it has been idle for long enough to be read or to leave.
    private func mayLeaveServer(isOutdated: Bool) -> Bool {
        let now: ContinuousClock.Instant = .now
        if idle?.answerCount != session.relay.answerCount { idle = (now, session.relay.answerCount) }
        guard let needed = isOutdated ? timeBeforeReading : timeBeforeRelease else { return false }
        let left: Duration = needed - (idle?.since ?? now).duration(to: now)
        if hasTurn, left <= .zero, session.client.inbox.readableBytes == 0 { return true }
        endTurn()
        guard turn == nil else { return false }
        if left > .zero {
            quietTimer = session.host.loop.schedule(after: left) { [weak self] in self?.askForTurn() }
        } else {
            askForTurn()
        }
        return false
    }

    private var timeBeforeReading: Duration? {
        if snapshot == nil { return isAwaited ? nil : Self.idleTime }
        return successor == nil ? nil : Self.quietTime
    }

    /// On a full server another client would get its connection slot, and it could not come back.
    private var timeBeforeRelease: Duration? {
        let watch: StageWatch = session.host.stageWatch
        guard watch.release >= (session.passage?.transactions.isEmpty == true ? .silent : .occasional), !watch.pausesEarly(session),
            obstacle == nil, successor?.state == .ready, !hasComeBack, let node = session.target?.backend.node,
            !session.host.surroundings.slots.isFull(server: node)
        else { return nil }
        return Self.idleTime
    }

    private func askForTurn() {
        turn = session.host.moves.enqueue { [weak self, session] in
            session.judgeRelay()
            self?.endTurn()
        }
    }

    private func endTurn() { if hasTurn, reading == nil { turn.take()?.release() } }

    // MARK: Reading

    private func readsCodeVersion(server: Connection) -> Bool {
        let (first, mustRead): (CodeVersionCache.Entry, Bool) = session.host.codeVersions.noteLogin(
            database: identity.startup.database, at: .now)
        code = first
        guard mustRead, session.relay.isIdle, session.leaseAwaitedSince == nil else { return false }
        // It keeps a cancel request for the client's first statement from this query.
        session.passage = session.passage ?? SwitchoverPassage(session: session)
        let conversation: Conversation = beginReading(server: server)
        let preamble: String = "\(ExtendedQuery.timeouts), \(ExtendedQuery.catalogOnly)"
        conversation.request(ExtendedQuery.transaction(CodeVersion.query(), after: preamble)) { [unowned self] answers in
            let version: CodeVersion? = answers.error == nil ? CodeVersion(row: answers.rows.last) : nil
            first.version = first.version ?? version
            if let version { code = CodeVersionCache.Entry(version: version) }
            endReading(conversation) {}
        }
        return true
    }

    private func read(for switchover: RoutingTable.Switchover, server: Connection) {
        if snapshot != nil, successor?.state != .working { isAwaited = false }
        statements.hasNews = false
        read(server: server, occasion: switchover.id) { [unowned self] outcome in
            switch outcome {
            case .read(let found): (snapshot, failures) = (found, 0)
            case .failed(let reason): (snapshot, failures) = (SessionSnapshot(obstacle: reason), failures + 1)
            }
            guard let snapshot, snapshot.obstacle == nil else {
                if failures == 0 { successor.take()?.close() }
                return
            }
            successor = successor ?? makeSuccessor(on: switchover.target)
            successor?.take(snapshot)
        }
    }

    /// Reads the session, which must be idle, for a dry run.
    ///
    /// - Parameter then: Gets the reason why it would end.
    func forecast(occasion: String, server: Connection, then: @escaping (String?) -> Void) {
        read(server: server, occasion: occasion) { outcome in
            switch outcome {
            case .read(let found): then(found.obstacle)
            case .failed(let reason): then(reason)
            }
        }
    }

    private func read(server: Connection, occasion: String, then: @escaping (SessionReader.Outcome) -> Void) {
        let conversation: Conversation = beginReading(server: server)
        let reader: SessionReader = SessionReader(
            conversation: conversation, statements: statements, host: session.host, database: identity.startup.database, occasion: occasion,
            code: code?.version, movedNames: movedNames)
        reader.read { [unowned self] outcome in endReading(conversation) { then(outcome) } }
    }

    private func beginReading(server: Connection) -> Conversation {
        let conversation: Conversation = Conversation(server: server) { [unowned self] failure in
            reading = nil
            session.readingFailed(failure)
        }
        // These are the client's, although they arrive now.
        conversation.onNotification = { [client = session.client] in client.write(ByteBuffer(messages: [$0])) }
        conversation.onParameterStatus = { [client = session.client, statements] message in
            statements.noteParameterStatus(message.bytes)
            client.write(ByteBuffer(messages: [message]))
        }
        reading = conversation
        (session.client.sink, server.sink, server.isThrottled, server.inboxLimit) = (nil, nil, false, Self.rowLimit)
        return conversation
    }

    /// Later, because the caller is still deciding if the reader needed no answer.
    private func endReading(_ conversation: Conversation, then: @escaping () -> Void) {
        session.host.loop.later { [weak self] in
            guard let self, reading === conversation else { return }
            conversation.end()
            reading = nil
            conversation.server?.inboxLimit = ProxyLoop.readSize
            then()
            session.beginRelay()
            endTurn()
        }
    }

    // MARK: The next server

    func makeSuccessor(on backend: RoutingTable.Backend) -> Successor {
        Successor(backend: backend, identity: identity, host: session.host) { [weak session] in session?.judgeRelay() }
    }

    /// - Parameter stillAhead: The successor on the target, if the session has only come back to the old primary.
    /// - Returns: What the client must be told of its new server.
    func noteHandOver(to chosen: Successor, stillAhead: Successor?) -> Message? {
        statements.noteMove(compared: snapshot?.names ?? [], hasUnnamedStatement: chosen.hasUnnamedStatement)
        (code, movedNames) = (CodeVersionCache.Entry(version: chosen.code), snapshot?.settings.customNames ?? [])
        let announcement: Message? = chosen.login?.reported.announcement(after: statements.reported)
        if let announcement { statements.noteParameterStatus(announcement.bytes) }
        parked.take()?.end()
        if stillAhead == nil { reset() } else { (successor, hasComeBack, isAwaited) = (stillAhead, true, false) }
        return announcement
    }

    /// The switchover is over for this session, whichever way.
    func reset() {
        reading.take()?.end()
        parked.take()?.end()
        quietTimer?.cancel()
        turn.take()?.release()
        successor.take()?.close()
        (occasion, snapshot, idle, failures) = (nil, nil, nil, 0)
        (isAwaited, isCounted, hasComeBack) = (false, false, false)
    }
}
