import AccessRules
import ClusterModel
import Secrecy

/// The password exchanges in which the proxy checks a client against the role's verifier (decision 0052).
struct PasswordExchange {
    /// Makes the salt of a role without a verifier stable, so that a client cannot tell which roles exist.
    private static let mockKey: [UInt8] = SecretBytes.random(count: 32)

    let user: String
    let node: NodeName
    let client: Connection
    let conversation: Conversation
    let roles: RoleDirectory
    let loop: ProxyLoop

    /// The answer to an MD5 challenge; nil unless `secret` is an MD5 hash.
    static func md5Response(secret: Secret?, salt: [UInt8]) -> [UInt8]? {
        guard let hash = secret?.revealed, hash.hasPrefix("md5") else { return nil }
        return MD5.hexDigits(Array(hash.utf8.dropFirst(3)) + salt).map { Array("md5".utf8) + $0 + [0] }
    }

    /// Runs SCRAM with the client and with the server, each bound to its own TLS connection. The server has offered it.
    func bridgeScram(then: @escaping (Scram.Keys) -> Void) {
        awaitInitialResponse { scram in
            let own: ScramClient = ScramClient(nonce: scram.clientNonce, binding: conversation.server?.tls?.channelBinding)
            conversation.tellServer(own.initialResponse)
            conversation.awaitAuthentication(Message.Authentication.saslContinue) { serverFirst in
                findVerifier(forServerFirst: serverFirst) { verifier in
                    conversation.tellClient(.authentication(Message.Authentication.saslContinue, data: serverFirst))
                    conversation.awaitClient { final in
                        let passed = verifier.flatMap { scram.verify(clientFinal: final.bytes, serverFirst: serverFirst, verifier: $0) }
                        finishBridge(own, serverFirst: serverFirst, passed: passed, then: then)
                    }
                }
            }
        }
    }

    /// A client that has failed fails at the server too, which logs it and words the error.
    private func finishBridge(
        _ own: ScramClient, serverFirst: [UInt8], passed: (keys: Scram.Keys, serverFinal: [UInt8])?, then: @escaping (Scram.Keys) -> Void
    ) {
        if passed == nil { roles.forgetVerifier(of: user) }
        guard let answer = own.respond(serverFirst: serverFirst, keys: passed?.keys ?? .random()) else {
            return conversation.fail(.serverLost)
        }
        conversation.tellServer(answer.response)
        conversation.awaitAuthentication(Message.Authentication.saslFinal) { signature in
            guard let passed, SecretBytes.areEqual(signature, answer.serverFinal) else {
                return conversation.fail(.refused(.insecureServer(node.rawValue, problem: "its SCRAM signature is wrong")))
            }
            conversation.tellClient(.authentication(Message.Authentication.saslFinal, data: passed.serverFinal))
            then(passed.keys)
        }
    }

    private func findVerifier(forServerFirst message: [UInt8], then: @escaping (Scram.Verifier?) -> Void) {
        if let known = roles.verifier(of: user, forServerFirst: message) { return then(known) }
        lookUp(acceptsReplica: true) { then($0.secret.flatMap { Scram.Verifier($0.revealed) }) }
    }

    /// Checks the client's password without the server, which asks for none.
    func authenticate(allowsMD5: Bool, then: @escaping (SavedLogin) -> Void) {
        lookUp(acceptsReplica: false) { authenticate(credentials: $0, allowsMD5: allowsMD5, then: then) }
    }

    /// - Parameter credentials: From the server itself, and read for this login.
    func authenticate(credentials: RoleCredentials, allowsMD5: Bool, then: @escaping (SavedLogin) -> Void) {
        let secret: Secret? = credentials.isExpired ? nil : credentials.secret
        let salt: [UInt8] = SecretBytes.random(count: 4)
        guard allowsMD5, let expected = Self.md5Response(secret: secret, salt: salt) else {
            return authenticate(against: secret.flatMap { Scram.Verifier($0.revealed) }) { then(.scram($0)) }
        }
        conversation.tellClient(.authentication(Message.Authentication.md5, data: salt))
        conversation.awaitClient { response in
            if SecretBytes.areEqual(response.bytes, expected) {
                then(.md5)
            } else {
                conversation.fail(.refused(.wrongPassword(user: user)))
            }
        }
    }

    private func authenticate(against verifier: Scram.Verifier?, then: @escaping (Scram.Keys) -> Void) {
        awaitInitialResponse { scram in
            let mockSalt: [UInt8] = Scram.encode(Array(HMAC.code(of: Array(user.utf8), key: Self.mockKey).prefix(16)))
            let parameters: String = verifier?.parameters ?? "s=\(String(decoding: mockSalt, as: UTF8.self)),i=4096"
            let serverFirst: [UInt8] = Array("r=".utf8) + scram.clientNonce + Scram.makeNonce() + Array(",\(parameters)".utf8)
            conversation.tellClient(.authentication(Message.Authentication.saslContinue, data: serverFirst))
            conversation.awaitClient { final in
                guard let verifier, let passed = scram.verify(clientFinal: final.bytes, serverFirst: serverFirst, verifier: verifier) else {
                    return conversation.fail(.refused(.wrongPassword(user: user)))
                }
                conversation.tellClient(.authentication(Message.Authentication.saslFinal, data: passed.serverFinal))
                then(passed.keys)
            }
        }
    }

    private func awaitInitialResponse(then: @escaping (ScramServer) -> Void) {
        let binding: [UInt8]? = client.tls?.channelBinding
        conversation.tellClient(Scram.offer(canBind: binding != nil))
        conversation.awaitClient { response in
            guard let scram = ScramServer(initialResponse: response, binding: binding) else {
                return conversation.fail(.refused(.malformedPassword))
            }
            then(scram)
        }
    }

    private func lookUp(acceptsReplica: Bool, then: @escaping (RoleCredentials) -> Void) {
        roles.lookUp(RoleQuestion(role: user, server: node, acceptsReplica: acceptsReplica), on: loop) { credentials in
            guard !conversation.isOver else { return }
            guard let credentials else { return conversation.fail(.refused(.lookupFailed(of: "the password verifier", on: node.rawValue))) }
            then(credentials)
            conversation.advance()
        }
    }
}
