import ClusterModel
import NIOCore

/// How a session ends: refused, cut, lost, or closed by one of the two sides.
extension Session {
    /// A client that was told why it is refused gets this long to close; then the socket is closed anyway.
    private static let lingerLimit = Duration.seconds(1)
    /// PostgreSQL never closes one direction only, so a client that keeps its side open this long is idle, not sending.
    private static let halfOpenLimit = Duration.seconds(10)

    /// PX3: told first where the protocol state allows, else the socket is reset.
    func cut(_ reason: CutReason, _ refusal: ProxyRefusal, mayExplain: Bool = true) {
        guard phase == .login || phase == .relaying, let target else { return }
        host.note(.cut(port, reason, backend: target.backend.node))
        let refusal = asOutcome(refusal)
        closeServer(resets: true)
        if mayExplain && relay.mayExplain { refuse(refusal) } else { close(resets: true) }
    }

    /// Says `refusal`, if there is one, and closes the client when it has been sent and the client has closed too.
    ///
    /// Closing at once could reset the connection (unread bytes), and the client would never see the message.
    ///
    /// - Parameter patiently: Let a slow client read what the server had to say first, however long it takes.
    func finish(with refusal: ProxyRefusal?, patiently: Bool = false) {
        guard leave() else { return }
        if let refusal { client.write(refusal.encoded) }
        client.endOutput()
        (client.sink, client.isThrottled) = (nil, false)
        client.consume()
        if !patiently || !client.hasBacklog { lingerThenClose() }
    }

    func lingerThenClose() {
        if client.hasInputEnded && !client.hasBacklog { close() } else { startTimer(Session.lingerLimit) { self.close() } }
    }

    /// Closes both sides now.
    func close(resets: Bool = false) {
        leave()
        timer?.cancel()
        client.close(resets: resets)
        host.remove(self)
    }

    /// Leaves the counts and the server; false when that was done before.
    @discardableResult
    private func leave() -> Bool {
        guard phase != .ended else { return false }
        phase = .ended
        passage.take()?.finish(relay.clientSaidGoodbye || client.hasInputEnded ? .unaffected : .endedBySwitchover)
        tunnel.take()?.close()
        move?.reset()
        if cancelKeys.original != cancelKeys.current { board.setCurrentCancelKey(nil, for: cancelKeys.original) }
        leaveServer()
        timer?.cancel()
        endHold(resumed: false)
        return true
    }

    /// Gives the server back; the session ends, or goes on with another.
    func leaveServer() {
        attempt.take()?.cancel()
        closeServer()
        if let target { board.release(target, port: port, client: address) }
        (target, isOwnPrimary) = (nil, false)
    }

    func closeServer(resets: Bool = false) {
        slot.take()?.release()
        guard let left = server.take(), let target else { return }
        left.close(resets: resets)
        host.note(.parted(port, backend: target.backend.node))
    }

    // MARK: what the sockets tell

    func clientClosedInput() {
        // What a paused client has sent is passed on first.
        if client.sink == nil, client.inbox.readableBytes > 0 { return }
        // Otherwise a paused client has nothing to wait for, and one that has said goodbye gets no answer.
        guard client.sink != nil, let server, server.hasBacklog || !server.hasInputEnded else { return finish(with: nil, patiently: true) }
        if relay.clientSaidGoodbye && relay.mayExplain && !relay.isInFlight && !server.hasBacklog {
            return finish(with: nil, patiently: true)
        }
        server.endOutput()
    }

    func serverClosedInput() {
        guard phase == .relaying, let server, gate?.takesEndOfInput() != true else { return }
        // The server closed without a word although the client did not end the session.
        let endedUnasked: Bool = relay.mayExplain && !relay.clientSaidGoodbye && !client.hasInputEnded
        if endedUnasked || server.isBroken || client.hasInputEnded || relay.clientSaidGoodbye || client.sink == nil {
            return finish(with: endedUnasked ? lost : nil, patiently: true)
        }
        client.endOutput()
        startTimer(Session.halfOpenLimit) { self.finish(with: nil, patiently: true) }
    }

    func conversationFailed(_ failure: Conversation.Failure) {
        switch failure {
        case .serverLost: finish(with: lost)
        case .refused(let refusal): finish(with: refusal)
        case .serverError(let error):
            client.write(ByteBuffer(messages: [error]))
            finish(with: nil)
        }
    }

    func readingFailed(_ failure: Conversation.Failure) {
        guard let refusal = passage?.refusal else { return conversationFailed(failure) }
        cut(.epoch, refusal)
    }

    var lost: ProxyRefusal { asOutcome(.serverLost(target?.backend.node.rawValue ?? "")) }

    /// What an end means for the client: "try elsewhere" before it was let in, "rolled back" only where nothing can have been
    /// committed.
    private func asOutcome(_ refusal: ProxyRefusal) -> ProxyRefusal {
        guard phase == .relaying else { return refusal.beforeLogin }
        return relay.isInFlight ? refusal.withUnknownOutcome : refusal
    }

    // MARK: ends from outside

    /// The proxy stops.
    func stop() {
        if phase == .relaying {
            cut(.stop, .draining("the proxy of this node is stopping"))
        } else {
            refuse(.stopping)
        }
        // A client that has heard only "no encryption" has a moment to say who it is.
        if phase == .startup { startTimer(Session.lingerLimit) { self.finish(with: .stopping) } }
        if phase == .ended { lingerThenClose() }
    }

    /// Looks whether the server still acknowledges. Keepalive begins here too, which spares short sessions four system calls.
    func checkServer(timeouts: ServerTimeouts, settings: ProxySettings, at now: ContinuousClock.Instant) {
        guard let server, let target else { return }
        if !hasKeepalive { SocketOptions.enableServerProbes(server.descriptor) }
        hasKeepalive = true
        guard let timeout = timeouts.timeout(of: target.backend.node, settings: settings, at: now) else { return }
        if PeerSigns.read(server.descriptor)?.showDeath(after: timeout) == true { cut(.serverLost, lost) }
    }
}
