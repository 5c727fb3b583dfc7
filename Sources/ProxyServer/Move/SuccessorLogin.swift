import AccessRules
import ClusterModel
import NIOCore
import Secrecy

/// Logs in to a server as a session's client did, with what the proxy has kept of that login.
final class SuccessorLogin {
    struct Identity {
        var startup: StartupMessage
        var address: IPHost
        var saved: SavedLogin
        /// The client's connection.
        var tls: TLSSession?
    }

    private(set) var conversation: Conversation?
    private(set) var cancelKey: [UInt8] = []
    /// It follows the connection for as long as `conversation` lasts.
    private(set) var reported: ReportedParameters = ReportedParameters()

    private let backend: RoutingTable.Backend
    private let identity: Identity
    private let packet: ByteBuffer
    private let host: LoopSessions
    private var onReady: ((Conversation) -> Void)?
    private var onFailure: ((String) -> Void)?
    private var dialer: ServerDialer?
    private var isLoggedIn: Bool = false
    private var isServerProven: Bool = false

    /// - Parameters:
    ///   - defaults: Settings for the startup packet. They win over those of the role, the database and the server.
    ///   - onFailure: Gets the reason, also if the connection ends after the login.
    init(
        backend: RoutingTable.Backend, identity: Identity, defaults: [SettingName: [UInt8]], host: LoopSessions,
        onReady: @escaping (Conversation) -> Void, onFailure: @escaping (String) -> Void
    ) {
        (self.backend, self.identity, self.host) = (backend, identity, host)
        (self.onReady, self.onFailure) = (onReady, onFailure)
        packet = identity.startup.packet(adding: defaults)
        host.loop.later { host.surroundings.resolver.resolve(backend, on: host.loop, then: self.admit) }
    }

    /// Gives up the connection.
    func detach() -> Connection? {
        let connection: Connection? = conversation?.server
        conversation.take()?.end()
        close()
        return connection
    }

    func close() {
        (onReady, onFailure) = (nil, nil)
        dialer.take()?.cancel()
        guard let conversation = conversation.take() else { return }
        conversation.end()
        if isLoggedIn { conversation.tellServer(Message(kind: Message.Frontend.terminate)) }
        conversation.server?.close()
    }

    private func fail(_ reason: String) {
        let report: ((String) -> Void)? = onFailure
        close()
        report?(reason)
    }

    /// PX11: the target's rules may differ from those that admitted the client.
    private func admit(to endpoints: [Endpoint]) {
        guard host.board.policy.allows(identity.tls, on: backend.node) else {
            return fail("server \"\(backend.node)\" does not allow its TLS version or cipher")
        }
        guard let first = endpoints.first else { return fail("could not connect to server \"\(backend.node)\"") }
        guard let access = host.board.policy.servers[backend.node] else {
            return fail("the rules of server \"\(backend.node)\" are unknown")
        }
        Admission(access: access, node: backend.node, server: first, surroundings: host.surroundings, loop: host.loop)
            .decide(identity.startup, from: identity.address, isEncrypted: identity.tls != nil) { outcome in
                guard case .admitted(let rule, let serverRule) = outcome,
                    LoginMethod(rule) == .trust || self.identity.saved.satisfies(LoginMethod(rule))
                else {
                    return self.fail("pg_hba.conf of server \"\(self.backend.node)\" does not admit it")
                }
                self.dial(endpoints, security: .init(isClientEncrypted: self.identity.tls != nil, serverRule: serverRule))
            }
    }

    private func dial(_ endpoints: [Endpoint], security: ServerDialer.Security) {
        guard onFailure != nil else { return }
        dialer = ServerDialer(endpoints: endpoints, firstPacket: packet, security: security, host: host) { outcome in
            guard case .answered(let server) = outcome else { return self.fail("could not connect to server \"\(self.backend.node)\"") }
            self.logIn(on: server)
        }
    }

    private func logIn(on server: Connection) {
        let conversation: Conversation = Conversation(server: server) { failure in
            guard case .serverError(let error) = failure else { return self.fail("the login to server \"\(self.backend.node)\" failed") }
            self.fail("server \"\(self.backend.node)\" refused it (SQLSTATE \(error.errorField("C") ?? ""))")
        }
        conversation.onParameterStatus = { message in
            if self.isLoggedIn { self.reported.note(message.bytes) } else { self.reported.noteAtLogin(message.body) }
        }
        self.conversation = conversation
        server.onEvent = { _ in conversation.advance() }
        awaitLogin(conversation)
        conversation.advance()
    }

    private func awaitLogin(_ conversation: Conversation) {
        conversation.awaitServer { message in
            if message.kind == Message.Backend.error { return conversation.fail(.serverError(message)) }
            if let code = message.authenticationCode, code != Message.Authentication.ok { return self.answer(message, in: conversation) }
            if message.kind == Message.Backend.keyData { self.cancelKey = message.bytes }
            guard message.kind == Message.Backend.ready else { return self.awaitLogin(conversation) }
            guard self.isServerProven || self.host.board.policy.trusts(conversation.server, as: self.backend.node) else {
                return conversation.fail(.serverLost)
            }
            self.isLoggedIn = true
            self.onReady.take()?(conversation)
        }
    }

    private func answer(_ request: Message, in conversation: Conversation) {
        switch (request.authenticationCode, identity.saved) {
        case (Message.Authentication.sasl, .scram(let keys)):
            let scram: ScramClient = ScramClient(nonce: Scram.makeNonce(), binding: conversation.server?.tls?.channelBinding)
            conversation.tellServer(scram.initialResponse)
            conversation.awaitAuthentication(Message.Authentication.saslContinue) { serverFirst in
                guard let answer = scram.respond(serverFirst: serverFirst, keys: keys) else { return conversation.fail(.serverLost) }
                conversation.tellServer(answer.response)
                conversation.awaitAuthentication(Message.Authentication.saslFinal) { signature in
                    guard SecretBytes.areEqual(signature, answer.serverFinal) else { return conversation.fail(.serverLost) }
                    self.isServerProven = true
                    self.awaitLogin(conversation)
                }
            }
        case (Message.Authentication.md5, .md5) where host.board.policy.trusts(conversation.server, as: backend.node):
            let question: RoleQuestion = RoleQuestion(role: identity.startup.user, server: backend.node, acceptsReplica: true)
            host.surroundings.roles.lookUp(question, on: host.loop) { credentials in
                guard let response = PasswordExchange.md5Response(secret: credentials?.secret, salt: request.authenticationData) else {
                    return conversation.fail(.serverLost)
                }
                conversation.tellServer(.password(response))
                self.awaitLogin(conversation)
                conversation.advance()
            }
        default: fail(SavedLogin.unrepeatable)
        }
    }
}
