import AccessRules
import ClusterModel
import Synchronization

/// The one thing all event loops share: the routing table in force and the counts of sessions.
///
/// Every use is one short lock; nothing is called while it is held.
final class RouteBoard: Sendable {
    typealias Backend = RoutingTable.Backend

    /// A server chosen for a session, counted until `release`.
    struct Target: Sendable, Hashable {
        var backend: Backend
        /// The session is one to the primary: it ends with `epoch` (PX1).
        var asPrimary: Bool
        var epoch: FencingToken
    }

    enum Route: Sendable {
        case to(Target)
        case hold
        /// The session has just failed to reach the primary that the table names.
        case primaryFailed
        case refuse(ProxyRefusal)
    }

    fileprivate struct Key: Hashable {
        var backend: Backend
        var port: PortType
    }

    /// The replica a client's address was led to last.
    fileprivate struct Home {
        /// nil: its next session may go anywhere.
        var node: NodeName?
        var sessions = 0
    }

    fileprivate struct State {
        var table = RoutingTable()
        var policy: SessionPolicy
        var listeners: [Listener] = []
        /// PX16: no daemon keeps the table current.
        var isSuspended = false
        /// Cancel keys of moved sessions: what the client has, and what its present server has.
        var movedKeys: [[UInt8]: [UInt8]] = [:]
        /// By the client's cancel key: the loops of the sessions whose statements the proxy may be holding back.
        var owners: [[UInt8]: LoopSessions] = [:]
        /// A primary served, and the next one does not yet.
        var awaitsSuccessor = false
        /// Clients with sessions on replicas, by address.
        var homes: [IPHost: Home] = [:]
        var counts: [Key: Int] = [:]
        var statistics = ProxyStatistics()
        /// Moves on with each choice, so that equals take turns.
        var turn = 0
        /// When the patience with the sessions of a drained server is over.
        var drainEnds: [NodeName: ContinuousClock.Instant] = [:]
    }

    /// Limit: how long new sessions wait for a daemon that restarts (PX16).
    static let restartHoldLimit: Duration = .seconds(10)

    let stages: LoopStages

    let consumers: ConsumerRouting = ConsumerRouting()
    private let state: Mutex<State>
    private let tables = Atomic(0)

    init(settings: ProxySettings) {
        stages = LoopStages(loopCount: settings.threads)
        state = Mutex(State(policy: SessionPolicy(settings: settings, tls: nil, servers: [:])))
    }

    /// Grows with every new table; read for every piece of data, so without the lock.
    var revision: Int { tables.load(ordering: .acquiring) }

    var statistics: ProxyStatistics { state.withLock { $0.statistics } }
    var lacksLeader: Bool { state.withLock { $0.table.lacksLeader == true } }

    func encryption(for client: IPHost) -> ClientEncryption {
        let (policy, table): (SessionPolicy, RoutingTable) = state.withLock { ($0.policy, $0.table) }
        return policy.encryption(for: client, under: table)
    }

    var policy: SessionPolicy {
        get { state.withLock { $0.policy } }
        set { state.withLock { $0.policy = newValue } }
    }

    var listeners: [Listener] {
        get { state.withLock { $0.listeners } }
        set { state.withLock { $0.listeners = newValue } }
    }

    /// PX8.
    func isOwnPort(_ endpoint: Endpoint) -> Bool { listeners.contains { $0.accepts(endpoint) } }

    func suspend() { state.withLock { $0.isSuspended = true } }

    /// The next daemon has not heard which stage the sessions have reached.
    func resume() {
        stages.forget()
        state.withLock { $0.isSuspended = false }
    }

    /// A restored cluster may count its tokens anew.
    func lowerEpoch(to epoch: FencingToken) { if epoch > .never { state.withLock { $0.table.epoch = min($0.table.epoch, epoch) } } }

    /// Puts `table` in force; false when it changes nothing or is older than the one in force (PR5).
    func replace(with table: RoutingTable) -> Bool {
        state.withLock { state in
            var table = table
            // Nobody serves: no older table, but news. The epoch in force stays, so that an older one cannot come back.
            let awaitsSuccessor = table.epoch == .never && state.table.epoch > .never
            if awaitsSuccessor { table.epoch = state.table.epoch }
            guard table != state.table || awaitsSuccessor != state.awaitsSuccessor else { return false }
            guard table.epoch >= state.table.epoch else { return false }
            // A server that is put back in gets its share at once, also of clients whose sessions stay together.
            if state.table.drained.keys.contains(where: { table.drained[$0] == nil }) {
                for client in state.homes.keys { state.homes[client]?.node = nil }
            }
            state.table = table
            state.awaitsSuccessor = awaitsSuccessor
            state.statistics.epoch = table.epoch
            tables.add(1, ordering: .releasing)
            return true
        }
    }

    /// Chooses a server for a new session and counts it.
    func route(_ port: PortType, client: IPHost, excluding failed: Set<NodeName>) -> Route {
        state.withLock { state in
            if state.isSuspended { return .hold }
            if port == .replica,
                let target = state.chooseReplica(for: client, excluding: failed, together: state.policy.settings.sessionsTogether)
            {
                return .to(target)
            }
            return state.choosePrimary(port, excluding: failed)
        }
    }

    func release(_ target: Target, port: PortType, client: IPHost) {
        state.withLock { state in
            if !target.asPrimary, let home = state.homes[client] {
                state.homes[client]?.sessions -= 1
                if home.sessions <= 1 { state.homes[client] = nil }
            }
            let key = Key(backend: target.backend, port: port)
            let count = state.counts[key, default: 0] - 1
            state.counts[key] = count > 0 ? count : nil
        }
    }

    /// Whether a session joined to `target`, or about to be, may live on under the table in force (PX1, PX3).
    func verdict(_ target: Target) -> Verdict {
        state.withLock { state in
            let (table, node, local) = (state.table, target.backend.node, state.policy.settings.localNode)
            let isAffected: Bool = target.asPrimary || table.switchover?.target.node == node
            return Verdict(
                fate: state.fate(target), isDrained: table.drained[node] != nil,
                isOwnPrimary: node == local && (target.asPrimary || table.primary?.node == local), primary: table.primary,
                switchover: target.asPrimary ? table.switchover : nil,
                holdingSwitchover: isAffected && state.isHolding ? table.switchover?.id : nil, revision: revision)
        }
    }

    struct Verdict: Sendable {
        var fate: Fate
        var isDrained: Bool
        var isOwnPrimary: Bool
        var primary: Backend?
        var switchover: RoutingTable.Switchover?
        /// The one that is about to stop or to promote the session's server.
        var holdingSwitchover: String?
        var revision: Int
    }

    enum Fate: Sendable, Hashable {
        case stays
        /// The primary is stopping for a switchover: idle sessions wait (PX3).
        case waits
        case goes(CutReason, String)
    }

    /// How long a session that is held now may wait.
    var holdLimit: Duration {
        state.withLock { state in
            let settings: ProxySettings = state.policy.settings
            if state.isSuspended { return RouteBoard.restartHoldLimit }
            if let limit = state.table.upgradeHoldLimit { return limit }
            return settings.holdLimit + (state.isHolding ? settings.switchoverDrainTimeout : .zero)
        }
    }

    /// Why a session that was held is refused when its time is over.
    func holdOver(after limit: Duration) -> ProxyRefusal {
        state.withLock { state in
            if state.isSuspended { return .daemonAway }
            if let node = state.table.primary?.node {
                return state.knowsRules(of: node)
                    ? .unreachable(node.rawValue) : .lookupFailed(of: "the rules of pg_hba.conf", on: node.rawValue)
            }
            if case .refuse(let reason) = state.table.withoutPrimary { return .noPrimary(reason) }
            if state.table.upgradeHoldLimit != nil { return .noPrimary("PostgreSQL is being upgraded") }
            return .holdOver(after: limit.components.seconds)
        }
    }

    /// PX14: what a running switchover or major upgrade waits for; nil without one.
    var switchoverStage: SwitchoverStage? {
        state.withLock { state in state.table.drainingOperation.map { SwitchoverStage(id: $0, isDrained: state.isHolding) } }
    }

    var isInLastStepBeforeHold: Bool { state.withLock { $0.table.switchover?.releasesIdleSessions == true } }

    func currentCancelKey(for key: [UInt8]) -> [UInt8] { state.withLock { $0.movedKeys[key] } ?? key }
    func setCurrentCancelKey(_ current: [UInt8]?, for key: [UInt8]) { state.withLock { $0.movedKeys[key] = current } }

    func owner(ofCancelKey key: [UInt8]) -> LoopSessions? { state.withLock { $0.owners[key] } }
    func setOwner(_ owner: LoopSessions?, ofCancelKey key: [UInt8]) { state.withLock { $0.owners[key] = owner } }

    /// Servers that may own a session of this port, made here or at another node's proxy: at most 16, in order of name (PX5).
    func serversToCancel(_ port: PortType) -> [Backend] {
        let all = state.withLock { state in
            let known = port == .replica && !state.table.replicas.isEmpty ? state.table.replicas : [state.table.primary].compactMap { $0 }
            return Set(state.counts.keys.filter { $0.port == port }.map(\.backend) + known)
        }
        return Array(all.sorted { ($0.node, $0.host, $0.port) < ($1.node, $1.host, $1.port) }.prefix(16))
    }

    var sessions: [BackendSessions] {
        state.withLock { $0.counts }
            .map { BackendSessions(backend: $0.key.backend, portType: $0.key.port, count: $0.value) }
            .sorted { ($0.backend.node, $0.portType.rawValue) < ($1.backend.node, $1.portType.rawValue) }
    }

    /// Notes until when the sessions of newly drained servers may go on.
    ///
    /// - Returns: The servers whose drain begins now, with their time.
    func beginDrains(_ patience: Duration) -> [NodeName: Duration] {
        state.withLock { state in
            state.drainEnds = state.drainEnds.filter { state.table.drained[$0.key] != nil }
            var begun: [NodeName: Duration] = [:]
            for (node, drain) in state.table.drained where state.drainEnds[node] == nil {
                let limit = drain.limit ?? patience
                begun[node] = limit
                state.drainEnds[node] = ContinuousClock.now.advanced(by: limit)
            }
            return begun
        }
    }

    /// Whether the time of a drain is over; false when it was taken back meanwhile.
    func isDrainOver(_ node: NodeName) -> Bool {
        state.withLock { $0.drainEnds[node].map { $0 <= ContinuousClock.now } ?? false }
    }

    /// Clients connected now, on both ports.
    var clients: Int { state.withLock { $0.statistics.active.values.reduce(0, +) } }

    /// Keeps the statistics; every event passes here before the observer sees it.
    func note(_ event: ProxyEvent) {
        state.withLock { $0.statistics.note(event) }
    }
}

extension RouteBoard.State {
    /// PX4: in rotation, in this node's site if possible, fewest sessions first; equals take turns.
    ///
    /// A client's address stays with its replica while that has at most `together` sessions more than the emptiest: the
    /// processes of `pg_dump -j` share a snapshot, and nobody but the server can read a cancel request inside TLS.
    mutating func chooseReplica(
        for client: IPHost, excluding failed: Set<NodeName>, together: Int
    ) -> RouteBoard.Target? {
        let open = table.replicas.filter { isOpen($0.node) && knowsRules(of: $0.node) && !failed.contains($0.node) }
        let local = open.filter { table.localReplicas?.contains($0.node) == true }
        let able = local.isEmpty ? open : local
        guard !able.isEmpty else { return nil }
        turn &+= 1
        let start = turn % able.count
        var best = able[start]
        var bestCount = sessions(best)
        for step in 1..<max(able.count, 1) {
            let backend = able[(start + step) % able.count]
            let count = sessions(backend)
            if count < bestCount { (best, bestCount) = (backend, count) }
        }
        if let home = able.first(where: { $0.node == homes[client]?.node }), sessions(home) <= bestCount + together {
            best = home
        }
        homes[client, default: .init(node: best.node)].node = best.node
        homes[client]?.sessions += 1
        return take(best, port: .replica, asPrimary: false)
    }

    private func sessions(_ backend: RouteBoard.Backend) -> Int { counts[.init(backend: backend, port: .replica), default: 0] }

    mutating func choosePrimary(_ port: PortType, excluding failed: Set<NodeName>) -> RouteBoard.Route {
        // DE8: while two servers are writable nobody is led to either.
        if table.splitBrain { return .refuse(.noPrimary("two writable servers were detected")) }
        guard let primary = table.primary else {
            switch table.withoutPrimary {
            case .hold: return .hold
            // PX3: the next primary is as near as in a switchover.
            case .refuse where awaitsSuccessor: return .hold
            case .refuse(let reason): return .refuse(.noPrimary(reason))
            }
        }
        guard isOpen(primary.node) else { return .refuse(.noPrimary("server \"\(primary.node)\" is drained or fenced")) }
        guard !failed.contains(primary.node) else { return .primaryFailed }
        guard knowsRules(of: primary.node) else { return .hold }
        return .to(take(primary, port: port, asPrimary: true))
    }

    var isHolding: Bool { table.primary == nil && table.withoutPrimary == .hold }

    /// PX11: no session is admitted by rules that are not known.
    func knowsRules(of node: NodeName) -> Bool { policy.servers[node] != nil }

    private func isOpen(_ node: NodeName) -> Bool {
        table.cut[node] == nil && table.drained[node] == nil
    }

    private mutating func take(_ backend: RouteBoard.Backend, port: PortType, asPrimary: Bool) -> RouteBoard.Target {
        counts[.init(backend: backend, port: port), default: 0] += 1
        return RouteBoard.Target(backend: backend, asPrimary: asPrimary, epoch: table.epoch)
    }

    func fate(_ target: RouteBoard.Target) -> RouteBoard.Fate {
        if let reason = table.cut[target.backend.node] {
            return .goes(.fence, "server \"\(target.backend.node)\" is out of service: \(reason)")
        }
        guard target.asPrimary else {
            // Who came to read must not find itself on a server that takes writes.
            return target.backend.node == table.primary?.node
                ? .goes(.epoch, "server \"\(target.backend.node)\" is the primary now") : .stays
        }
        if target.epoch < table.epoch { return .goes(.epoch, "the primary has changed") }
        // A primary that merely became unknown keeps its sessions: the fence ends them (PX2).
        return isHolding ? .waits : .stays
    }
}

extension ProxyStatistics {
    mutating func note(_ event: ProxyEvent) {
        switch event {
        case .accepted(let port):
            acceptedTotal[port, default: 0] += 1
            active[port, default: 0] += 1
        case .closed(let port): active[port, default: 0] -= 1
        case .routingFailed: routingErrorsTotal += 1
        case .cut(_, let reason, _): cutTotal[reason, default: 0] += 1
        case .held: held += 1
        case .holdEnded: held -= 1
        case .joined, .parted: break  // counted by server, in `RouteBoard`
        case .refused, .moved, .notMoved, .queued, .reached, .certificateUnusable: break
        }
    }
}
