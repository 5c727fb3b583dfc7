import ClusterModel

/// Moves one session across switchovers (PX15, decision 0053).
///
/// Before clients are paused, a successor logs in to the target; then the session is read, which is possible only while it is idle. A
/// paused session whose last reading is current is parked: from then on it no longer needs its server.
final class SessionMove {
    /// Limit: one row of a session's state, such as the text of a prepared statement.
    private static let rowLimit: Int = 16 << 20
    /// Limit: how long a parked session waits for a primary after it has lost its server.
    private static let parkTimeout: Duration = .seconds(60)

    /// A session that has been idle for this long is read again ahead of the pause. Busy ones do not pay for that.
    private static let quietTime: Duration = .milliseconds(25)

    let statements: StatementWatcher = StatementWatcher()
    /// Set while the proxy reads the session's state; the client waits meanwhile.
    private(set) var reading: Conversation?
    private(set) var isParked: Bool = false
    /// Why the last reading has found that the session cannot move.
    private(set) var obstacle: String?

    private unowned let session: Session
    private let identity: Successor.Identity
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

    /// - Parameter switchover: One that is running now; a session that begins during it is not prepared.
    init(session: Session, identity: Successor.Identity, switchover: String?) {
        self.session = session
        self.identity = identity
        preparedFor = switchover
    }

    /// A session that stays busy is not waited for: it is read in the pause.
    var isPreparing: Bool { !isRereading && (reading != nil || successor?.state == .working) }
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
        guard readFor != switchover.id || statements.hasNews else {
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
        // The database's functions are looked through once, and again after an obstacle, which may be that this has failed.
        let scansFunctions: Bool = readFor != switchover.id || obstacle != nil
        isRereading = !scansFunctions && (isRereading || successor?.state != .working)
        (preparedFor, readFor, statements.hasNews) = (switchover.id, switchover.id, false)
        let conversation: Conversation = Conversation(server: server) { [unowned self] failure in
            reading = nil
            session.conversationFailed(failure)
        }
        reading = conversation
        (server.sink, server.isThrottled, server.inboxLimit) = (nil, false, Self.rowLimit)
        read(in: conversation, scansFunctions: scansFunctions) { [unowned self] snapshot in
            conversation.end()
            reading = nil
            rereadingTicket.take()?.release()
            server.inboxLimit = ProxyLoop.readSize
            note(snapshot, target: switchover.target)
            session.beginRelay()
        }
    }

    private func read(in conversation: Conversation, scansFunctions: Bool, then: @escaping (SessionSnapshot) -> Void) {
        let client: Connection = session.client
        let statements: StatementWatcher = statements
        var snapshot: SessionSnapshot = SessionSnapshot()
        let rows: (@escaping ([[UInt8]?]?) -> Void) -> (Message) -> Void = { take in
            { message in
                if message.kind == Message.Backend.dataRow { take(message.columns) }
                // These are the client's, although they arrive now.
                if message.kind == Message.Backend.notification || message.kind == Message.Backend.parameterStatus {
                    client.write(.init(messages: [message]))
                }
            }
        }
        let functions: [Message] = scansFunctions ? ExtendedQuery.query(SessionSnapshot.functionQuery) : []
        conversation.request(functions, each: rows { statements.scanner.scan($0?.first.flatMap { $0 } ?? []) }) { functionError in
            let names: String = statements.scanner.names.sorted().joined(separator: ",")
            let query: [Message] = ExtendedQuery.query(SessionSnapshot.stateQuery, parameters: [names])
            conversation.request(query, each: rows { snapshot.add(row: $0) }) { error in
                let failure: String? = (functionError ?? error).map { "its state could not be read (SQLSTATE \($0))" }
                then((statements.scanner.obstacle ?? failure).map { SessionSnapshot(obstacle: $0) } ?? snapshot)
            }
        }
    }

    private func note(_ snapshot: SessionSnapshot, target: RoutingTable.Backend) {
        self.snapshot = snapshot
        obstacle = snapshot.obstacle
        guard obstacle == nil else { return dropSuccessor() }
        if successor == nil { beginSuccessor(on: target, isLastAttempt: false) }
        successor?.take(snapshot, unnamedStatement: statements.unnamedStatement)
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
        successor = Successor(backend: backend, identity: identity, snapshot: snapshot, host: session.host) { [weak session] in
            session?.judgeRelay()
        }
        if isParked { successor?.take(snapshot, unnamedStatement: statements.unnamedStatement) }
    }

    func serverWasLeft() {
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
    }

    private func dropSuccessor() {
        successor?.close()
        successor = nil
    }
}
