import AccessRules
import CLinux
import ClusterModel
import Dispatch
import Glibc

/// The daemon's end of its proxy processes (PX16): it keeps one that listens, and passes all news also to those of earlier daemons,
/// which serve their sessions to the end.
///
/// Safety: everything mutable is touched on `queue` only.
package final class ProxySupervisor: @unchecked Sendable {
    /// What the daemon does for its proxy. Called on the supervisor's queue, so nothing may block.
    package struct Services: Sendable {
        /// Starts `pgbastion proxy` for a control socket.
        package var spawn: @Sendable (_ socketPath: String) -> Void
        package var lookUpRole: @Sendable (RoleQuestion) async -> RoleCredentials?
        package var grantSlots: @Sendable (SlotQuestion) async -> SlotGrant?
        package var readCommits: @Sendable (CommitQuestion) async -> CommitAnswer?
        package var onEvent: @Sendable (ProxyEvent, _ count: Int) -> Void
        package var onProblem: @Sendable (BastionError) -> Void

        package init(
            spawn: @escaping @Sendable (String) -> Void, lookUpRole: @escaping @Sendable (RoleQuestion) async -> RoleCredentials?,
            grantSlots: @escaping @Sendable (SlotQuestion) async -> SlotGrant?,
            readCommits: @escaping @Sendable (CommitQuestion) async -> CommitAnswer?,
            onEvent: @escaping @Sendable (ProxyEvent, Int) -> Void,
            onProblem: @escaping @Sendable (BastionError) -> Void
        ) {
            (self.grantSlots, self.readCommits) = (grantSlots, readCommits)
            (self.spawn, self.lookUpRole, self.onEvent, self.onProblem) = (spawn, lookUpRole, onEvent, onProblem)
        }
    }

    package enum Departure: Sendable {
        /// Sessions go on, and the ports stay open for the next daemon.
        case keepPorts
        case endSessions
    }

    private static let heartbeatInterval: DispatchTimeInterval = .seconds(1)
    private static let activityTimeout: DispatchTimeInterval = .seconds(1)
    private static let respawnDelay: DispatchTimeInterval = .seconds(1)
    /// Limit: sessions that are ended get a second to close.
    private static let exitTimeout: Duration = .seconds(3)

    private let queue: DispatchQueue = DispatchQueue(label: "pgbastion.proxy", qos: .userInteractive)
    private let sockets: ControlSockets
    private let fingerprint: String
    private let services: Services
    private var settings: ProxySettings
    private var links: [ProxyLink] = []
    private var listening: ProxyLink?
    /// The latest of each kind, for a new process. The lease comes first, before any table lets sessions in.
    private var news: (lease: ProxyOrder?, access: ProxyOrder?, table: ProxyOrder?) = (nil, nil, nil)
    private var isStopped: Bool = false

    /// - Parameter build: Identifies the program. A process of another build is replaced.
    package init(settings: ProxySettings, runDirectory: String, build: String, services: Services) {
        self.settings = settings
        self.services = services
        sockets = ControlSockets(runDirectory: runDirectory)
        fingerprint = "\(build) \(settings.threads) \(settings.bindHosts) \(settings.primaryPort) \(settings.replicaPort)"
    }

    /// Blocks until a process listens.
    ///
    /// - Throws: `io` when a port cannot be opened, or the process does not start.
    package func start() throws(BastionError) {
        try queue.sync { Result { () throws(BastionError) in try takeOver() } }.get()
        sendHeartbeats()
    }

    private func sendHeartbeats() {
        queue.asyncAfter(deadline: .now() + Self.heartbeatInterval) {
            guard !self.isStopped else { return }
            for link in self.links { link.channel.send(.heartbeat) }
            self.sendHeartbeats()
        }
    }

    private func takeOver() throws(BastionError) {
        var inherited: [Listener] = []
        for path in sockets.existing {
            guard let (link, found, listeners) = ProxyLink.attach(to: path) else { continue }
            if found == fingerprint, !listeners.isEmpty, listening == nil {
                listening = link
                for listener in listeners { close(listener.descriptor) }
            } else {
                // The sockets stay open here, and clients wait in their backlog for the successor.
                link.retireAndWait()
                inherited += listeners
            }
            adopt(link)
        }
        if listening == nil { return try spawn(reusing: inherited) }
        for listener in inherited { close(listener.descriptor) }
    }

    private func spawn(reusing inherited: [Listener]) throws(BastionError) {
        let listeners: [Listener] = try Listener.open(settings, reusing: inherited)
        defer { for listener in listeners { close(listener.descriptor) } }
        let path: String = try sockets.unusedPath()
        services.spawn(path)
        let link: ProxyLink = try ProxyLink.attachWhenStarted(to: path)
        let ports: [PortType] = listeners.map(\.portType)
        link.channel.sendAndWait(
            .start(fingerprint: fingerprint, settings: settings, ports: ports, isSuccessor: !inherited.isEmpty || news.table != nil),
            descriptors: listeners.map(\.descriptor))
        listening = link
        adopt(link)
    }

    private func adopt(_ link: ProxyLink) {
        links.append(link)
        for order in [.configure(settings), news.lease, news.access, news.table].compactMap(\.self) { link.channel.send(order) }
        link.startReading(on: queue, onNews: { self.receive($0, from: link) }, onEnd: { self.remove(link) })
    }

    private func receive(_ news: ProxyNews, from link: ProxyLink) {
        switch news {
        case .hello: break
        case .activity(let id, let activity): link.answerActivity(id: id, with: activity)
        case .askRole(let id, let question):
            Task { [services] in link.channel.send(.role(id: id, await services.lookUpRole(question))) }
        case .askSlots(let id, let question):
            Task { [services] in link.channel.send(.slots(id: id, await services.grantSlots(question))) }
        case .askCommits(let id, let question):
            Task { [services] in link.channel.send(.commits(id: id, await services.readCommits(question))) }
        case .events(let events):
            for (event, count) in events {
                guard case .reached(let stage) = event else {
                    services.onEvent(event, count)
                    continue
                }
                link.stage = stage
                reportStage()
            }
        }
    }

    /// PX14: the node has reached a stage when all its processes have.
    private func reportStage() {
        let stages: [SwitchoverStage] = links.compactMap(\.stage)
        if stages.count == links.count, let stage = SwitchoverStage(merging: stages) { services.onEvent(.reached(stage), 1) }
    }

    private func remove(_ link: ProxyLink) {
        links.removeAll { $0 === link }
        reportStage()
        guard link === listening, !isStopped else { return }
        listening = nil
        // It may only have stopped reading, and would keep the ports.
        link.killAndWait()
        services.onProblem(BastionError(.internal, "the proxy process has ended, and its sessions with it", detail: "it is started again"))
        respawn()
    }

    private func respawn() {
        guard !isStopped else { return }
        do throws(BastionError) { try spawn(reusing: []) } catch {
            services.onProblem(error)
            queue.asyncAfter(deadline: .now() + Self.respawnDelay) { self.respawn() }
        }
    }

    // MARK: News

    package func apply(_ table: RoutingTable) { tell(.table(table)) { $0.news.table = $1 } }
    package func setLease(_ lease: LeaseDeadline) { tell(.lease(lease)) { $0.news.lease = $1 } }
    package func setAccess(_ servers: [NodeName: ServerAccess]) { tell(.access(servers)) { $0.news.access = $1 } }

    /// Also makes the proxy read its certificates again. Ports and threads stay as they were at the start.
    package func configure(_ settings: ProxySettings) { tell(.configure(settings)) { supervisor, _ in supervisor.settings = settings } }

    private func tell(_ order: ProxyOrder, remember: @escaping @Sendable (ProxySupervisor, ProxyOrder) -> Void) {
        queue.async {
            remember(self, order)
            for link in self.links { link.channel.send(order) }
        }
    }

    /// Events that the processes have collected are told first. A process that does not answer in time is left out.
    package func activity(includesClients: Bool = false) async -> ProxyActivity {
        await gather(timeout: Self.activityTimeout) { .askActivity(id: $0, includesClients: includesClients) }
    }

    /// nil if no process has answered.
    package func tally(_ question: SessionTally.Question) async -> SessionTally? {
        await gather(timeout: .milliseconds(Int((question.timeout + .seconds(1)).inMilliseconds))) { .askTally(id: $0, question) }.tally
    }

    private func gather(timeout: DispatchTimeInterval, order: @escaping @Sendable (_ id: Int) -> ProxyOrder) async -> ProxyActivity {
        var total: ProxyActivity = ProxyActivity()
        let asked: [ProxyLink] = await withCheckedContinuation { continuation in queue.async { continuation.resume(returning: self.links) }
        }
        for link in asked {
            let part: ProxyActivity = await withCheckedContinuation { continuation in
                queue.async {
                    let id: Int = link.askActivity(by: order) { continuation.resume(returning: $0) }
                    self.queue.asyncAfter(deadline: .now() + timeout) { link.answerActivity(id: id, with: ProxyActivity()) }
                }
            }
            total.add(part)
        }
        return total
    }

    /// Blocks until the processes have been told, or with `endSessions` until they have exited.
    package func stop(_ departure: Departure) {
        queue.sync {
            isStopped = true
            for link in links {
                switch departure {
                case .keepPorts: link.channel.sendAndWait(.awaitDaemon)
                case .endSessions:
                    link.channel.sendAndWait(.stop)
                    link.waitForExit(atMost: Self.exitTimeout)
                }
                link.channel.shutDown()
            }
        }
    }
}
