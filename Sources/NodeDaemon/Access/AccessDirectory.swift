import AccessRules
import ClusterModel
import ConfigFiles
import LocalNode
import NodeCore
import PostgresControl
import ProxyServer
import RaftIO
import Synchronization

/// Knows the access rules in force on every server of the cluster, for this node's proxy (decision 0054).
///
/// Each node reports a digest of its rules, and the others fetch them when it changes. Nothing is polled while all digests match.
package final class AccessDirectory: Sendable {
    private struct State: Sendable {
        var update: AccessUpdate = AccessUpdate()
        var fetched: [NodeName: PublishedAccess] = [:]
        /// The replicated rules, for nodes that have not answered since this daemon started.
        var assumed: [NodeName: ServerAccess] = [:]
        var beingFetched: Set<NodeName> = []
        var isRunning: Bool = false
    }

    private struct Audience: Sendable {
        var followers: [@Sendable ([NodeName: ServerAccess]) -> Void] = []
        var servers: [NodeName: ServerAccess] = [:]
        /// It also changes with the local server's certificate.
        var localDigest: String?
    }

    private static let timeout: Duration = .seconds(2)
    private static let retryInterval: Duration = .seconds(1)

    let rules: AccessRuleKeeper
    let secrets: SecretKeeper
    let refusals: RefusalLog
    let live: LiveSettings
    private let me: NodeName
    private let replicationUser: String
    private let local: ServerAccessControl?
    private let transport: PeerTransport
    private let state: Mutex<State> = Mutex(State())
    /// Locked while the followers are called, so that they see the changes in order.
    private let audience: Mutex<Audience> = Mutex(Audience())

    package init(live: LiveSettings, gateway: DaemonGateway, postgres: PostgresLink?, log: @escaping @Sendable (NodeEvent) -> Void) {
        self.live = live
        me = gateway.me
        replicationUser = live.configuration.postgresql?.replicationUser ?? PostgresSettingsInput.usualReplicationUser
        local = postgres?.server.access
        transport = gateway.transport
        rules = AccessRuleKeeper(gateway: gateway, postgres: postgres, log: log)
        secrets = SecretKeeper(live: live, driver: gateway.driver, transport: gateway.transport, server: local, log: log)
        refusals = RefusalLog(log: log)
    }

    func start() {
        state.withLock { $0.isRunning = true }
        rules.start()
        secrets.start()
    }

    func stop() {
        state.withLock { $0.isRunning = false }
        rules.stop()
        secrets.stop()
    }

    /// Calls `body` at once and after each change. It must not block: it can be called on the core's event loop.
    func onChange(_ body: @escaping @Sendable ([NodeName: ServerAccess]) -> Void) {
        audience.withLock { audience in
            audience.followers.append(body)
            body(audience.servers)
        }
    }

    /// Absolute paths, if the local server's configuration names a certificate that is neither pgbastion's nor Debian's snakeoil.
    var localCertificate: (certificate: String, key: String)? { local?.current?.certificate.map { ($0.certificate, $0.key) } }

    /// - Returns: nil if that node's server could not be asked in time.
    func credentials(of role: String, on node: NodeName) async -> RoleCredentials? {
        guard node != me else { return await local?.credentials(of: role) }
        guard let member = state.withLock({ $0.update.server(named: node)?.endpoint.memberID }),
            case .credentials(let credentials)? = await ask(.credentials(role: role), of: member)
        else { return nil }
        return credentials
    }

    /// - Returns: nil if that node's server could not be asked within 2 s.
    func grantSlots(_ question: SlotQuestion) async -> SlotGrant? {
        guard question.server != me else {
            return await local?.grantSlots(to: nil, connecting: question.connecting, reserve: question.reserve)
        }
        guard let member = state.withLock({ $0.update.server(named: question.server)?.endpoint.memberID }),
            case .slots(let grant)? = await ask(.slots(connecting: question.connecting, reserve: question.reserve), of: member)
        else { return nil }
        return grant
    }

    /// - Returns: nil if that node's server could not be asked within 2 s.
    func readCommits(_ question: CommitQuestion) async -> CommitAnswer? {
        guard question.server != me else { return await local?.readCommits(question.subject) }
        guard let member = state.withLock({ $0.update.server(named: question.server)?.endpoint.memberID }) else { return nil }
        switch await ask(.commits(question.subject), of: member) {
        case .commits(let answer)?: return answer
        case .refused(let error)? where error.code == .invalidData: return .unsupported
        default: return nil
        }
    }

    var serverNames: [NodeName] { state.withLock { $0.update.servers.map(\.endpoint.name) } }

    func note(_ refusal: AccessRefusal, count: Int) { refusals.note(refusal, count: count) }

    /// From the core, on its event loop. The local server's rules reach the followers before the route that follows.
    func apply(_ update: AccessUpdate) {
        state.withLock { state in
            state.update = update
            state.fetched = state.fetched.filter { update.server(named: $0.key) != nil }
            state.assumed = state.assumed.filter { update.server(named: $0.key) != nil }
        }
        publish()
        for server in update.servers where server.endpoint.name != me { fetchIfStale(server.endpoint.name) }
        rules.apply(update)
        secrets.apply(update)
    }

    private func publish() {
        audience.withLock { audience in
            var servers: [NodeName: ServerAccess] = state.withLock { $0.assumed.merging($0.fetched.mapValues(\.access)) { _, own in own } }
            let own: PublishedAccess? = local?.current?.published
            servers[me] = own?.access
            guard servers != audience.servers || own?.digest != audience.localDigest else { return }
            audience.servers = servers
            audience.localDigest = own?.digest
            for follower in audience.followers { follower(servers) }
        }
    }

    // MARK: Other nodes

    /// One task for each node, so that a silent one delays no other.
    private func fetchIfStale(_ node: NodeName) {
        guard state.withLock({ AccessDirectory.staleServer(node, in: $0) != nil && $0.beingFetched.insert(node).inserted }) else { return }
        Task {
            while let server = nextFetch(of: node), await fetch(server) {}
            state.withLock { _ = $0.beingFetched.remove(node) }
            // An update may have arrived just before that.
            fetchIfStale(node)
        }
    }

    private func nextFetch(of node: NodeName) -> AccessUpdate.Server? { state.withLock { AccessDirectory.staleServer(node, in: $0) } }

    private static func staleServer(_ node: NodeName, in state: State) -> AccessUpdate.Server? {
        guard state.isRunning, let server = state.update.server(named: node) else { return nil }
        guard let known = state.fetched[node] else { return server }
        return server.digest ?? known.digest == known.digest ? nil : server
    }

    /// - Returns: false if the task was cancelled.
    private func fetch(_ server: AccessUpdate.Server) async -> Bool {
        let node: NodeName = server.endpoint.name
        if case .serverAccess(let published)? = await ask(.serverAccess, of: server.endpoint.memberID) {
            state.withLock { $0.fetched[node] = published }
        } else {
            let assumed: ServerAccess? = replicatedRules(on: server)
            state.withLock { $0.assumed[node] = assumed }
        }
        publish()
        // A new digest ends the wait, so that a server which has just got its data is known before it is routed to.
        for _ in 0..<10 where nextFetch(of: node) == server {
            do { try await Task.sleep(for: AccessDirectory.retryInterval / 10) } catch { return false }
        }
        return true
    }

    private func ask(_ question: PeerQuestion, of member: MemberID) async -> PeerAnswer? {
        do throws(BastionError) {
            let bytes: [UInt8] = try await transport.request(to: member, payload: PeerCoding.encode(question), timeout: Self.timeout)
            return try PeerCoding.decode(PeerAnswer.self, bytes)
        } catch {
            return nil
        }
    }

    /// What the server has unless somebody edited its files; nil if the cluster has no rules, or they include files of that node.
    private func replicatedRules(on server: AccessUpdate.Server) -> ServerAccess? {
        state.withLock { $0.update.rules?.text?.hba }.flatMap { predictedAccess(hba: $0, on: server.endpoint.name) }
    }

    /// What a server would have under the operator's rules `text`; nil if they include files.
    func predictedAccess(hba text: String, on node: NodeName) -> ServerAccess? {
        let update: AccessUpdate = state.withLock { $0.update }
        guard let server = update.server(named: node) else { return nil }
        var context: AuthContext = AuthContext()
        if let own = IPHost(server.endpoint.host)?.bytes, let address = InterfaceAddress(address: own, mask: own.map { _ in 0xFF }) {
            context.interfaces.append(address)
        }
        let offersTLS: Bool = update.offersTLS || local?.current.map { $0.published.access.tls != .off } == true
        let trust: ProxyTrust =
            local?.proxyTrust(hasOldProxy: update.hasOldProxy)
            ?? (update.hasOldProxy == true ? .byAddress : offersTLS ? .certified : .unavailable)
        do throws(BastionError) {
            let block: [String] = ManagedBlock.derivedLines(
                for: try HBAParser.rules(text: text, path: "pg_hba.conf", context: context), replicationUser: replicationUser,
                rewindUser: PostgresSettingsInput.usualRewindUser, proxies: update.memberHosts, trust: trust)
            let whole: String = ManagedBlock.text(block: block, operatorText: text)
            return ServerAccess(
                rules: try HBAParser.rules(text: whole, path: "pg_hba.conf", context: context), tls: offersTLS ? .clusterCertificate : .off)
        } catch {
            return nil
        }
    }
}

extension AccessUpdate {
    func server(named name: NodeName) -> Server? { servers.first { $0.endpoint.name == name } }
}
