import AccessRules
import ClusterModel
import NIOCore

/// From the choice of a server to the first ReadyForQuery: admission, connection and authentication.
extension Session {
    /// Limit: as PostgreSQL's default `authentication_timeout`, which does not run while the proxy itself asks for the password.
    private static let loginTimeout: Duration = .seconds(60)

    func connect(to target: RouteBoard.Target) {
        let mine: Int = attempt
        startTimer(Session.loginTimeout) { self.refuse(.loginTimedOut(after: Session.loginTimeout.components.seconds)) }
        host.surroundings.resolver.resolve(target.backend, on: host.loop) { endpoints in
            guard mine == self.attempt else { return }
            guard let first = endpoints.first else { return self.connectFailed() }
            self.admit(to: target, at: first) { rule, serverRule in
                guard mine == self.attempt else { return }
                if let rule, serverRule?.method == "trust", self.passedCheck == nil {
                    return self.checkPassword(rule: rule, target: target)
                }
                self.dial(endpoints, target: target, rule: rule, serverRule: serverRule)
            }
        }
    }

    /// Safety: a server that trusts the proxy acts on the startup packet at once, and its options can load a library. So the client must
    /// pass first.
    private func checkPassword(rule: AccessRule, target: RouteBoard.Target) {
        guard let startup, LoginMethod(rule).checksRolePassword else { return refuse(.unsupportedMethod(rule.method)) }
        endHold(resumed: true)
        let conversation: Conversation = Conversation(server: nil, client: client, onFailure: conversationFailed)
        passwordCheck = conversation
        let exchange: PasswordExchange = PasswordExchange(
            user: startup.user, node: target.backend.node, client: client, conversation: conversation, roles: host.surroundings.roles,
            loop: host.loop)
        exchange.authenticate(allowsMD5: LoginMethod(rule) != .scram) { saved in
            self.passedCheck = saved
            self.route()
        }
    }

    /// PX11. Without enforcement the session goes on at once, and a refusal is only reported.
    private func admit(
        to target: RouteBoard.Target, at endpoint: Endpoint, then: @escaping (AccessRule?, _ serverRule: AccessRule?) -> Void
    ) {
        let node: NodeName = target.backend.node
        let mine: Int = attempt
        if !target.enforcesAccess { then(nil, nil) }
        guard let access = board.policy.servers[node] else {
            if target.enforcesAccess { refuse(.lookupFailed(of: "the rules of pg_hba.conf", on: node.rawValue)) }
            return
        }
        let admission: Admission = Admission(access: access, node: node, server: endpoint, surroundings: host.surroundings, loop: host.loop)
        let reject: (ProxyRefusal) -> Void = { [startup] refusal in
            let record: AccessRefusal = AccessRefusal(
                address: "\(self.address)", user: startup?.user ?? "", database: startup?.database ?? "", server: node,
                reason: refusal.message, isEnforced: target.enforcesAccess)
            self.host.note(.refused(record))
            if target.enforcesAccess, mine == self.attempt { self.refuse(refusal) }
        }
        guard let startup else {
            guard target.enforcesAccess else { return }
            if admission.admitsUninspected(client: address) { return then(nil, nil) }
            return reject(.notAdmitted("cannot apply pg_hba.conf to host \"\(address)\" while TLS passes through the proxy"))
        }
        admission.decide(startup, from: address, isEncrypted: client.tls != nil) { outcome in
            switch outcome {
            case .admitted(let rule, _) where LoginMethod(rule) == .impossible: reject(.unsupportedMethod(rule.method))
            case .admitted(let rule, let serverRule): if target.enforcesAccess { then(rule, serverRule) }
            case .refused(let message): reject(.notAdmitted(message))
            case .unknown(let refusal): if target.enforcesAccess, mine == self.attempt { self.refuse(refusal) }
            }
        }
    }

    private func dial(_ endpoints: [Endpoint], target: RouteBoard.Target, rule: AccessRule?, serverRule: AccessRule?) {
        let node: NodeName = target.backend.node
        let packet: ByteBuffer = startup?.packet ?? client.inbox
        dialer = ServerDialer(endpoints: endpoints, firstPacket: packet, usesTLS: client.tls != nil, host: host) { outcome in
            self.dialer = nil
            switch outcome {
            case .unreachable: self.connectFailed()
            case .withoutTLS: self.refuse(.insecureServer(node.rawValue, problem: "it does not offer TLS"))
            case .ownPort:
                self.host.note(.routingFailed(self.port, .backendConnectFailed, backend: node))
                self.refuse(.ownAddress(node.rawValue))
            case .answered(let server):
                guard !Session.isNotAcceptingConnections(server) else {
                    server.close()
                    return self.connectFailed()
                }
                self.endHold(resumed: true)
                self.phase = .login
                self.join(server, target: target)
                self.judgeRelay()
                guard self.phase == .login else { return }
                if self.startup == nil {
                    self.passThrough(server, sent: packet.readableBytes)
                } else {
                    self.logIn(server, rule, serverRule)
                }
            }
        }
    }

    /// The server is starting, recovering or shutting down.
    private static func isNotAcceptingConnections(_ server: Connection) -> Bool {
        guard case .complete(let message) = Message.parse(server.inbox, limit: server.inboxLimit) else { return false }
        return message.errorField("C") == ProxyRefusal.SQLState.cannotConnectNow.rawValue
    }

    private func passThrough(_ server: Connection, sent: Int) {
        guard mayHearServer() else { return }
        client.consume(sent)
        guard case .passThrough(isDirect: false) = request, server.inbox.readableBytesView.first == UInt8(ascii: "N") else {
            timer?.cancel()
            relay = RelayState(isOpaque: true)
            return beginRelay()
        }
        // The client goes on without this kind of encryption, and the proxy can read its session.
        client.write(server.consume(1))
        beginAnew()
    }

    private func logIn(_ server: Connection, _ rule: AccessRule?, _ serverRule: AccessRule?) {
        guard let startup, let target else { return }
        let policy: SessionPolicy = board.policy
        let moves: Bool = policy.settings.movesSessions && port == .primary && startup.replication == .none
        let request: Login.Request = Login.Request(
            startup: startup, node: target.backend.node, rule: rule, serverRule: serverRule, passed: passedCheck, keepsKeys: moves,
            isServerTrusted: { policy.trusts(server, as: target.backend.node) })
        login = Login(
            request: request, client: client, conversation: Conversation(server: server, client: client, onFailure: conversationFailed),
            roles: host.surroundings.roles, loop: host.loop, onAuthenticated: { self.timer?.cancel() },
            onReady: { result in
                self.login = nil
                self.cancelKeys = (result.cancelKey, result.cancelKey)
                if moves {
                    let identity: Successor.Identity = .init(
                        startup: startup, address: self.address, saved: result.saved, usesTLS: self.client.tls != nil)
                    self.move = SessionMove(session: self, identity: identity, switchover: self.board.verdict(target).switchover?.id)
                }
                self.beginRelay()
            })
        advanceLogin()
    }

    func advanceLogin() { if mayHearServer() { login?.conversation.advance() } }

    func conversationFailed(_ failure: Conversation.Failure) {
        switch failure {
        case .serverLost: finish(with: lost)
        case .refused(let refusal): finish(with: refusal)
        case .serverError(let error):
            client.write(ByteBuffer(messages: [error]))
            finish(with: nil)
        }
    }
}
