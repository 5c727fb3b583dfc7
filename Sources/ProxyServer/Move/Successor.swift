import AccessRules
import ClusterModel
import NIOCore
import Secrecy

/// The server connection that a session will move to: it logs in as the client did, and takes the session's state.
///
/// It may begin on the switchover's target while that is still a replica, because sessions survive a promotion.
final class Successor {
    enum State: Equatable {
        case working
        /// It has the last state that it was given.
        case ready
        case failed(String)
    }

    /// What it takes to log in again.
    struct Identity {
        var startup: StartupMessage
        var address: IPHost
        var saved: SavedLogin
        var usesTLS: Bool
    }

    let backend: RoutingTable.Backend
    private(set) var state: State = .working
    private(set) var cancelKey: [UInt8] = []

    private let identity: Identity
    private let host: LoopSessions
    private var onChange: (() -> Void)?
    private var dialer: ServerDialer?
    private var conversation: Conversation?
    private var isLoggedIn: Bool = false
    private var isServerProven: Bool = false
    private var wanted: (snapshot: SessionSnapshot, unnamedStatement: [UInt8]?)
    private var applied: (snapshot: SessionSnapshot, unnamedStatement: [UInt8]?)?
    private var ticket: MoveQueue.Ticket?

    /// - Parameter onChange: Called later, whenever `state` has become `ready` or `failed`.
    init(backend: RoutingTable.Backend, identity: Identity, snapshot: SessionSnapshot, host: LoopSessions, onChange: @escaping () -> Void) {
        self.backend = backend
        self.identity = identity
        self.host = host
        self.onChange = onChange
        wanted = (snapshot, nil)
        ticket = host.moves.enqueue { host.surroundings.resolver.resolve(backend, on: host.loop, then: self.admit) }
    }

    func take(_ snapshot: SessionSnapshot, unnamedStatement: [UInt8]?) {
        wanted = (snapshot, unnamedStatement)
        if state == .ready { restore() }
    }

    /// Gives up the connection, which must be `ready`.
    func detach() -> Connection? {
        let connection: Connection? = conversation?.server
        conversation?.end()
        conversation = nil
        close()
        return connection
    }

    func close() {
        onChange = nil
        ticket?.release()
        dialer?.cancel()
        conversation?.end()
        if isLoggedIn { conversation?.tellServer(Message(kind: Message.Frontend.terminate)) }
        conversation?.server?.close()
        (dialer, conversation) = (nil, nil)
    }

    private func fail(_ reason: String) {
        let report: (() -> Void)? = onChange
        close()
        state = .failed(reason)
        if let report { host.loop.later(report) }
    }

    // MARK: Login

    /// PX11: the target's rules may differ from those that admitted the client.
    private func admit(to endpoints: [Endpoint]) {
        guard host.board.enforcesAccess, let first = endpoints.first else { return dial(endpoints) }
        guard let access = host.board.policy.servers[backend.node] else {
            return fail("the rules of server \"\(backend.node)\" are unknown")
        }
        Admission(access: access, node: backend.node, server: first, surroundings: host.surroundings, loop: host.loop)
            .decide(identity.startup, from: identity.address, isEncrypted: identity.usesTLS) { outcome in
                guard case .admitted(let rule, _) = outcome, LoginMethod(rule) == .trust || self.identity.saved.satisfies(LoginMethod(rule))
                else {
                    return self.fail("pg_hba.conf of server \"\(self.backend.node)\" does not admit it")
                }
                self.dial(endpoints)
            }
    }

    private func dial(_ endpoints: [Endpoint]) {
        guard onChange != nil else { return }
        dialer = ServerDialer(endpoints: endpoints, firstPacket: identity.startup.packet, usesTLS: identity.usesTLS, host: host) {
            outcome in
            guard case .answered(let server) = outcome else { return self.fail("could not connect to server \"\(self.backend.node)\"") }
            self.logIn(on: server)
        }
    }

    private func logIn(on server: Connection) {
        let conversation: Conversation = Conversation(server: server) { failure in
            guard case .serverError(let error) = failure else { return self.fail("the login to server \"\(self.backend.node)\" failed") }
            self.fail("server \"\(self.backend.node)\" refused it (SQLSTATE \(error.errorField("C") ?? ""))")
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
            self.restore()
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
        default: fail("its authentication method cannot be repeated")
        }
    }

    // MARK: State

    private func restore() {
        guard let conversation else { return }
        let goal: (snapshot: SessionSnapshot, unnamedStatement: [UInt8]?) = wanted
        if let applied, applied == goal { return becomeReady(conversation) }
        state = .working
        var messages: [Message] = []
        if applied?.snapshot != goal.snapshot {
            if let applied, applied.snapshot != SessionSnapshot() {
                messages = [ExtendedQuery.parse(text: Array("DISCARD ALL".utf8))] + ExtendedQuery.run() + [ExtendedQuery.sync]
            }
            messages += goal.snapshot.restoration
        }
        conversation.request(messages) { error in
            if let error { return self.fail("its settings or prepared statements could not be restored (SQLSTATE \(error))") }
            // The client's Parse may have failed too; binding the statement is then an error on either server.
            let unnamed: Message? = goal.unnamedStatement.map { Message(kind: Message.Frontend.parse, body: ByteBuffer(bytes: $0)) }
            conversation.request([unnamed ?? ExtendedQuery.close(), ExtendedQuery.sync]) { _ in
                self.applied = goal
                self.restore()
            }
        }
    }

    private func becomeReady(_ conversation: Conversation) {
        guard state != .ready else { return }
        state = .ready
        ticket?.release()
        awaitEnd(conversation)
        if let onChange { host.loop.later(onChange) }
    }

    private func awaitEnd(_ conversation: Conversation) {
        conversation.awaitServer { message in
            if message.kind == Message.Backend.error { conversation.fail(.serverError(message)) } else { self.awaitEnd(conversation) }
        }
    }
}
