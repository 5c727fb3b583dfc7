import ClusterModel
import NIOCore

/// Passes a CancelRequest to every server that may own the session it means (PX5). The others do not know its key, and do
/// nothing.
enum CancelRelay {
    /// - Parameter then: Called when every server has closed its connection, as it does after acting. A client waits for that before
    ///   its next statement, which the request could otherwise hit.
    static func send(key: [UInt8], port: PortType, host: LoopSessions, then: @escaping () -> Void) {
        guard let owner = host.board.owner(ofCancelKey: key) else { return sendToServers(key: key, port: port, host: host, then: then) }
        let done: @Sendable (Bool) -> Void = host.loop.callback { _ in then() }
        owner.loop.execute {
            guard let session = owner.allSessions.first(where: { $0.cancelKeys.original == key }) else { return done(true) }
            DeferredCancel(session: session) { done(true) }.advance()
        }
    }

    static func sendToServers(key: [UInt8], port: PortType, host: LoopSessions, then: @escaping () -> Void) {
        host.surroundings.cancels.note(key: key)
        let request: ByteBuffer = StartupPacket.encode(code: StartupPacket.cancelCode, body: host.board.currentCancelKey(for: key))
        let backends: [RoutingTable.Backend] = host.board.serversToCancel(port)
        var remaining: Int = backends.count
        if backends.isEmpty { then() }
        for backend in backends {
            host.surroundings.resolver.resolve(backend, on: host.loop) { endpoints in
                send(request, to: endpoints[...], host: host) {
                    remaining -= 1
                    if remaining == 0 { then() }
                }
            }
        }
    }

    private static func send(_ request: ByteBuffer, to endpoints: ArraySlice<Endpoint>, host: LoopSessions, then: @escaping () -> Void) {
        // PX8: at a port of this proxy the request would come back, without end.
        guard let endpoint = endpoints.first, !host.board.isOwnPort(endpoint) else { return then() }
        let tryNext: () -> Void = { send(request, to: endpoints.dropFirst(), host: host, then: then) }
        guard let connection = Connection(to: endpoint, loop: host.loop) else { return tryNext() }
        let timer: LoopTimer = host.loop.schedule(after: host.board.policy.settings.connectTimeout) {
            connection.close()
            then()
        }
        connection.onEvent = { event in
            guard event == .inputEnded || event == .outputFailed else { return }
            timer.cancel()
            connection.close()
            if event == .outputFailed { tryNext() } else { then() }
        }
        connection.write(request)
    }
}
