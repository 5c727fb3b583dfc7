import AccessRules
import ClusterModel
import Dispatch
import Secrecy
import Synchronization

/// A proxy for PostgreSQL sessions that follows a `RoutingTable`: it holds, routes, moves and cuts
/// (docs/protocol.md#clients).
///
/// Before the first `apply` every client is refused.
final class ProxyServer: Sendable {
    private let board: RouteBoard
    private let loops: [LoopSessions]

    /// - Parameters:
    ///   - deadline: Whether the lease of this node's primary still runs; asked for each piece of its bytes (PX9).
    ///   - suspensionTimeout: For how long its bytes are held after that, in case the lease is renewed.
    ///   - observer: Told on event loops, so it must not block.
    init(
        settings: ProxySettings, deadline: @escaping @Sendable () -> Bool,
        suspensionTimeout: @escaping @Sendable () -> Duration = { .zero }, roles: @escaping RoleDirectory.Source,
        slots: @escaping SlotQueue.Source = { $1(nil) }, commits: @escaping CommitMonitor.Source = { $1(.unsupported) },
        observer: @escaping @Sendable (ProxyEvent) -> Void
    ) {
        board = RouteBoard(settings: settings)
        let surroundings = SessionSurroundings(
            board: board, roles: RoleDirectory(source: roles, board: board), resolver: Resolver(), slots: SlotQueue(source: slots),
            commits: commits, deadline: deadline, suspensionTimeout: suspensionTimeout, observer: observer)
        loops = (0..<settings.threads).map { _ in LoopSessions(surroundings: surroundings) }
    }

    /// Takes the sockets over. The first loop accepts, and gives each client to the loop with the fewest.
    func listen(on listeners: [Listener]) {
        board.listeners = listeners
        for listener in listeners { SocketOptions.setClientTimeouts(TCPTimeouts(settings: [:]), on: listener) }
        let (first, loops) = (loops[0], loops)
        first.loop.execute {
            first.acceptors = listeners.map { listener in
                Acceptor(listener: listener, loop: first.loop) { descriptor, peer in
                    let chosen: LoopSessions = loops.min { $0.load.load(ordering: .relaxed) < $1.load.load(ordering: .relaxed) } ?? first
                    chosen.load.add(1, ordering: .relaxed)
                    let add: @Sendable () -> Void = { chosen.add(descriptor: descriptor, peer: peer, port: listener.portType) }
                    if chosen === first { add() } else { chosen.loop.execute(add) }
                }
            }
        }
    }

    /// Empty after `closeListeners`.
    var listeners: [Listener] { board.listeners }

    /// Returns when the ports are closed. Sessions go on.
    func closeListeners() {
        board.listeners = []
        _ = ask { $0.closeListeners() }
    }

    /// New sessions get these settings, and certificates are read again.
    ///
    /// - Throws: If the certificate is unusable; the former one stays, and the other settings apply.
    func configure(_ settings: ProxySettings) throws(TLSError) {
        let old: SessionPolicy = board.policy
        var tls: ProxyTLS? = old.tls
        defer { board.policy = SessionPolicy(settings: settings, tls: tls, servers: old.servers) }
        if let files = settings.tlsFiles { tls = try ProxyTLS(files: files) }
    }

    func setAccess(_ servers: [NodeName: ServerAccess]) {
        let old: SessionPolicy = board.policy
        board.policy = SessionPolicy(settings: old.settings, tls: old.tls, servers: servers)
        everywhere { $0.tableChanged() }
    }

    /// Puts `table` in force: for new sessions at once, for existing ones within one turn of their event loop.
    ///
    /// A table that changes nothing costs a comparison; one with a lower epoch than the table in force is ignored (PR5).
    func apply(_ table: RoutingTable) {
        guard board.replace(with: table) else { return }
        everywhere { host in
            host.serverTimeouts.note(silentReplicas: table.silentReplicas ?? [], at: .now)
            host.tableChanged()
        }
        if let target = table.switchover?.target, let options = board.policy.settings.queue {
            loops[0].surroundings.slots.prepare(server: target.node, options: options)
        }
        if let timeouts = table.clientTimeouts { for listener in listeners { SocketOptions.setClientTimeouts(timeouts, on: listener) } }
        // PX3: sessions of a drained server end when they are idle, at the latest after this time.
        let first: LoopSessions = loops[0]
        for (node, limit) in board.beginDrains(board.policy.settings.drainTimeout) {
            first.loop.execute { first.loop.schedule(after: limit) { self.endDrain(node) } }
        }
    }

    /// PX16: while no daemon keeps the table current, new sessions wait and existing ones go on.
    func suspendRouting() { board.suspend() }

    /// PX4: only a daemon can tell that a replica keeps up.
    ///
    /// - Returns: Whether the sessions on replicas were ended.
    func endsReplicaSessions(afterSilence silence: Duration) -> Bool {
        guard let limit = board.policy.settings.replicaMaxAge, silence >= max(limit, RouteBoard.restartHoldLimit) else { return false }
        everywhere {
            $0.cutReplicaSessions(reason: "the daemon does not answer, so the replica's data may be older than proxy.replica_max_age")
        }
        return true
    }

    /// - Parameter table: It is believed whatever its epoch; nil keeps the one in force.
    func resumeRouting(with table: RoutingTable?) {
        board.lowerEpoch(to: table?.epoch ?? .never)
        if let table { apply(table) }
        board.resume()
        everywhere { $0.tableChanged() }
    }

    private func endDrain(_ node: NodeName) {
        guard board.isDrainOver(node) else { return }
        everywhere { $0.cutDrained(node) }
    }

    /// Closes the ports and ends every session, with 57P01 where the protocol state allows. Returns when the last one is closed; the
    /// proxy is of no more use then.
    func stop() {
        closeListeners()
        _ = gather { host, done in
            host.stop {
                host.loop.stop()
                done(())
            }
        }
    }

    func activity(includesClients: Bool = false) -> ProxyActivity {
        let counts: ProxyStatistics = board.statistics
        let clients: [ProxiedClient] = includesClients ? ask { $0.clients() }.flatMap { $0 } : []
        return ProxyActivity(active: counts.active, sessions: board.sessions, clients: clients, epoch: counts.epoch)
    }

    /// - Parameter then: Called on another thread, after `question.timeout` at most.
    func tally(_ question: SessionTally.Question, then: @escaping @Sendable (SessionTally) -> Void) {
        DetachedThread.start { [self] in
            let parts: [SessionTally] = gather { host, done in
                switch question {
                case .result(let id): host.census.tally(of: id, then: done)
                case .forecast(let target): host.census.forecast(target: target, then: done)
                }
            }
            then(parts.reduce(into: SessionTally()) { $0.add($1) })
        }
    }

    var statistics: ProxyStatistics { board.statistics }

    /// The most bytes that wait for a slow reader in one direction of one session (PX7).
    func largestBuffer() -> Int { ask { $0.largestBuffer() }.max() ?? 0 }

    private func everywhere(_ action: @escaping @Sendable (LoopSessions) -> Void) {
        for host in loops { host.loop.execute { action(host) } }
    }

    private func ask<Answer: Sendable>(_ question: @escaping @Sendable (LoopSessions) -> Answer) -> [Answer] {
        gather { host, done in done(question(host)) }
    }

    /// Blocks until every loop has called `done`, so it must not be called on one.
    private func gather<Answer: Sendable>(_ work: @escaping @Sendable (LoopSessions, _ done: @escaping (Answer) -> Void) -> Void)
        -> [Answer]
    {
        let answers: Mutex<[Answer]> = Mutex([])
        let finished: DispatchSemaphore = DispatchSemaphore(value: 0)
        everywhere { host in
            work(host) { answer in
                answers.withLock { $0.append(answer) }
                finished.signal()
            }
        }
        for _ in loops { finished.wait() }
        return answers.withLock { $0 }
    }
}
