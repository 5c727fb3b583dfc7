import AccessRules
import ClusterModel
import NIOCore

/// How the proxy can log in again for a session that it moves.
enum SavedLogin {
    /// The server asked for nothing.
    case none
    /// It asked for something that the proxy does not keep.
    case other
    case scram(Scram.Keys)
    case md5

    static let unrepeatable: String = "its authentication method cannot be repeated"

    var isRepeatable: Bool { if case .other = self { false } else { true } }

    func satisfies(_ method: LoginMethod) -> Bool {
        if case .none = self { false } else { isRepeatable && method.checksRolePassword }
    }
}

/// Takes a client from the server's first answer to ReadyForQuery, and makes it pass the method of its own `pg_hba.conf` rule, whatever
/// the server asks of the proxy's address (PX11).
final class Login {
    struct Request {
        var startup: StartupMessage
        var node: NodeName
        var rule: AccessRule
        var serverRule: AccessRule?
        /// Set if the client has proven its password to the proxy already.
        var passed: SavedLogin?
        /// Learn the SCRAM keys even without TLS, so that the session can move.
        var keepsKeys: Bool
        /// Whether the other end of the TLS connection is the server; asked only if SCRAM does not prove that.
        var isServerTrusted: () -> Bool
    }

    struct Result {
        /// The body of BackendKeyData: the process ID and the secret of cancel requests.
        var cancelKey: [UInt8] = []
        var saved: SavedLogin = .none
        /// Only if the session can move.
        var reported: ReportedParameters = ReportedParameters()
    }

    let conversation: Conversation
    private let request: Request
    private let passwords: PasswordExchange
    private let bridgesScram: Bool
    private let onAuthenticated: () -> Void
    private let onReady: (Result) -> Void
    private var result: Result = Result()
    /// The server has asked for something that satisfies the client's rule.
    private var wasChallenged: Bool = false
    private var isServerProven: Bool = false

    init(
        request: Request, client: Connection, conversation: Conversation, roles: RoleDirectory, loop: ProxyLoop,
        onAuthenticated: @escaping () -> Void, onReady: @escaping (Result) -> Void
    ) {
        self.request = request
        self.conversation = conversation
        self.onAuthenticated = onAuthenticated
        self.onReady = onReady
        bridgesScram = client.tls != nil || request.keepsKeys
        passwords = PasswordExchange(
            user: request.startup.user, node: request.node, client: client, conversation: conversation, roles: roles, loop: loop)
        awaitRequest()
    }

    private var method: LoginMethod { LoginMethod(request.rule) }

    private func awaitRequest() {
        conversation.awaitServer { message in
            if message.kind == Message.Backend.error { return self.conversation.fail(.serverError(message)) }
            guard let code = message.authenticationCode else {
                // NegotiateProtocolVersion and notices may come first.
                guard message.kind != Message.Backend.ready else { return self.conversation.fail(.serverLost) }
                self.conversation.tellClient(message)
                return self.awaitRequest()
            }
            if code == Message.Authentication.ok { self.serverAccepted(message) } else { self.serverAsked(message, code: code) }
        }
    }

    private func serverAsked(_ message: Message, code: Int32) {
        let isScram: Bool = code == Message.Authentication.sasl && Scram.isOffered(in: message)
        if code == Message.Authentication.md5, method == .scram {
            // The role has an MD5 hash, with which a rule for SCRAM admits nobody. Like PostgreSQL, the proxy does not give that away.
            return passwords.authenticate(allowsMD5: false) { _ in self.conversation.fail(.serverLost) }
        }
        guard wasChallenged || accepts(isScram ? .scram : code == Message.Authentication.md5 ? .md5 : .delegated) else { return }
        wasChallenged = true
        if isScram, bridgesScram {
            return passwords.bridgeScram { keys in
                (self.result.saved, self.isServerProven) = (.scram(keys), true)
                self.awaitRequest()
            }
        }
        guard verifyServer() else { return }
        result.saved = code == Message.Authentication.md5 ? .md5 : .other
        conversation.tellClient(message)
        conversation.awaitClient { self.conversation.tellServer($0) }
        awaitRequest()
    }

    /// Fails the login unless the server's method satisfies the client's rule.
    private func accepts(_ used: LoginMethod) -> Bool {
        guard !request.rule.isSatisfied(by: used, serverRule: request.serverRule) else { return true }
        conversation.fail(.refused(.unsupportedMethod(request.rule.method)))
        return false
    }

    private func verifyServer() -> Bool {
        isServerProven = isServerProven || request.isServerTrusted()
        let problem: String = "its certificate is not the one that its node has"
        if !isServerProven { conversation.fail(.refused(.insecureServer(request.node.rawValue, problem: problem))) }
        return isServerProven
    }

    private func serverAccepted(_ message: Message) {
        conversation.awaitClient(nil)
        guard verifyServer() else { return }
        let proceed: () -> Void = {
            self.conversation.tellClient(message)
            self.onAuthenticated()
            self.awaitReady()
        }
        guard !wasChallenged, method != .trust else { return proceed() }
        guard accepts(.trust) else { return }
        if let passed = request.passed {
            result.saved = passed
            return proceed()
        }
        // The known rules did not foresee that the server trusts the proxy. What it has sent stays in the inbox until the client has passed.
        passwords.authenticate(allowsMD5: method != .scram) { saved in
            self.result.saved = saved
            proceed()
        }
    }

    private func awaitReady() {
        conversation.awaitServer { message in
            if message.kind == Message.Backend.error { return self.conversation.fail(.serverError(message)) }
            if message.kind == Message.Backend.keyData { self.result.cancelKey = message.bytes }
            if message.kind == Message.Backend.parameterStatus, self.request.keepsKeys { self.result.reported.noteAtLogin(message.body) }
            self.conversation.tellClient(message)
            guard message.kind == Message.Backend.ready else { return self.awaitReady() }
            self.conversation.end()
            self.onReady(self.result)
        }
    }
}
