import AccessRules
import ClusterModel
import Synchronization

/// A role whose password verifier and memberships the proxy needs.
package struct RoleQuestion: Sendable, Hashable, Codable {
    package var role: String
    package var server: NodeName
    /// A replica may answer if `server` does not. False where an outdated password would be accepted.
    package var acceptsReplica: Bool
}

/// Asks for role credentials, and remembers the SCRAM verifiers among them (decision 0052).
final class RoleDirectory: Sendable {
    /// Answers once, from any thread; nil if nobody could tell.
    typealias Source = @Sendable (RoleQuestion, _ answer: @escaping @Sendable (RoleCredentials?) -> Void) -> Void
    private typealias Reply = @Sendable (RoleCredentials?) -> Void

    /// Limit: clients that have not authenticated can ask for any role.
    private static let questionLimit: Int = 256
    private static let verifierLimit: Int = 10_000

    private let source: Source
    private let waiting: Mutex<[RoleQuestion: [Reply]]> = Mutex([:])
    private let verifiers: Mutex<[String: Scram.Verifier]> = Mutex([:])

    init(source: @escaping Source) { self.source = source }

    /// Always asks, and calls `then` later on `loop`.
    func lookUp(_ question: RoleQuestion, on loop: ProxyLoop, then: @escaping (RoleCredentials?) -> Void) {
        let reply: Reply = loop.callback(then)
        let position: Int? = waiting.withLock { waiting in
            guard waiting[question] != nil || waiting.count < Self.questionLimit else { return nil }
            waiting[question, default: []].append(reply)
            return waiting[question]?.count
        }
        guard let position else { return reply(nil) }
        guard position == 1 else { return }
        source(question) { credentials in
            if let verifier = credentials?.secret.flatMap({ Scram.Verifier($0.revealed) }) { self.remember(verifier, of: question.role) }
            for reply in self.waiting.withLock({ $0.removeValue(forKey: question) }) ?? [] { reply(credentials) }
        }
    }

    /// A remembered verifier cannot be outdated unnoticed: a new password has a new salt, and the server checks the keys again.
    func verifier(of role: String, forServerFirst message: [UInt8]) -> Scram.Verifier? {
        verifiers.withLock { $0[role] }.flatMap { $0.belongs(toServerFirst: message) ? $0 : nil }
    }

    func forgetVerifier(of role: String) { verifiers.withLock { $0[role] = nil } }

    private func remember(_ verifier: Scram.Verifier, of role: String) {
        verifiers.withLock { verifiers in
            if verifiers.count >= Self.verifierLimit { verifiers = [:] }
            verifiers[role] = verifier
        }
    }
}
