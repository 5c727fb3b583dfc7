import NIOCore

/// A cancel request for a session whose statement the proxy may be holding back. It waits until a server has the statement, and never
/// hits a query of the proxy's own.
final class DeferredCancel {
    private static let interval: Duration = .milliseconds(20)
    /// Limit: a server ignores a request that overtakes the statement, so it is repeated this often.
    private static let repeatLimit: Int = 5

    private let session: Session
    private let then: () -> Void
    private let answerCount: Int
    private var remaining: Int = 1

    init(session: Session, then: @escaping () -> Void) {
        self.session = session
        self.then = then
        answerCount = session.relay.answerCount
    }

    /// It ends with the pause at the latest, which has its own timeouts.
    func advance() {
        guard session.phase == .relaying, session.relay.answerCount == answerCount, remaining > 0 else { return then() }
        if session.client.sink == nil, session.client.inbox.readableBytes > 0 {
            remaining = Self.repeatLimit
            session.host.loop.schedule(after: Self.interval, advance)
        } else if session.relay.isInFlight {
            remaining -= 1
            CancelRelay.sendToServers(key: session.cancelKeys.original, port: session.port, host: session.host) { [self] in
                if remaining > 0 { session.host.loop.schedule(after: Self.interval, advance) } else { then() }
            }
        } else {
            then()
        }
    }
}
