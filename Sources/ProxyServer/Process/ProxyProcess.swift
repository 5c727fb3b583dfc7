import AccessRules
import CLinux
import ClusterModel
import Glibc
import Host
import Secrecy

/// The main thread of `pgbastion proxy`: it carries out the daemon's orders, and keeps the sessions while there is no daemon (PX16).
package final class ProxyProcess {
    /// What the daemon's silence has led to so far.
    private enum Silence { case harmless, routingSuspended, replicaSessionsEnded }

    /// Limit: how long sessions go on without a daemon, and so without news of the cluster.
    private static let orphanTimeout: Duration = .seconds(60)
    /// Limit: a daemon that has just started replays old states, so its tables count only from the first current one, or after this time.
    private static let catchUpTimeout: Duration = .seconds(5)
    /// PX2: the table of a daemon that is silent for so long routes no new session.
    private static let silenceTimeout: Duration = .seconds(3)
    private static let tickMilliseconds: Int32 = 50

    private let socketPath: String
    private let socketInode: UInt64?
    private let control: Int32
    private let signals: Int32
    private let gate: LeaseGate = LeaseGate()
    private let uplink: DaemonUplink = DaemonUplink()
    private var server: ProxyServer?
    private var fingerprint: String?
    private var daemon: DaemonUplink.Channel?
    private var daemonLeftAt: ContinuousClock.Instant? = .now
    private var daemonHeardAt: ContinuousClock.Instant = .now
    private var silence: Silence = .harmless
    private var keepsPorts: Bool = true
    private var catchUp: (until: ContinuousClock.Instant, table: RoutingTable)?
    /// The last rules of each server. A daemon that has just started does not know all of them yet.
    private var servers: [NodeName: ServerAccess] = [:]
    private var isStopping: Bool = false

    /// Call it before the process has a second thread, which would get its signals.
    package init(socketPath: String) throws(BastionError) {
        self.socketPath = socketPath
        signals = pgb_signalfd_create([SIGTERM, SIGINT], 2)
        control = pgb_seqpacket_listen(socketPath)
        guard signals >= 0, control >= 0 else {
            throw BastionError(.io, "could not listen on \"\(socketPath)\"", detail: SystemError.last.text)
        }
        socketInode = Self.inode(of: socketPath)
    }

    private static func inode(of path: String) -> UInt64? { FileStatus(of: path)?.inode }

    /// Returns when the process should exit.
    package func run() {
        while !isStopping {
            let isCalm: Bool = daemon != nil && silence == .harmless && catchUp == nil && server?.listeners.isEmpty == false
            var watched: [pollfd] = [daemon?.descriptor ?? -1, control, signals].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
            poll(&watched, 3, isCalm ? Int32(Self.silenceTimeout.inMilliseconds) : Self.tickMilliseconds)
            // A daemon's last messages count before the next daemon's first.
            if watched[0].revents != 0 { receive() } else if watched[1].revents != 0 { accept() }
            if watched[2].revents != 0 { isStopping = true }
            checkDeadlines()
        }
        server?.closeListeners()
        if Self.inode(of: socketPath) == socketInode { FileEntry(socketPath).delete() }
        close(control)
        server?.stop()
        uplink.flush()
        daemon?.sendAndWait(.events([:]))
    }

    private func checkDeadlines() {
        if let catchUp, catchUp.until <= .now { resumeRouting(with: catchUp.table) }
        let unheard: Duration = daemonHeardAt.duration(to: .now)
        if silence == .harmless, unheard >= Self.silenceTimeout {
            silence = .routingSuspended
            server?.suspendRouting()
        }
        if silence == .routingSuspended, server?.endsReplicaSessions(afterSilence: unheard) == true { silence = .replicaSessionsEnded }
        if let away = daemonLeftAt?.duration(to: .now) {
            if !keepsPorts || away >= RouteBoard.restartHoldLimit { retire() }
            // No daemon could find this process again without its socket.
            if away >= Self.orphanTimeout || Self.inode(of: socketPath) != socketInode { isStopping = true }
        }
        if let server, server.listeners.isEmpty, server.statistics.active.values.allSatisfy({ $0 == 0 }) { isStopping = true }
    }

    private func retire() {
        guard let server else { return isStopping = true }
        if !server.listeners.isEmpty { server.closeListeners() }
    }

    /// A connection that does not attach has only looked whether this process runs.
    private func accept() {
        guard let channel = DaemonUplink.Channel(descriptor: pgb_accept(control)) else { return }
        channel.setReceiveTimeout(seconds: 2)
        guard case .message(.attach, _) = channel.receive() else { return }
        channel.setReceiveTimeout(seconds: 0)
        daemon?.shutDown()
        (daemon, daemonLeftAt, daemonHeardAt, silence, keepsPorts) = (channel, nil, .now, .harmless, false)
        let listeners: [Listener] = server?.listeners ?? []
        channel.sendAndWait(.hello(fingerprint: fingerprint, ports: listeners.map(\.portType)), descriptors: listeners.map(\.descriptor))
        uplink.setChannel(channel)
        if server != nil { awaitCurrentTable() }
    }

    private func receive() {
        switch daemon?.receive() {
        case .message(let order, let descriptors):
            daemonHeardAt = .now
            if exchange(&silence, with: .harmless) != .harmless, catchUp == nil { server?.resumeRouting(with: nil) }
            carryOut(order, descriptors: descriptors)
        case .unknown, nil: break
        case .end:
            (daemon, daemonLeftAt, catchUp) = (nil, .now, nil)
            uplink.setChannel(nil)
            server?.suspendRouting()
        }
    }

    private func carryOut(_ order: ProxyOrder, descriptors: [Int32]) {
        switch order {
        case .attach, .heartbeat: break
        case .start(let fingerprint, let settings, let ports, let isSuccessor):
            self.fingerprint = fingerprint
            start(settings)
            if isSuccessor { awaitCurrentTable() }
            server?.listen(on: zip(descriptors, ports).compactMap { Listener(descriptor: $0, portType: $1) })
        case .configure(let settings): configure(settings)
        case .table(let table): take(table)
        case .lease(let lease): gate.note(lease)
        case .access(let known):
            servers.merge(known) { _, new in new }
            server?.setAccess(servers)
        case .role(let id, let credentials): uplink.answer(id: id, with: credentials)
        case .slots(let id, let grant): uplink.answerSlots(id: id, with: grant)
        case .commits(let id, let answer): uplink.answerCommits(id: id, with: answer)
        case .askTally(let id, let question):
            server?.tally(question) { [daemon, uplink] tally in
                uplink.flush()
                daemon?.send(.activity(id: id, ProxyActivity(tally: tally)))
            }
        case .askActivity(let id, let includesClients):
            uplink.flush()
            daemon?.send(.activity(id: id, server?.activity(includesClients: includesClients) ?? ProxyActivity()))
        case .retire: retire()
        case .awaitDaemon: keepsPorts = true
        case .stop: isStopping = true
        }
    }

    private func start(_ settings: ProxySettings) {
        let isBeforeDeadline: @Sendable () -> Bool = { [gate] in
            var (raw, suspended): (Int64, Int64) = (0, 0)
            pgb_clock_stamp(&raw, &suspended)
            return gate.isOpen(at: ClockStamp(raw: raw, suspended: suspended))
        }
        server = ProxyServer(
            settings: settings, deadline: isBeforeDeadline, suspensionTimeout: { [gate] in gate.suspensionTimeout }, roles: uplink.ask,
            slots: uplink.askSlots, commits: uplink.askCommits, observer: uplink.note)
        configure(settings)
    }

    private func configure(_ settings: ProxySettings) {
        do throws(TLSError) { try server?.configure(settings) } catch { uplink.note(.certificateUnusable(reason: error.description)) }
    }

    private func awaitCurrentTable() {
        server?.suspendRouting()
        catchUp = (.now + Self.catchUpTimeout, RoutingTable())
    }

    private func take(_ table: RoutingTable) {
        guard let server else { return }
        guard catchUp != nil else { return server.apply(table) }
        catchUp?.table = table
        let epoch: FencingToken = server.statistics.epoch
        // A standby cluster has replicas only, and an epoch only if it was demoted.
        let hasReplicas: Bool = !table.replicas.isEmpty && (epoch == .never || table.epoch > .never)
        let serves: Bool = table.primary != nil || table.withoutPrimary == .hold || hasReplicas
        if serves, table.epoch >= epoch { resumeRouting(with: table) }
    }

    private func resumeRouting(with table: RoutingTable) {
        catchUp = nil
        server?.resumeRouting(with: table)
    }
}
