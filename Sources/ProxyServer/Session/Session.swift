import AccessRules
import ClusterModel
import NIOCore

/// One client of the proxy, from its first byte to its end. Lives on one event loop, with both sockets.
///
/// This file chooses a server, `ServerAttempt` gets the client in, `Session+Relay.swift` passes the bytes, and
/// `Session+End.swift` ends it.
final class Session {
    /// They follow in this order. A session returns to `holding` or `connecting` while the client has heard nothing of a server, and
    /// to `startup` while it has only asked for encryption.
    enum Phase { case startup, holding, connecting, login, relaying, ended }

    /// How often a primary that cannot be reached is tried again while the session is held (PX3).
    private static let retryInterval: Duration = .milliseconds(200)

    let host: LoopSessions
    let port: PortType
    let client: Connection
    var phase = Phase.startup
    var handshake: ClientHandshake
    var request: ClientHandshake.Request?
    /// The server this session is counted for.
    var target: RouteBoard.Target?
    var attempt: ServerAttempt?
    /// The client has passed the proxy's own check of its password.
    var passedCheck: SavedLogin?
    /// nil until a server has answered, and while the session is parked without one.
    var server: Connection?
    var timer: LoopTimer?

    var relay = RelayState()
    /// nil before the login has succeeded, and if the session is opaque.
    var gate: CommitGate?
    /// PX3: the client is not passed on until the switchover ends.
    var isPaused: Bool = false
    /// Of the table that this session was judged by last.
    var revision: Int = 0
    /// The table asks something of this session as soon as it is idle.
    var actsWhenIdle: Bool = false
    /// The bytes of this server count only before the lease's deadline (PX9).
    var isOwnPrimary: Bool = false
    /// Set while the server's bytes are held for a new lease.
    var leaseAwaitedSince: ContinuousClock.Instant?
    var hasKeepalive: Bool = false
    /// The key of BackendKeyData that the client has, and the one of its present server process.
    var cancelKeys: (original: [UInt8], current: [UInt8]) = ([], [])
    var move: SessionMove?
    var hasUnrepeatableLogin: Bool = false
    /// Set during a switchover or a forecast of one.
    var passage: SwitchoverPassage?
    var slot: SlotClaim?
    /// Set if the client is another node's proxy.
    var tunnel: Tunnel?

    /// PX7: servers that could not be reached for this session.
    private var failed: Set<NodeName> = []
    private var wasUnreachable: Bool = false
    private var heldSince: ContinuousClock.Instant?
    private var holdTimer: LoopTimer?
    /// Told when the client has said who it is: it asked for encryption first, and heard "no".
    private var owedRefusal: ProxyRefusal?

    init(client: Connection, peer: Endpoint, port: PortType, host: LoopSessions) {
        self.client = client
        self.port = port
        self.host = host
        handshake = ClientHandshake(
            peer: peer, isLoadBalancer: host.board.policy.settings.loadBalancers.contains { $0.contains(peer.host) })
    }

    var board: RouteBoard { host.board }
    var address: IPHost { handshake.address.host }

    var startup: StartupMessage? {
        if case .session(let startup) = request { startup } else { nil }
    }

    // MARK: startup (PX5)

    func start() {
        host.note(.accepted(port))
        client.onEvent = handleClient
        // Limit: cancel requests must pass when all sessions are taken, but not without end.
        let limit: Int = board.policy.settings.maxSessions
        if board.clients > limit + 256 { return refuse(.tooMany(limit)) }
        awaitStartup()
    }

    private func handleClient(_ event: Connection.Event) {
        if let tunnel, event != .outputFailed, !client.isBroken { return tunnel.handlePeer(event) }
        switch (event, phase) {
        case (.input, .startup): readStartup()
        case (.input, .login): attempt?.advance()
        case (.input, .connecting): attempt?.passwordCheck?.advance()
        case (.input, .ended): client.consume()
        case (.input, _): break
        case (.drained, .ended): lingerThenClose()
        case (.drained, _): server?.isThrottled = false
        case (.inputEnded, .relaying) where !client.isBroken: clientClosedInput()
        case (.inputEnded, .holding), (.inputEnded, .connecting), (.inputEnded, .login):
            // Statements that came right behind the startup packet are still to be run.
            if client.isBroken || startup == nil || client.inbox.readableBytes == 0 { close() }
        case (.inputEnded, _), (.outputFailed, _): close()
        }
    }

    private func awaitStartup() {
        let limit: Duration = board.policy.settings.startupTimeout
        startTimer(limit) { self.refuse(self.owedRefusal ?? .malformed("it was not complete within \(limit.inSeconds) s")) }
    }

    private func readStartup() {
        do throws(ProxyRefusal) {
            request = try handshake.advance(client) { [board, owedRefusal] in owedRefusal == nil ? board.encryption(for: $0) : .decline }
        } catch {
            return finish(with: error)
        }
        guard let request else { return }
        timer?.cancel()
        if case .cancel(let key) = request {
            (phase, self.request) = (.connecting, nil)
            return CancelRelay.send(key: key, port: port, host: host) { self.finish(with: nil) }
        }
        if case .tunnel(let body) = request {
            (phase, self.request) = (.connecting, nil)
            tunnel = Tunnel(request: body, peer: client, host: host) { self.finish(with: nil, patiently: true) }
            return tunnel == nil ? close() : ()
        }
        if let owedRefusal { return refuse(owedRefusal) }
        if board.clients > board.policy.settings.maxSessions { return refuse(.tooMany(board.policy.settings.maxSessions)) }
        route()
    }

    /// Ends a session with the reason.
    ///
    /// In answer to an SSLRequest libpq shows no error and tries no further host, so the client hears "no encryption" first,
    /// and the reason in answer to its startup packet.
    func refuse(_ refusal: ProxyRefusal) {
        guard phase != .ended, case .passThrough(let isDirect) = request else { return finish(with: refusal) }
        // Nothing can be said to a client that began with TLS.
        guard !isDirect else { return finish(with: nil) }
        endHold(resumed: false)
        owedRefusal = refusal
        beginAnew()
    }

    /// Leaves the server, if there is one, and reads the client's inbox as a first packet again.
    func beginAnew() {
        leaveServer()
        (phase, request, failed) = (.startup, nil, [])
        awaitStartup()
        readStartup()
    }

    // MARK: route

    /// Chooses a server by the table in force; also after a hold and after a server failed.
    func route() {
        leaveServer()
        // The table that has ended a wait may be the first to say that TLS ends here.
        if case .passThrough = request, phase == .holding, case .terminate = board.encryption(for: address) { return beginAnew() }
        if board.consumers.refuses(login: startup, on: board) { return refuse(.cutOff) }
        switch board.route(port, client: address, excluding: failed) {
        case .to(let target):
            (phase, self.target) = (.connecting, target)
            attempt = ServerAttempt(session: self, target: target)
            attempt?.start()
        case .hold: hold()
        // PX3: the cluster needs a few seconds to notice that its primary is gone.
        case .primaryFailed:
            hold()
            startTimer(Session.retryInterval, route)
        case .refuse(let refusal):
            host.note(.routingFailed(port, .noBackend, backend: nil))
            refuse(failed.first.map { .unreachable($0.rawValue) } ?? refusal)
        }
    }

    /// PX3: waits for a server that can take the session.
    private func hold() {
        (phase, failed) = (.holding, [])
        timer?.cancel()
        guard holdTimer == nil else { return }
        let since: ContinuousClock.Instant = heldSince ?? .now
        if exchange(&heldSince, with: since) == nil { host.note(.held(port)) }
        let limit: Duration = board.consumers.holdLimit(for: startup, on: board)
        holdTimer = host.loop.schedule(after: max(.zero, limit - since.duration(to: .now))) {
            // An attempt that is under way goes on. If it fails, the session is refused at once.
            guard self.phase == .holding else { return self.holdTimer = nil }
            self.host.note(.routingFailed(self.port, .noBackend, backend: nil))
            self.refuse(self.board.holdOver(after: limit))
        }
    }

    func endHold(resumed: Bool) {
        guard let since = exchange(&heldSince, with: nil) else { return }
        holdTimer.take()?.cancel()
        host.note(.holdEnded(.now - since, resumed: resumed))
    }

    /// PX7: one other server is tried on the replica port.
    func connectFailed() {
        guard let target else { return }
        let node: NodeName = target.backend.node
        if !wasUnreachable { host.note(.routingFailed(port, .backendConnectFailed, backend: node)) }
        wasUnreachable = true
        failed.insert(node)
        if target.asPrimary || failed.count == 1 { route() } else { refuse(.unreachable(node.rawValue)) }
    }

    // MARK: a new table (PX1)

    func tableChanged() {
        gate?.noteSlotReaders()
        switch phase {
        case .startup, .ended: break
        case .holding: route()
        case .connecting:
            guard let target, attempt?.passwordCheck == nil else { return }
            let verdict: RouteBoard.Verdict = board.verdict(target)
            if verdict.fate != .stays || verdict.isDrained { route() }
        case .login, .relaying: judgeRelay()
        }
    }

    func startTimer(_ delay: Duration, _ action: @escaping () -> Void) {
        timer?.cancel()
        timer = host.loop.schedule(after: delay, action)
    }
}
