import AccessRules
import ClusterModel
import Dispatch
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

    /// Limit: one login asks for its memberships, its privileges and its verifier, and a client that has given up still counts.
    private static let waitersPerSession: Int = 4
    private static let verifierLimit: Int = 10_000
    private static let retryInterval: DispatchTimeInterval = .milliseconds(100)

    private let source: Source
    private let board: RouteBoard
    /// One for each server, so that a silent one delays no other.
    private let queues: Mutex<[NodeName: RoleLookupQueue]> = Mutex([:])
    private let verifiers: Mutex<[String: Scram.Verifier]> = Mutex([:])

    init(source: @escaping Source, board: RouteBoard) {
        self.source = source
        self.board = board
    }

    /// Always asks, again after a failure, and calls `then` later on `loop`. It gives up shortly before a login would time out.
    func lookUp(_ question: RoleQuestion, on loop: ProxyLoop, then: @escaping (RoleCredentials?) -> Void) {
        let settings: ProxySettings = board.policy.settings
        let waiter: RoleLookupQueue.Waiter = .init(deadline: .now + settings.startupTimeout * 0.9, reply: loop.callback(then))
        let limit: Int = settings.maxSessions * Self.waitersPerSession
        let isQueued: Bool = queues.withLock {
            $0[question.server, default: RoleLookupQueue()].add(waiter: waiter, for: question, limit: limit)
        }
        if isQueued { askNext(of: question.server) } else { waiter.reply(nil) }
    }

    private func askNext(of server: NodeName) {
        let (questions, expired): ([RoleQuestion], [RoleLookupQueue.Waiter]) = queues.withLock {
            $0[server, default: RoleLookupQueue()].takeDue(at: .now)
        }
        for waiter in expired { waiter.reply(nil) }
        for question in questions {
            source(question) { credentials in
                if let credentials { self.deliver(credentials: credentials, for: question) } else { self.retry(question: question) }
            }
        }
    }

    private func deliver(credentials: RoleCredentials, for question: RoleQuestion) {
        if let verifier = credentials.secret.flatMap({ Scram.Verifier($0.revealed) }) { remember(verifier, of: question.role) }
        let answered: [RoleLookupQueue.Waiter] = queues.withLock { $0[question.server]?.noteAnswer(to: question) ?? [] }
        for waiter in answered { waiter.reply(credentials) }
        askNext(of: question.server)
    }

    private func retry(question: RoleQuestion) {
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.retryInterval) {
            self.queues.withLock { $0[question.server, default: RoleLookupQueue()].noteFailure(of: question, at: .now) }
            self.askNext(of: question.server)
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
