import ClusterModel
import NIOCore

/// Moves one session across switchovers (PX15, decision 0053).
///
/// Before clients are paused, a successor logs in to the target; then the session is read, which is possible only while it is idle. A
/// paused session whose last reading is current is parked: from then on it no longer needs its server.
final class SessionMove {
    /// Limit: one row of a session's state, such as the text of a prepared statement.
    static let rowLimit: Int = 16 << 20
    /// Limit: how long a parked session waits for a primary after it has lost its server.
    private static let parkTimeout: Duration = .seconds(60)

    /// A session that has been idle for this long is read again ahead of the pause. Busy ones do not pay for that.
    private static let quietTime: Duration = .milliseconds(25)

    /// Limit: how often a paused session is read again after a failure.
    private static let retryLimit: Int = 5

    let statements: StatementWatcher
    /// Set while the proxy reads the session's state; the client waits meanwhile.
    private(set) var reading: Conversation?
    private(set) var isParked: Bool = false
    private(set) var hasTerminatedServer: Bool = false
    /// Why the last reading has found that the session cannot move.
    private(set) var obstacle: String?

    private unowned let session: Session
    private let identity: SuccessorLogin.Identity
    private var snapshot: SessionSnapshot = SessionSnapshot()
    /// The switchover that need not wait for a first reading any more, and the one for which `snapshot` was read.
    private var preparedFor: String?
    private var readFor: String?
    /// Further readings never delay the switchover's first stage.
    private var isRereading: Bool = false
    private var quietTimer: LoopTimer?
    private var rereadingTicket: MoveQueue.Ticket?
    private var isQuiet: Bool = false
    private var successor: Successor?
    /// The successor was begun after its server had become the primary, so there is no further attempt.
    private var isLastAttempt: Bool = false
    private var parkTimer: LoopTimer?
    private var exitTicket: MoveQueue.Ticket?
    /// Readings in a row that have failed.
    private var failures: Int = 0

    /// - Parameter switchover: One that is running now; a session that begins during it is not prepared.
    init(session: Session, identity: SuccessorLogin.Identity, reported: ReportedParameters, switchover: String?) {
        self.session = session
        self.identity = identity
        preparedFor = switchover
        statements = StatementWatcher(reported: reported) { [names = session.host.surroundings.settingNames] in
            names.add($0, database: identity.startup.database)
        }
        statements.noteStartup(names: identity.startup.customSettings)
    }

    /// A session that stays busy is not waited for: it is read in the pause.
    var isPreparing: Bool { !isRereading && (reading != nil || successor?.state == .working) }
    var isBusyOnServer: Bool { reading != nil || exitTicket != nil }
    var isSuccessorReady: Bool { successor?.state == .ready }

    func logIn(for switchover: RoutingTable.Switchover) {
        if successor == nil, preparedFor != switchover.id { beginSuccessor(on: switchover.target, isLastAttempt: false) }
    }

    /// Reads or parks the session if that is due. It must be idle.
    ///
    /// - Returns: Whether the client must wait for that.
    func prepare(for switchover: RoutingTable.Switchover, isPaused: Bool, server: Connection) -> Bool {
        quietTimer?.cancel()
        let isFirstDue: Bool = preparedFor != switchover.id && successor?.state != .working
        let isDue: Bool = isPaused || exchange(&isQuiet, with: false) || isFirstDue
        guard readFor != switchover.id || statements.hasNews || (isPaused && (1...Self.retryLimit).contains(failures)) else {
            isParked = isPaused && obstacle == nil
            if isParked { server.sink = nil }
            return isParked
        }
        if isDue {
            read(for: switchover, server: server)
        } else if successor != nil, readFor == switchover.id, rereadingTicket == nil {
            quietTimer = session.host.loop.schedule(after: Self.quietTime) { [unowned self] in queueRereading() }
        }
        return isDue
    }

    private func queueRereading() {
        rereadingTicket = session.host.moves.enqueue { [unowned self] in
            isQuiet = true
            session.judgeRelay()
            isQuiet = false
            if reading == nil { rereadingTicket.take()?.release() }
        }
    }

    private func read(for switchover: RoutingTable.Switchover, server: Connection) {
        let isFirst: Bool = readFor != switchover.id || obstacle != nil
        isRereading = !isFirst && (isRereading || successor?.state != .working)
        (preparedFor, readFor, statements.hasNews) = (switchover.id, switchover.id, false)
        read(server: server, occasion: switchover.id) { [unowned self] outcome in
            rereadingTicket.take()?.release()
            switch outcome {
            case .read(let found): (snapshot, failures) = (found, 0)
            case .failed(let reason): (snapshot, failures) = (SessionSnapshot(obstacle: reason), failures + 1)
            }
            obstacle = snapshot.obstacle
            guard obstacle == nil else { return failures == 0 ? dropSuccessor() : () }
            if successor == nil { beginSuccessor(on: switchover.target, isLastAttempt: false) }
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
        (server.sink, server.isThrottled, server.inboxLimit) = (nil, false, Self.rowLimit)
        let reader: SessionReader = SessionReader(
            conversation: conversation, statements: statements, host: session.host, database: identity.startup.database, occasion: occasion)
        reader.read { [unowned self] outcome in
            // The caller is still deciding, if the reader needed no answer.
            session.host.loop.later { [weak self] in
                guard let self, reading === conversation else { return }
                conversation.end()
                reading = nil
                server.inboxLimit = ProxyLoop.readSize
                then(outcome)
                session.beginRelay()
            }
        }
    }

    /// Takes a parked session towards `primary`, and hands it over once the successor there is ready.
    func advance(to primary: RoutingTable.Backend) {
        guard let successor, successor.backend == primary else { return beginSuccessor(on: primary, isLastAttempt: true) }
        switch successor.state {
        case .working: break
        case .failed(let reason): if isLastAttempt { session.moveFailed(reason) } else { beginSuccessor(on: primary, isLastAttempt: true) }
        case .ready: session.move(to: successor)
        }
    }

    private func beginSuccessor(on backend: RoutingTable.Backend, isLastAttempt: Bool) {
        dropSuccessor()
        self.isLastAttempt = isLastAttempt
        successor = Successor(backend: backend, identity: identity, host: session.host) { [weak session] in session?.judgeRelay() }
        if isParked { successor?.take(snapshot) }
    }

    /// - Returns: What the client must be told of its new server.
    func noteHandOver(to successor: Successor) -> Message? {
        statements.noteMove(compared: snapshot.names, hasUnnamedStatement: successor.hasUnnamedStatement)
        let announcement: Message? = successor.login?.reported.announcement(after: statements.reported)
        if let announcement { statements.noteParameterStatus(announcement.bytes) }
        return announcement
    }

    /// The shutdown waits for every server process to exit, so this one begins now. Only a few exit at a time: a hundred at once can keep
    /// a daemon from the processor for so long that it suspends its decisions (RA18).
    func terminate(_ server: Connection) {
        guard exitTicket == nil else { return }
        exitTicket = session.host.moves.enqueue { [unowned self] in
            hasTerminatedServer = true
            server.write(ByteBuffer(messages: [Message(kind: Message.Frontend.terminate)]))
            server.discardInput()
        }
    }

    func serverWasLeft() {
        exitTicket.take()?.release()
        parkTimer = session.host.loop.schedule(after: Self.parkTimeout) { [weak session] in
            session?.moveFailed("no primary was ready within \(Self.parkTimeout.components.seconds) s")
        }
    }

    /// The switchover is over for this session, whichever way.
    func reset() {
        reading?.end()
        parkTimer?.cancel()
        quietTimer?.cancel()
        rereadingTicket.take()?.release()
        dropSuccessor()
        (reading, isParked, isRereading, obstacle, snapshot, readFor) = (nil, false, false, nil, SessionSnapshot(), nil)
        exitTicket.take()?.release()
        (failures, hasTerminatedServer) = (0, false)
    }

    private func dropSuccessor() {
        successor?.close()
        successor = nil
    }
}
