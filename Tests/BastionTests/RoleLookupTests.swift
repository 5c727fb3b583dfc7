import AccessRules
import ClusterModel
import Synchronization
import Testing

@testable import NodeDaemon
@testable import ProxyServer

@Suite struct RoleLookupTests {
    /// A silent server takes 2 s to fail.
    private final class Servers: Sendable {
        let now: Mutex<ContinuousClock.Instant> = Mutex(.now)
        let silent: Mutex<Set<String>> = Mutex(["primary"])

        func read(on node: NodeName) -> RoleCredentials? {
            if silent.withLock({ $0.contains(node.rawValue) }) {
                now.withLock { $0 += .seconds(2) }
                return nil
            }
            return RoleCredentials(secret: nil, isExpired: false, memberOf: [node.rawValue])
        }
    }

    @Test func `PX11 a replica answers for a server that has been silent for 3 s, and later logins do not wait again`() async throws {
        let names: [NodeName] = ["primary", "replica"].compactMap { NodeName($0) }
        let servers: Servers = Servers()
        let lookup: RoleLookup = RoleLookup(servers: { names }, clock: { servers.now.withLock { $0 } }, read: { servers.read(on: $1) })
        var question: RoleQuestion = RoleQuestion(role: "alice", server: try #require(names.first), acceptsReplica: true)
        for _ in 0..<2 { #expect(await lookup.credentials(for: question) == nil) }
        let before: ContinuousClock.Instant = servers.now.withLock { $0 }
        #expect(await lookup.credentials(for: question)?.memberOf == ["replica"])
        let after: ContinuousClock.Instant = servers.now.withLock { $0 }
        #expect(after == before)

        question.acceptsReplica = false
        #expect(await lookup.credentials(for: question) == nil)

        question.acceptsReplica = true
        servers.silent.withLock { $0 = [] }
        servers.now.withLock { $0 += .seconds(2) }
        #expect(await lookup.credentials(for: question)?.memberOf == ["primary"])
    }
}
