import ClusterModel
import Dispatch
import FailoverCore
import Glibc
import Guard
import Host
import LocalNode
import NodeCore
import PostgresControl
import ProxyServer

/// The daemon's end of its guard: keeps a guard running, passes orders on, notices one that does not answer.
///
/// - Safety: everything mutable is touched on `queue` only.
package final class GuardLink: @unchecked Sendable {
    /// Limit: below a lease, so that a guard that is frozen while the daemon starts is replaced before its deadline.
    private static let connectLimit = Duration.milliseconds(1500)
    private let queue = DispatchQueue(label: "pgbastion.guard", qos: .userInteractive)
    private let program: String
    private var arguments: GuardArguments
    private let server: PostgresServer
    private let submit: @Sendable (NodeInput) -> Void
    private let onEvent: @Sendable (NodeEvent) -> Void
    private let onChange: @Sendable () -> Void
    private var client: GuardClient?
    private var status: GuardStatus?
    /// Pings since the last report, counted in this daemon's own ticks: one that was itself frozen asks anew.
    private var unansweredPings = 0
    private var fenceWatch: FenceWatch = FenceWatch()
    private var isWatching = false
    private var isConnecting = false
    private var isStopped = false
    private var isStarting = false
    /// The guard was asked to exit, so that one of this version takes its place.
    private var isReplacing: Bool = false
    private var onLease: (@Sendable (LeaseDeadline) -> Void)?
    private var lease: LeaseDeadline?

    package init(
        program: String, arguments: GuardArguments, server: PostgresServer,
        submit: @escaping @Sendable (NodeInput) -> Void, onEvent: @escaping @Sendable (NodeEvent) -> Void,
        onChange: @escaping @Sendable () -> Void
    ) {
        self.program = program
        self.arguments = arguments
        self.server = server
        self.submit = submit
        self.onEvent = onEvent
        self.onChange = onChange
    }

    /// - Parameter onLease: Told whenever the deadline of this node's primary changes (PX9).
    package func start(onLease: @escaping @Sendable (LeaseDeadline) -> Void) {
        queue.async {
            self.onLease = onLease
            self.connect()
        }
    }

    /// The guard and its server stay; only the connection ends.
    package func stop() {
        queue.sync {
            isStopped = true
            client?.close()
            client = nil
        }
    }

    /// Tokens count per cluster (D68): a node that joins tells its guard which one it is.
    package func setCluster(_ cluster: ClusterID) {
        queue.async {
            guard self.arguments.clusterID != cluster else { return }
            self.arguments.clusterID = cluster
            self.client?.close()
            self.client = nil
            self.connect()
        }
    }

    /// The server the guard owns, as it last reported.
    package var guardedPostmaster: Int32? { queue.sync { status?.postmasterPID } }

    /// Does not wait for the guard, and hands over to no thread: a lease is renewed three times a second.
    package func order(_ order: GuardOrder) {
        queue.sync {
            // AG28: the agent repeats this order until a guard has taken it.
            if case .resume = order, isGuardOutdated {
                _ = replaceOutdatedGuard()
            } else {
                _ = client?.send(order)
            }
        }
    }

    package func startServer(inPlace token: FencingToken?, mayReplaceGuard: Bool) {
        queue.async {
            guard !self.isStarting, !(mayReplaceGuard && self.replaceOutdatedGuard()) else { return }
            self.isStarting = true
            let server = self.server
            Task {
                do throws(BastionError) {
                    let command = try await server.postmasterCommand(asStandby: token == nil)
                    let spec = PostmasterSpec(
                        program: command.program, arguments: command.arguments, environment: command.environment,
                        dataDirectory: command.dataDirectory, logFile: command.logFile)
                    self.started(token.map { .startInPlace(spec, token: $0) } ?? .startStandby(spec))
                } catch {
                    self.started(nil)
                    self.onEvent(NodeEvent(.warning, "postgres.start_failed", error.message, ["detail": error.detail ?? ""]))
                }
            }
        }
    }

    /// The running server is taken over by the guard, which verifies it (D61). Its configuration is learnt first: the files
    /// it runs with are those of its next start (AG17).
    package func adoptServer(as role: AdoptionRequest.Role) {
        queue.async {
            guard !self.isStarting else { return }
            self.isStarting = true
            let server = self.server
            Task {
                do throws(BastionError) {
                    let running = try await server.runningServer()
                    self.started(
                        .adopt(
                            AdoptionRequest(
                                role: role, pid: running.processID, program: running.program,
                                dataDirectory: running.dataDirectory, port: running.port)))
                } catch {
                    self.started(nil)
                    self.onEvent(NodeEvent(.warning, "postgres.adopt_failed", error.message, ["detail": error.detail ?? ""]))
                }
            }
        }
    }

    private var isGuardOutdated: Bool { client.map { $0.programVersion != ReportedVersion.value } ?? false }

    /// A guard outlives upgrades of the daemon. Between an orderly stop and the next start, and without a lease, it can exit at no cost.
    ///
    /// - Returns: Whether it was asked to; the agent then repeats its start.
    private func replaceOutdatedGuard() -> Bool {
        guard isGuardOutdated, !isReplacing, let client, let status, status.state == .empty || status.state == .fenced,
            status.allProcessesGone, status.lastExit?.cause == .ordered, client.terminate()
        else { return false }
        onEvent(NodeEvent(.info, "guard.replaced", "replacing the guard of another version while PostgreSQL is stopped"))
        isReplacing = true
        return true
    }

    private func started(_ order: GuardOrder?) {
        queue.async {
            self.isStarting = false
            if let order { _ = self.client?.send(order) }
        }
    }

    // MARK: Connection

    private func connect() {
        guard client == nil, !isConnecting, !isStopped else { return }
        isConnecting = true
        let (program, arguments) = (program, arguments)
        Task {
            let result = await self.connectOrStart(program, arguments)
            self.queue.async { self.connected(result) }
        }
    }

    private func connectOrStart(_ program: String, _ arguments: GuardArguments) async -> Result<GuardClient, BastionError> {
        do throws(BastionError) {
            return .success(
                try await GuardClient.connectOrStart(
                    program: program, arguments: arguments, within: GuardLink.connectLimit,
                    onReport: { [weak self] in self?.received($0) },
                    onDisconnect: { [weak self] in self?.disconnected() }))
        } catch {
            return .failure(error)
        }
    }

    private func connected(_ result: Result<GuardClient, BastionError>) {
        isConnecting = false
        switch result {
        case .success(let client):
            guard !isStopped else { return client.close() }
            self.client = client
            note(.status(client.lastStatus))
            if isGuardOutdated {
                let message = "the guard is of another version than the daemon; a restart of PostgreSQL as a replica replaces it"
                onEvent(NodeEvent(.warning, "guard.outdated", message, ["version": client.programVersion ?? "1.2.0 or earlier"]))
            }
            if !client.limitations.isEmpty {
                onEvent(NodeEvent(.debug, "guard.limited", "the guard runs with limits: \(client.limitations.joined(separator: ", "))"))
            }
        case .failure(let error):
            onEvent(NodeEvent(.error, "guard.unreachable", error.message, ["detail": error.detail ?? ""]))
            if error.code == .timeout { replaceUnresponsive() } else { retryLater() }
        }
    }

    private func retryLater() {
        queue.asyncAfter(deadline: .now() + .milliseconds(500)) { self.connect() }
    }

    private func received(_ report: GuardReport) {
        queue.sync { note(report) }
    }

    private func note(_ report: GuardReport) {
        unansweredPings = 0
        let before = status
        status = report.status
        if let exit = report.status.lastExit, before?.lastExit == nil, exit.cause == .unexpected {
            server.noteUnexpectedExit(waitStatus: exit.waitStatus)
        }
        let deadline = LeaseDeadline(status: report.status)
        if exchange(&lease, with: deadline) != deadline { onLease?(deadline) }
        submit(.guardReported(report))
        watchLater()
        if let delay: Duration = fenceWatch.record(status: report.status, now: SystemClock.now()) { checkFence(after: delay) }
        if before?.postmasterPID != status?.postmasterPID || before?.state != status?.state
            || before?.isSuspended != status?.isSuspended
        {
            onChange()
        }
    }

    /// The guard died: the kernel has sent SIGQUIT to its server; what is left is swept before a new guard starts (GU1).
    private func disconnected() {
        queue.async {
            guard !self.isStopped else { return }
            let guardPID = self.client?.guardProcessID
            self.client = nil
            if exchange(&self.isReplacing, with: false) {
                self.status = nil
                self.submit(.guardLost)
                // It holds its lock until it has exited.
                return self.retryLater()
            }
            if let guardPID, HostProcess(pid: guardPID).signal(0) {
                // Only the connection ended: the guard and its server live.
                self.onEvent(NodeEvent(.warning, "guard.reconnect", "the connection to the guard ended; connecting again"))
                return self.connect()
            }
            self.status = nil
            self.submit(.guardLost)
            self.onEvent(NodeEvent(.error, "guard.lost", "the guard exited; its PostgreSQL processes are being killed"))
            self.sweepThenConnect { GuardTakeover.endServer(dataDirectory: $0.dataDirectory) }
        }
    }

    private func sweepThenConnect(_ sweep: @escaping @Sendable (GuardArguments) -> Bool) {
        let arguments = arguments
        DispatchQueue.global().async {
            let isGone = sweep(arguments)
            self.queue.async {
                if !isGone {
                    self.onEvent(NodeEvent(.error, "guard.sweep_failed", "could not kill the PostgreSQL processes"))
                    return self.retryLater()
                }
                self.connect()
            }
        }
    }

    private func replaceUnresponsive() {
        sweepThenConnect { GuardClient.takeOver(unresponsive: $0) }
    }

    // MARK: A frozen guard

    /// A guard that answers renewals lives. When none has come for so long that the lease ends soon, it is asked.
    private static let askBefore = Duration.milliseconds(1200)
    private static let askInterval = Duration.milliseconds(100)

    private func watchLater() {
        guard !isWatching, !isStopped, let status, status.token != nil, let deadline = status.deadline else { return }
        isWatching = true
        let first = deadline.since(SystemClock.now()) - GuardLink.askBefore
        queue.asyncAfter(deadline: .now() + .nanoseconds(Int(max(first, GuardLink.askInterval).inNanoseconds))) {
            self.isWatching = false
            self.watch()
            self.watchLater()
        }
    }

    /// The guard is asked every 100 ms; one that is silent at `fenceAt` is killed with its server.
    private func watch() {
        guard !isStopped, let client, let status, status.token != nil, let deadline = status.deadline,
            deadline.since(SystemClock.now()) <= GuardLink.askBefore,
            // LE16: a shutdown without sessions may outlast the lease.
            status.state != .stopping || status.mayBeWritable
        else { return }
        client.send(.ping)
        unansweredPings += 1
        // Three pings without an answer: from then on the lease is not renewed any more, and ends.
        guard unansweredPings > 3 else { return }
        let fenceAt = status.fenceAt ?? deadline.advanced(by: .milliseconds(-500))
        guard SystemClock.now().raw >= fenceAt.raw else { return }
        killGuardAndServer(client: client, hasSentSIGQUIT: false)
    }

    private func checkFence(after delay: Duration) {
        queue.asyncAfter(deadline: .now() + .nanoseconds(Int(delay.inNanoseconds))) {
            switch self.fenceWatch.check(status: self.isStopped ? nil : self.status) {
            case .ping(let next):
                _ = self.client?.send(.ping)
                self.checkFence(after: next)
            case .takeOver: if let client: GuardClient = self.client { self.killGuardAndServer(client: client, hasSentSIGQUIT: true) }
            case .done: break
            }
        }
    }

    private func killGuardAndServer(client: GuardClient, hasSentSIGQUIT: Bool) {
        onEvent(NodeEvent(.error, "guard.frozen", "killing the unresponsive guard and its server before the lease expires"))
        self.client = nil
        self.status = nil
        submit(.guardLost)
        DispatchQueue.global().async {
            let isGone = hasSentSIGQUIT ? client.takeOver(patience: .zero) : client.takeOver()
            self.queue.async {
                if !isGone {
                    self.onEvent(NodeEvent(.error, "guard.sweep_failed", "could not kill the PostgreSQL processes"))
                }
                self.connect()
            }
        }
    }
}

extension LeaseDeadline {
    /// A guard that is fencing has no deadline any more, although its server may still be writable.
    package init(status: GuardStatus) {
        self.init(
            end: status.deadline, mayBeWritable: status.mayBeWritable && status.state != .fencing,
            suspensionTimeoutMilliseconds: status.state == .primary ? status.suspensionTimeoutMilliseconds : nil)
    }
}
