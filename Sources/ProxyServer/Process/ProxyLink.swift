import CLinux
import ClusterModel
import Dispatch
import Glibc

/// The daemon's connection to one proxy process.
///
/// Safety: everything mutable is touched on the supervisor's queue only.
final class ProxyLink: @unchecked Sendable {
    typealias Channel = ControlChannel<ProxyNews, ProxyOrder>

    /// Limit: for a program that has to be read from a busy disk first.
    private static let startTimeout: Duration = .seconds(30)
    private static let helloTimeoutSeconds: Int = 5

    let channel: Channel
    /// The last stage of a switchover that the process has reached.
    var stage: SwitchoverStage?
    /// Safe against the process ID being used anew; negative if the kernel has no pidfd.
    private let pidfd: Int32
    private var activityRequests: [Int: (ProxyActivity) -> Void] = [:]
    private var lastRequestID: Int = 0
    /// What arrived before `startReading`.
    private var early: [ProxyNews] = []

    private init(channel: Channel) {
        self.channel = channel
        pidfd = pgb_pidfd_open(channel.peerProcessID)
    }

    deinit { if pidfd >= 0 { close(pidfd) } }

    /// nil if no process listens at `path`. One that does not answer is killed, because it may hold the ports.
    static func attach(to path: String) -> (link: ProxyLink, fingerprint: String?, listeners: [Listener])? {
        guard let channel = Channel(descriptor: pgb_seqpacket_connect(path)) else { return nil }
        let link: ProxyLink = ProxyLink(channel: channel)
        channel.setReceiveTimeout(seconds: helloTimeoutSeconds)
        channel.sendAndWait(.attach)
        guard case .message(.hello(let fingerprint, let ports), let descriptors) = channel.receive() else {
            link.killAndWait()
            return nil
        }
        channel.setReceiveTimeout(seconds: 0)
        return (link, fingerprint, zip(descriptors, ports).compactMap { Listener(descriptor: $0, portType: $1) })
    }

    static func attachWhenStarted(to path: String) throws(BastionError) -> ProxyLink {
        let deadline: ContinuousClock.Instant = .now + startTimeout
        while ContinuousClock.now < deadline {
            if let attached = attach(to: path) { return attached.link }
            usleep(2_000)
        }
        throw BastionError(
            .io, "the proxy process did not start within \(startTimeout.components.seconds) s", hint: "see proxy.log in node.state_dir")
    }

    func startReading(on queue: DispatchQueue, onNews: @escaping @Sendable (ProxyNews) -> Void, onEnd: @escaping @Sendable () -> Void) {
        for news in exchange(&early, with: []) { queue.async { onNews(news) } }
        DetachedThread.start { [channel] in
            while true {
                switch channel.receive() {
                case .message(let news, _): queue.async { onNews(news) }
                case .unknown: break
                case .end: return queue.async(execute: onEnd)
                }
            }
        }
    }

    /// Before `startReading`. Returns when the process has closed its ports, or has ended.
    func retireAndWait() {
        channel.send(.retire)
        channel.send(.askActivity(id: 0, includesClients: false))
        channel.setReceiveTimeout(seconds: Self.helloTimeoutSeconds)
        defer { channel.setReceiveTimeout(seconds: 0) }
        while case .message(let news, _) = channel.receive() {
            if case .activity = news { return }
            early.append(news)
        }
    }

    func askActivity(by order: (_ id: Int) -> ProxyOrder, then: @escaping (ProxyActivity) -> Void) -> Int {
        lastRequestID += 1
        activityRequests[lastRequestID] = then
        channel.send(order(lastRequestID))
        return lastRequestID
    }

    /// Only the first answer counts.
    func answerActivity(id: Int, with activity: ProxyActivity) { activityRequests.removeValue(forKey: id)?(activity) }

    func killAndWait() {
        // One that is ending by itself may still be telling its clients.
        waitForExit(atMost: .seconds(1))
        if pidfd >= 0, pgb_pidfd_signal(pidfd, SIGKILL) == 0 { waitForExit(atMost: .seconds(1)) }
    }

    func waitForExit(atMost limit: Duration) {
        var watched: pollfd = pollfd(fd: pidfd, events: Int16(POLLIN), revents: 0)
        if pidfd >= 0 { poll(&watched, 1, Int32(limit.inMilliseconds)) }
    }
}
