import ClusterModel
import Glibc
import NIOCore
import Synchronization

/// What all sessions of one proxy have in common.
struct SessionSurroundings: Sendable {
    let board: RouteBoard
    let roles: RoleDirectory
    let resolver: Resolver
    let slots: SlotQueue
    let commits: CommitMonitor.Source
    let cancels: CancelLog = CancelLog()
    let settingNames: KnownSettingNames = KnownSettingNames()
    /// PX9: whether this node's primary may still be heard.
    let deadline: @Sendable () -> Bool
    /// For how long its bytes are held after that (LE13).
    let suspensionTimeout: @Sendable () -> Duration
    let observer: @Sendable (ProxyEvent) -> Void
}

/// The sessions of one event loop.
///
/// Safety: except for `load`, everything is used on `loop` only.
final class LoopSessions: @unchecked Sendable {
    let loop: ProxyLoop = ProxyLoop()
    let surroundings: SessionSurroundings
    let board: RouteBoard
    let moves: MoveQueue
    /// Clients that have been given to this loop and are not closed.
    let load: Atomic<Int> = Atomic(0)
    var acceptors: [Acceptor] = []
    var serverTimeouts: ServerTimeouts = ServerTimeouts()
    var surveys: SurveyCache = SurveyCache()
    var codeVersions: CodeVersionCache = CodeVersionCache()
    private(set) lazy var stageWatch: StageWatch = StageWatch(host: self)
    private(set) lazy var census: SessionCensus = SessionCensus(host: self)
    private(set) lazy var commits: CommitMonitor = CommitMonitor(host: self)

    private var sessions: [ObjectIdentifier: Session] = [:]
    private var liveness: LoopTimer?
    private var onEmptied: (() -> Void)?

    init(surroundings: SessionSurroundings) {
        self.surroundings = surroundings
        board = surroundings.board
        moves = MoveQueue(loop: loop)
    }

    var allSessions: some Collection<Session> { sessions.values }

    func note(_ event: ProxyEvent) {
        board.note(event)
        surroundings.observer(event)
    }

    /// Takes a client that has just been accepted; a stopped proxy closes it.
    func add(descriptor: Int32, peer: Endpoint, port: PortType) {
        let session = Session(client: Connection(descriptor: descriptor, loop: loop), peer: peer, port: port, host: self)
        sessions[ObjectIdentifier(session)] = session
        session.start()
        if onEmptied == nil { watch() } else { session.close() }
    }

    func remove(_ session: Session) {
        guard sessions.removeValue(forKey: ObjectIdentifier(session)) != nil else { return }
        // Callers further up the stack still use it.
        loop.later { withExtendedLifetime(session) {} }
        load.subtract(1, ordering: .relaxed)
        note(.closed(session.port))
        if sessions.isEmpty { onEmptied?() }
    }

    func tableChanged() {
        stageWatch.readTable()
        var ordered: [Session] = Array(sessions.values)
        // Clients that wait come first.
        _ = ordered.partition { $0.phase == .relaying && $0.client.inbox.readableBytes == 0 }
        for session in ordered { session.tableChanged() }
        stageWatch.watch()
    }

    /// The end of a drain's patience.
    func cutDrained(_ node: NodeName) {
        for session in sessions.values where session.target?.backend.node == node {
            session.cut(.drain, .draining("server \"\(node)\" is drained and the drain timeout has expired"))
        }
    }

    func cutReplicaSessions(reason: String) {
        for session in sessions.values where session.target?.asPrimary == false { session.cut(.fence, .roleChange(reason)) }
    }

    func closeListeners() {
        for acceptor in exchange(&acceptors, with: []) { acceptor.close() }
    }

    /// Ends every session, and calls `then` once when the last socket is closed.
    func stop(then: @escaping () -> Void) {
        liveness?.cancel()
        onEmptied = {
            self.onEmptied = {}
            then()
        }
        if sessions.isEmpty { onEmptied?() }
        for session in sessions.values { session.stop() }
    }

    /// The most bytes that wait in one direction of one session.
    func largestBuffer() -> Int { sessions.values.map { max($0.client.bufferedBytes, $0.server?.bufferedBytes ?? 0) }.max() ?? 0 }

    func clients() -> [ProxiedClient] {
        sessions.values.compactMap { session in
            guard session.phase == .relaying, let target = session.target else { return nil }
            let key: [UInt8] = session.cancelKeys.current
            return ProxiedClient(
                backend: target.backend.node, portType: session.port.rawValue,
                pid: key.count < 4 ? nil : key.prefix(4).reduce(0) { $0 << 8 | Int($1) },
                proxyPort: session.server.flatMap { Endpoint(boundTo: $0.descriptor)?.port }, clientAddress: "\(session.address)",
                clientPort: session.handshake.address.port, user: session.startup?.user, database: session.startup?.database,
                tls: session.client.tls != nil || session.relay.isOpaque)
        }
    }

    // MARK: dead servers

    /// Looks for servers that no longer acknowledge, a third of the shortest timeout apart, while there are sessions.
    private func watch() {
        guard liveness == nil, onEmptied == nil, !sessions.isEmpty else { return }
        let settings = board.policy.settings
        liveness = loop.schedule(after: settings.deadServerAfter / 3) {
            self.liveness = nil
            let now = ContinuousClock.now
            for session in self.sessions.values { session.checkServer(timeouts: self.serverTimeouts, settings: settings, at: now) }
            self.watch()
        }
    }
}
