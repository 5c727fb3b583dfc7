import AccessRules
import ClusterModel
import NIOCore

/// One attempt to get a session's client into a server: admission, connection and authentication, up to the first ReadyForQuery.
final class ServerAttempt {
    /// The proxy's own check of the password, while it runs.
    private(set) var passwordCheck: Conversation?

    private let session: Session
    private let target: RouteBoard.Target
    private var dialer: ServerDialer?
    private var login: Login?
    private var isCanceled: Bool = false
    /// Set for a session that passes through and needs its stand-in address.
    private var tunnel: (port: Int, packet: ByteBuffer)?

    init(session: Session, target: RouteBoard.Target) {
        self.session = session
        self.target = target
    }

    private var host: LoopSessions { session.host }
    private var client: Connection { session.client }
    private var node: NodeName { target.backend.node }

    func start() {
        guard host.board.policy.allows(client.tls, on: node) else { return session.refuse(.forbiddenTLS(on: node.rawValue)) }
        startLoginTimer()
        host.surroundings.resolver.resolve(target.backend, on: host.loop) { [self] endpoints in
            guard !isCanceled else { return }
            guard let first = endpoints.first else { return session.connectFailed() }
            admit(at: first) { [self] rule, serverRule in
                guard !isCanceled else { return }
                if let rule, LoginMethod(rule) != .trust, serverRule?.method == "trust", session.passedCheck == nil {
                    return checkPassword(rule: rule)
                }
                awaitSlot { [self] in dial(endpoints, rule: rule, serverRule: serverRule) }
            }
        }
    }

    private func startLoginTimer() {
        // The server's `authentication_timeout` runs neither while it is suspended nor while the proxy itself asks for the password.
        let timeout = host.board.policy.settings.startupTimeout
        session.startTimer(timeout) { [self] in
            let seconds = timeout.components.seconds
            session.refuse(dialer == nil ? .loginTimedOut(after: seconds) : .noAnswer(from: node.rawValue, after: seconds))
        }
    }

    /// PX17. WAL senders have slots of their own.
    private func awaitSlot(then: @escaping () -> Void) {
        let isWALSender: Bool = session.startup.map { $0.replication != .none } ?? false
        guard let options = host.board.policy.settings.queue, !isWALSender else { return then() }
        let claim: SlotClaim = SlotClaim(server: node, host: host)
        var hasWaited: Bool = false
        session.slot = claim
        let onWait: () -> Void = { [session] in
            hasWaited = true
            session.timer?.cancel()
            session.endHold(resumed: true)
        }
        claim.acquire(user: session.startup?.user, options: options, onWait: onWait) { [self] refusal in
            if let refusal { return session.refuse(refusal) }
            if hasWaited { startLoginTimer() }
            then()
        }
    }

    /// Call it after every event of the client or the server, once that has answered.
    func advance() { if session.mayHearServer() { login?.conversation.advance() } }

    func cancel() {
        isCanceled = true
        dialer.take()?.cancel()
        passwordCheck.take()?.end()
        login.take()?.conversation.end()
    }

    /// Safety: a server that trusts the proxy acts on the startup packet at once, and its options can load a library. So the client must
    /// pass first.
    private func checkPassword(rule: AccessRule) {
        guard let startup = session.startup, LoginMethod(rule).checksRolePassword else {
            return session.refuse(.unsupportedMethod(rule.method))
        }
        session.endHold(resumed: true)
        let roles: RoleDirectory = host.surroundings.roles
        // Until the client is challenged, a new primary can take this server's place.
        roles.lookUp(RoleQuestion(role: startup.user, server: node, acceptsReplica: false), on: host.loop) { [self] credentials in
            guard !isCanceled else { return }
            guard let credentials else { return session.refuse(.lookupFailed(of: "the password verifier", on: node.rawValue)) }
            let conversation: Conversation = Conversation(server: nil, client: client, onFailure: session.conversationFailed)
            passwordCheck = conversation
            let exchange: PasswordExchange = PasswordExchange(
                user: startup.user, node: node, client: client, conversation: conversation, roles: roles, loop: host.loop)
            exchange.authenticate(credentials: credentials, allowsMD5: LoginMethod(rule) != .scram) { [session] saved in
                session.passedCheck = saved
                session.route()
            }
            conversation.advance()
        }
    }

    /// PX11. A session that passes through has no rule.
    private func admit(at endpoint: Endpoint, then: @escaping (AccessRule?, _ serverRule: AccessRule?) -> Void) {
        guard let access = host.board.policy.servers[node] else {
            return enforce(.lookupFailed(of: "the rules of pg_hba.conf", on: node.rawValue))
        }
        let admission: Admission = Admission(access: access, node: node, server: endpoint, surroundings: host.surroundings, loop: host.loop)
        guard let startup = session.startup else {
            guard let path = admission.access.uninspectedPath(of: session.address) else {
                return reject(nil, .notAdmitted(ProxyAccess.uninspectedRefusal(of: session.address)))
            }
            if case .tunnel(let entrance, _) = path {
                let request: TunnelRequest = TunnelRequest(client: admission.access.addressAtServer(of: session.address), server: endpoint)
                tunnel = (entrance.port, request.packet(key: entrance.key))
            }
            return then(nil, nil)
        }
        admission.decide(startup, from: session.address, isEncrypted: client.tls != nil) { [self] outcome in
            switch outcome {
            case .admitted(let rule, let serverRule): then(rule, serverRule)
            case .refused(let message): reject(startup, .notAdmitted(message))
            case .unknown(let refusal): enforce(refusal)
            }
        }
    }

    private func reject(_ startup: StartupMessage?, _ refusal: ProxyRefusal) {
        let record: AccessRefusal = AccessRefusal(
            address: "\(session.address)", user: startup?.user ?? "", database: startup?.database ?? "", server: node,
            reason: refusal.message)
        host.note(.refused(record))
        enforce(refusal)
    }

    private func enforce(_ refusal: ProxyRefusal) { if !isCanceled { session.refuse(refusal) } }

    private func dial(_ endpoints: [Endpoint], rule: AccessRule?, serverRule: AccessRule?) {
        let packet: ByteBuffer = session.startup?.packet ?? client.inbox
        var first: ByteBuffer = packet
        if let tunnel { first = ByteBuffer(bytes: Array(tunnel.packet.readableBytesView) + packet.readableBytesView) }
        let targets: [Endpoint] = tunnel.map { tunnel in endpoints.map { Endpoint(host: $0.host, port: tunnel.port) } } ?? endpoints
        let security: ServerDialer.Security = .init(isClientEncrypted: client.tls != nil, serverRule: serverRule)
        dialer = ServerDialer(endpoints: targets, firstPacket: first, security: security, isTunnel: tunnel != nil, host: host) {
            [self] outcome in
            dialer = nil
            switch outcome {
            case .unreachable: session.connectFailed()
            case .withoutTLS: session.refuse(.insecureServer(node.rawValue, problem: "it does not offer TLS"))
            case .ownPort:
                host.note(.routingFailed(session.port, .backendConnectFailed, backend: node))
                session.refuse(.ownAddress(node.rawValue))
            case .answered(let server) where Self.isNotAcceptingConnections(server):
                server.close()
                session.connectFailed()
            case .answered(let server):
                session.endHold(resumed: true)
                session.phase = .login
                session.join(server, target: target)
                session.judgeRelay()
                guard !isCanceled else { return }
                guard let startup = session.startup, let rule else { return passThrough(server, sent: packet.readableBytes) }
                logIn(on: server, startup: startup, rule: rule, serverRule: serverRule)
            }
        }
    }

    /// The server is starting, recovering or shutting down.
    private static func isNotAcceptingConnections(_ server: Connection) -> Bool {
        guard case .complete(let message) = Message.parse(server.inbox, limit: server.inboxLimit) else { return false }
        return message.errorField("C") == ProxyRefusal.SQLState.cannotConnectNow.rawValue
    }

    private func passThrough(_ server: Connection, sent: Int) {
        guard session.mayHearServer() else { return }
        client.consume(sent)
        guard case .passThrough(isDirect: false) = session.request, server.inbox.readableBytesView.first == UInt8(ascii: "N") else {
            session.timer?.cancel()
            session.relay = RelayState(isOpaque: true)
            return session.beginRelay()
        }
        // The client goes on without this kind of encryption, and the proxy can read its session.
        client.write(server.consume(1))
        session.beginAnew()
    }

    private func logIn(on server: Connection, startup: StartupMessage, rule: AccessRule, serverRule: AccessRule?) {
        let policy: SessionPolicy = host.board.policy
        let moves: Bool =
            policy.settings.moves(user: startup.user, database: startup.database) && session.port == .primary
            && startup.replication == .none
        let request: Login.Request = Login.Request(
            startup: startup, node: node, rule: rule, serverRule: serverRule, passed: session.passedCheck, keepsKeys: moves,
            isServerTrusted: { [node] in policy.trusts(server, as: node) })
        let conversation: Conversation = Conversation(server: server, client: client, onFailure: session.conversationFailed)
        login = Login(
            request: request, client: client, conversation: conversation, roles: host.surroundings.roles, loop: host.loop,
            onAuthenticated: { [session] in session.timer?.cancel() },
            onReady: { [self] result in
                login = nil
                session.cancelKeys = (result.cancelKey, result.cancelKey)
                session.gate = CommitGate(session: session, startup: startup)
                session.hasUnrepeatableLogin = moves && !result.saved.isRepeatable
                if moves, result.saved.isRepeatable {
                    let identity: SuccessorLogin.Identity = .init(
                        startup: startup, address: session.address, saved: result.saved, tls: client.tls)
                    session.move = SessionMove(
                        session: session, identity: identity, reported: result.reported,
                        switchover: host.board.verdict(target).switchover?.id)
                }
                session.beginRelay()
            })
        advance()
    }
}
