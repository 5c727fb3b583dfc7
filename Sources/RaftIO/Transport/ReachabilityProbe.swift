import Glibc
import NIOCore
import NIOPosix

/// Finds the moment at which a peer's machine can be reached again (RA26). Used on the transport's event loop only.
///
/// TCP repeats a lost segment ever more seldom, and a SYN only after a second. The probe therefore begins a new connection at every
/// interval, without waiting for the earlier ones. It sends no data, and resolves no name: the resolver may be cut off too.
final class ReachabilityProbe {
    private static let interval: TimeAmount = .milliseconds(100)
    /// Limit: the longest round trip that is noticed. With `interval`, it bounds the open sockets.
    private static let attemptTimeout: TimeAmount = .seconds(1)
    /// Limit: a peer that is away for longer is left to the ordinary dials.
    private static let timeout: TimeAmount = .seconds(120)

    private let target: SocketAddress
    private let loop: any EventLoop
    private let deadline: NIODeadline
    private var onAnswer: (() -> Void)?
    private var timer: Scheduled<Void>?

    /// - Parameter onAnswer: Called at most once, when the machine accepts or refuses a connection.
    init(target: SocketAddress, loop: any EventLoop, onAnswer: @escaping () -> Void) {
        self.target = target
        self.loop = loop
        self.onAnswer = onAnswer
        deadline = .now() + Self.timeout
        scheduleAttempt()
    }

    func cancel() {
        timer?.cancel()
        timer = nil
        onAnswer = nil
    }

    private func scheduleAttempt() {
        timer = loop.assumeIsolated().scheduleTask(in: Self.interval) { [weak self] in self?.attempt() }
    }

    private func attempt() {
        guard onAnswer != nil, NIODeadline.now() < deadline else { return cancel() }
        scheduleAttempt()
        ClientBootstrap(group: loop).connectTimeout(Self.attemptTimeout).connect(to: target).assumeIsolated().whenComplete { [weak self] in
            switch $0 {
            case .success(let channel): channel.close(promise: nil)
            case .failure(let error): guard (error as? IOError)?.errnoCode == ECONNREFUSED else { return }
            }
            self?.answer()
        }
    }

    private func answer() {
        let handler = onAnswer
        cancel()
        handler?()
    }
}
