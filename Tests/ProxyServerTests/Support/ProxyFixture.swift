import AccessRules
import ClusterModel
import NIOCore
import NIOPosix
import Testing

@testable import ProxyServer

/// A running proxy in front of fake servers node1, node2, ...; everything is stopped at the end of `body`.
struct ProxyFixture: Sendable {
    let proxy: ProxyServer
    let servers: [FakePostgres]
    let events: Watched<[ProxyEvent]>
    let deadline: Watched<Bool>
    /// How often the proxy found the lease ended.
    let refusedReads: Watched<Int>

    static func run(
        servers count: Int = 2, encryptionAnswer: String = "N", roles: [String: RoleCredentials] = [:],
        roleSource: RoleDirectory.Source? = nil,
        suspensionTimeout: Duration = .zero, commits: @escaping CommitMonitor.Source = { $1(.unsupported) },
        settings change: (inout ProxySettings) -> Void = { _ in },
        _ body: @Sendable (ProxyFixture) async throws -> Void
    ) async throws {
        var servers: [FakePostgres] = []
        for number in 0..<count {
            servers.append(try await .start(name(number + 1), encryptionAnswer: encryptionAnswer))
        }
        var settings = ProxySettings(bindHosts: ["127.0.0.1"], primaryPort: 0, replicaPort: 0)
        // All clients of a test have one address.
        settings.sessionsTogether = 0
        settings.threads = 2
        // The fake servers have no TLS.
        settings.tlsMode = .passthrough
        change(&settings)
        let events = Watched<[ProxyEvent]>([])
        let deadline = Watched(true)
        let refusedReads = Watched(0)
        let isBeforeDeadline: @Sendable () -> Bool = {
            let isOpen = deadline.value
            if !isOpen { refusedReads.update { $0 += 1 } }
            return isOpen
        }
        let known: RoleDirectory.Source = { question, answer in answer(roles[question.role]) }
        let proxy = ProxyServer(
            settings: settings, deadline: isBeforeDeadline, suspensionTimeout: { suspensionTimeout },
            roles: roleSource ?? known, commits: commits,
            observer: { event in events.update { $0.append(event) } })
        try proxy.configure(settings)
        proxy.setAccess(try openAccess())
        proxy.listen(on: try Listener.open(settings))
        let fixture = ProxyFixture(proxy: proxy, servers: servers, events: events, deadline: deadline, refusedReads: refusedReads)
        do {
            try await body(fixture)
        } catch {
            await fixture.stopProxy()
            throw error
        }
        await fixture.stopProxy()
        for server in servers { try await server.stop() }
    }

    /// Off the cooperative threads, because it blocks until the clients have closed.
    func stopProxy() async {
        guard !proxy.listeners.isEmpty else { return }
        await withCheckedContinuation { continuation in
            DetachedThread.start {
                proxy.stop()
                continuation.resume()
            }
        }
    }

    /// Rules that admit everybody, for more nodes than any test has.
    static func openAccess() throws -> [NodeName: ServerAccess] {
        let access = try ServerAccess(text: "host all,replication all all trust", tls: .clusterCertificate)
        return Dictionary(uniqueKeysWithValues: (1...9).map { (name($0), access) })
    }

    static func name(_ number: Int) -> NodeName {
        guard let name = NodeName("node\(number)") else { preconditionFailure("node\(number) is a name") }
        return name
    }

    var primaryPort: Int? { proxy.listeners.first { $0.portType == .primary }?.endpoint.port }
    var replicaPort: Int? { proxy.listeners.first { $0.portType == .replica }?.endpoint.port }

    /// node1 is the primary, the others are replicas.
    func table(_ epoch: UInt64 = 1, primary: Int? = 1, replicas: [Int]? = nil) -> RoutingTable {
        let numbers = replicas ?? (1...servers.count).filter { $0 != primary }
        return RoutingTable(
            epoch: FencingToken(epoch), primary: primary.map { servers[$0 - 1].backend },
            replicas: numbers.map { servers[$0 - 1].backend }, withoutPrimary: .refuse("the lease has ended"))
    }

    /// node1 is drained.
    func drained(_ limit: Duration?) -> RoutingTable {
        var table = table()
        table.drained = [ProxyFixture.name(1): RoutingTable.Drain(limit: limit)]
        return table
    }

    func hold(_ epoch: UInt64 = 1) -> RoutingTable {
        var table = table(epoch, primary: nil, replicas: [])
        table.withoutPrimary = .hold
        return table
    }

    /// An unplanned failover, as the core tells it: no token is served.
    func failover(cutting old: Int) -> RoutingTable {
        RoutingTable(
            withoutPrimary: .refuse("a failover is in progress"),
            cut: [ProxyFixture.name(old): "it is no longer the primary"])
    }

    /// The most bytes any direction of any session held, looked at again and again for 300 ms.
    func largestBuffer() async throws -> Int {
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        var most = 0
        for _ in 0..<30 {
            try await loop.scheduleTask(in: .milliseconds(10)) {}.futureResult.get()
            most = max(most, proxy.largestBuffer())
        }
        return most
    }
}
