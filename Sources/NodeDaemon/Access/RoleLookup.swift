import AccessRules
import ClusterModel
import ProxyServer
import Synchronization

/// Chooses the server that answers a proxy's question about a role (decision 0052). The proxy asks again after a failure.
final class RoleLookup: Sendable {
    private struct Silence {
        var since: ContinuousClock.Instant
        var lastFailure: ContinuousClock.Instant
    }

    /// The server's node may be restarting its daemon, so it is asked for so long before a replica answers in its place.
    private static let patience: Duration = .seconds(3)
    /// A node that has just failed is asked last for so long. Otherwise each login of a storm would wait for its timeout.
    private static let rest: Duration = .seconds(2)

    private let servers: @Sendable () -> [NodeName]
    private let read: @Sendable (_ role: String, NodeName) async -> RoleCredentials?
    private let clock: @Sendable () -> ContinuousClock.Instant
    private let silences: Mutex<[NodeName: Silence]> = Mutex([:])

    init(
        servers: @escaping @Sendable () -> [NodeName], clock: @escaping @Sendable () -> ContinuousClock.Instant = { .now },
        read: @escaping @Sendable (_ role: String, NodeName) async -> RoleCredentials?
    ) {
        self.servers = servers
        self.clock = clock
        self.read = read
    }

    func credentials(for question: RoleQuestion) async -> RoleCredentials? {
        for node in candidates(for: question) {
            let began: ContinuousClock.Instant = clock()
            let credentials: RoleCredentials? = await read(question.role, node)
            let ended: ContinuousClock.Instant = clock()
            silences.withLock { silences in
                let since: ContinuousClock.Instant = silences[node]?.since ?? began
                silences[node] = credentials == nil ? Silence(since: since, lastFailure: ended) : nil
            }
            if let credentials { return credentials }
        }
        return nil
    }

    private func candidates(for question: RoleQuestion) -> [NodeName] {
        let (known, now): ([NodeName: Silence], ContinuousClock.Instant) = (silences.withLock { $0 }, clock())
        guard question.acceptsReplica, let silence = known[question.server], now - silence.since >= Self.patience else {
            return [question.server]
        }
        let all: [NodeName] = [question.server] + servers().filter { $0 != question.server }
        let resting: [NodeName] = all.filter { node in known[node].map { now - $0.lastFailure < Self.rest } ?? false }
        return all.filter { !resting.contains($0) } + resting
    }
}
