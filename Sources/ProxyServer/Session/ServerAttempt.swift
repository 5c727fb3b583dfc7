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

    init(session: Session, target: RouteBoard.Target) {
        self.session = session
        self.target = target
    }

    private var host: LoopSessions { session.host }
    private var client: Connection { session.client }
    private var node: NodeName { target.backend.node }

    func start() {
        // The server's `authentication_timeout` runs neither while it is suspended nor while the proxy itself asks for the password.
        let timeout = session.settings.startupTimeout
        session.startTimer(timeout) { [self] in
            let seconds = timeout.components.seconds
            session.refuse(dialer == nil ? .loginTimedOut(after: seconds) : .noAnswer(from: node.rawValue, after: seconds))
        }
        host.surroundings.resolver.resolve(target.backend, on: host.loop) { [self] endpoints in
            guard !isCanceled else { return }
            guard let first = endpoints.first else { return session.connectFailed() }
            admit(at: first) { [self] rule, serverRule in
                guard !isCanceled else { return }
                if let rule, serverRule?.method == "trust", session.passedCheck == nil { return checkPassword(rule: rule) }
                dial(endpoints, rule: rule, serverRule: serverRule)
            }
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
        let conversation: Conversation = Conversation(server: nil, client: client, onFailure: session.conversationFailed)
        passwordCheck = conversation
        let exchange: PasswordExchange = PasswordExchange(
            user: startup.user, node: node, client: client, conversation: conversation, roles: host.surroundings.roles, loop: host.loop)
        exchange.authenticate(allowsMD5: LoginMethod(rule) != .scram) { [session] saved in
            session.passedCheck = saved
            session.route()
        }
    }

    /// PX11. Without enforcement the session goes on at once, and a refusal is only reported.
    private func admit(at endpoint: Endpoint, then: @escaping (AccessRule?, _ serverRule: AccessRule?) -> Void) {
        if !target.enforcesAccess { then(nil, nil) }
        guard let access = host.board.policy.servers[node] else {
            return enforce(.lookupFailed(of: "the rules of pg_hba.conf", on: node.rawValue))
        }
        let admission: Admission = Admission(access: access, node: node, server: endpoint, surroundings: host.surroundings, loop: host.loop)
        guard let startup = session.startup else {
            guard target.enforcesAccess else { return }
            if admission.admitsUninspected(client: session.address) { return then(nil, nil) }
            let reason: String = "cannot apply pg_hba.conf to host \"\(session.address)\" while TLS passes through the proxy"
            return reject(nil, .notAdmitted(reason))
        }
        admission.decide(startup, from: session.address, isEncrypted: client.tls != nil) { [self] outcome in
            switch outcome {
            case .admitted(let rule, _) where LoginMethod(rule) == .impossible: reject(startup, .unsupportedMethod(rule.method))
            case .admitted(let rule, let serverRule): if target.enforcesAccess { then(rule, serverRule) }
            case .refused(let message): reject(startup, .notAdmitted(message))
            case .unknown(let refusal): enforce(refusal)
            }
        }
    }

    private func reject(_ startup: StartupMessage?, _ refusal: ProxyRefusal) {
        let record: AccessRefusal = AccessRefusal(
            address: "\(session.address)", user: startup?.user ?? "", database: startup?.database ?? "", server: node,
            reason: refusal.message, isEnforced: target.enforcesAccess)
        host.note(.refused(record))
        enforce(refusal)
    }

    private func enforce(_ refusal: ProxyRefusal) { if target.enforcesAccess, !isCanceled { session.refuse(refusal) } }

    private func dial(_ endpoints: [Endpoint], rule: AccessRule?, serverRule: AccessRule?) {
        let packet: ByteBuffer = session.startup?.packet ?? client.inbox
        dialer = ServerDialer(endpoints: endpoints, firstPacket: packet, usesTLS: client.tls != nil, host: host) { [self] outcome in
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
                guard let startup = session.startup else { return passThrough(server, sent: packet.readableBytes) }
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

    private func logIn(on server: Connection, startup: StartupMessage, rule: AccessRule?, serverRule: AccessRule?) {
        let policy: SessionPolicy = host.board.policy
        let moves: Bool = policy.settings.movesSessions && session.port == .primary && startup.replication == .none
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
                if moves {
                    let identity: Successor.Identity = .init(
                        startup: startup, address: session.address, saved: result.saved, usesTLS: client.tls != nil)
                    session.move = SessionMove(session: session, identity: identity, switchover: host.board.verdict(target).switchover?.id)
                }
                session.beginRelay()
            })
        advance()
    }
}
