import CLinux
import Glibc

/// Accepts the clients of one listening socket. Its owner keeps it until `close`.
final class Acceptor: Watcher {
    /// PX7: after an error, such as a lack of file descriptors, the port rests.
    private static let backoff: Duration = .milliseconds(100)

    private let listener: Listener
    private let loop: ProxyLoop
    private let onClient: (Int32, Endpoint) -> Void
    private var restTimer: LoopTimer?
    private var isClosed: Bool = false

    init(listener: Listener, loop: ProxyLoop, onClient: @escaping (_ descriptor: Int32, _ peer: Endpoint) -> Void) {
        self.listener = listener
        self.loop = loop
        self.onClient = onClient
        super.init()
        setWatched(true)
    }

    override func handle(events: UInt32) {
        guard !isClosed else { return }
        var address: sockaddr_storage = sockaddr_storage()
        let descriptor: Int32 = pgb_accept_from(listener.descriptor, &address)
        guard descriptor >= 0 else {
            guard ![EAGAIN, EINTR, ECONNABORTED].contains(errno) else { return }
            setWatched(false)
            restTimer = loop.schedule(after: Acceptor.backoff) { self.setWatched(true) }
            return
        }
        if let peer = withUnsafePointer(to: &address, { Endpoint($0) }) { onClient(descriptor, peer) } else { Glibc.close(descriptor) }
    }

    func close() {
        isClosed = true
        restTimer?.cancel()
        // Another process may have the socket too, so closing it would not take it out of the epoll set.
        setWatched(false)
        Glibc.close(listener.descriptor)
        loop.later { withExtendedLifetime(self) {} }
    }

    private func setWatched(_ isWatched: Bool) { loop.watch(listener.descriptor, from: 0, to: isWatched ? PGB_EPOLLIN : 0, watcher: self) }
}
