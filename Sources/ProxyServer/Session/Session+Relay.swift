import ClusterModel
import NIOCore

/// Passing bytes both ways with back-pressure: a side is read only while the other takes what was read (PX7).
extension Session {
    private static let leaseCheckInterval: Duration = .milliseconds(20)

    func join(_ server: Connection, target: RouteBoard.Target) {
        (self.server, self.target, hasKeepalive) = (server, target, false)
        server.onEvent = handleServer
        host.note(.joined(port, backend: target.backend.node))
    }

    private func handleServer(_ event: Connection.Event) {
        if phase == .login, let attempt { return attempt.advance() }
        if let reading = move?.reading { return reading.advance() }
        if let parked = move?.parked { return parked.leaveServer() }
        if event == .inputEnded, !relay.clientSaidGoodbye, !client.hasInputEnded { passage?.count(.endedBySwitchover) }
        switch event {
        case .drained: client.isThrottled = false
        // The end of the input waits behind the bytes that are held.
        case .inputEnded: if leaseAwaitedSince == nil { serverClosedInput() }
        // The server's last words may still be read.
        case .input, .outputFailed: break
        }
    }

    /// Begins or resumes: first what has collected in the inboxes is passed on.
    func beginRelay() {
        guard let server else { return }
        phase = .relaying
        slot?.noteLoggedIn()
        server.sink = serverRead
        (client.isThrottled, server.isThrottled) = (server.hasBacklog, client.hasBacklog)
        if server.inbox.readableBytes > 0 { server.consume().withUnsafeReadableBytes(serverRead) }
        if server.hasInputEnded, leaseAwaitedSince == nil { return serverClosedInput() }
        judgeRelay()
    }

    // MARK: client to server

    private func clientRead(_ bytes: UnsafeRawBufferPointer) {
        // A statement that comes after a new table goes nowhere that the table forbids, also when this turn of the loop began before.
        if revision != board.revision {
            client.sink = nil
            client.collect(bytes)
            return judgeRelay()
        }
        guard let server else { return }
        let isFirst: Bool = !relay.isInFlight
        if let statements = move?.statements {
            let before: RelayState = relay
            relay.noteClientBytes(bytes, statements: statements)
            if let doubt = statements.doubt {
                relay = before
                return cut(doubt: doubt)
            }
        } else {
            relay.noteClientBytes(bytes)
        }
        gate?.noteRequest(isFirst: isFirst)
        passage?.noteActivity()
        server.write(bytes)
        if server.hasBacklog { client.isThrottled = true }
    }

    private func cut(doubt: String) {
        host.note(.notMoved(reason: doubt))
        cut(.epoch, .doubtAfterMove(doubt))
    }

    private func passClient() {
        guard client.sink == nil else { return }
        client.sink = clientRead
        if client.inbox.readableBytes > 0 { client.consume().withUnsafeReadableBytes(clientRead) }
        if phase == .relaying, client.hasInputEnded { clientClosedInput() }
    }

    // MARK: server to client

    private func serverRead(_ bytes: UnsafeRawBufferPointer) {
        guard mayHearServer() else { return holdUntilLease(bytes) }
        if let passage, relay.mayExplain, !relay.isInFlight, Message.isShutdown(bytes), let refusal = passage.refusal {
            return cut(.epoch, refusal)
        }
        // The client may hang up on this error, and that is not its own choice.
        if passage?.heldBy != nil, Message.isShutdown(bytes) { passage?.count(.endedBySwitchover) }
        if let gate { gate.pass(bytes) } else { client.write(bytes) }
        if let doubt = move?.statements.doubt, relay.mayExplain, !relay.isInFlight { return cut(doubt: doubt) }
        if client.hasBacklog { server?.isThrottled = true }
        if actsWhenIdle, relay.isIdle { judgeRelay() }
    }

    /// PX9: what a frozen machine still holds after its lease is never heard.
    ///
    /// Limit: bytes read before the deadline may leave after it when the client reads slowly.
    func mayHearServer() -> Bool {
        guard isOwnPrimary, !host.surroundings.deadline() else { return true }
        if phase == .login || host.surroundings.suspensionTimeout() == .zero { cutForLease() }
        return false
    }

    private func cutForLease() { cut(.deadline, .roleChange("the lease of this primary has ended"), mayExplain: phase == .login) }

    /// LE14: a new lease for the same fencing token proves that no other primary has existed meanwhile, so the bytes are still true.
    private func holdUntilLease(_ bytes: UnsafeRawBufferPointer) {
        guard phase == .relaying, let server else { return }
        server.sink = nil
        server.collect(bytes)
        guard leaseAwaitedSince == nil else { return }
        leaseAwaitedSince = .now
        checkLease()
    }

    private func checkLease() {
        guard phase == .relaying, let target, let since = leaseAwaitedSince else { return }
        if case .goes = board.verdict(target).fate {
            leaseAwaitedSince = nil
            return judgeRelay()
        }
        if host.surroundings.deadline() {
            leaseAwaitedSince = nil
            return beginRelay()
        }
        guard since.duration(to: .now) < host.surroundings.suspensionTimeout() else { return cutForLease() }
        _ = host.loop.schedule(after: Session.leaseCheckInterval, checkLease)
    }

    // MARK: a new table, drain

    /// PX1, PX3: cut, pause, move or go on, as the table in force says.
    func judgeRelay() {
        guard phase == .login || phase == .relaying, let target else { return }
        let verdict: RouteBoard.Verdict = board.verdict(target)
        (revision, isOwnPrimary) = (verdict.revision, verdict.isOwnPrimary)
        updatePassage(verdict: verdict)
        actsWhenIdle = verdict.isDrained || verdict.fate == .waits || passage != nil
        if let parked = move?.parked { return parked.judge(verdict) }
        if case .goes(let reason, let why) = verdict.fate { return cut(reason, passage?.refusal ?? .roleChange(why)) }
        guard phase == .relaying, move?.reading == nil, let server else { return }
        guard !server.hasInputEnded else { return passClient() }
        if verdict.isDrained, relay.isIdle { return cut(.drain, .draining("server \"\(target.backend.node)\" is drained")) }
        // Only idle sessions wait: one inside a transaction must be able to end it.
        isPaused = verdict.fate == .waits && relay.isIdle
        if move?.takesOver(server: server, verdict: verdict) == true { return }
        if verdict.switchover == nil, relay.isIdle, let forecast = passage?.forecast.take() { return forecast(server) }
        if isPaused || host.stageWatch.pausesEarly(self) { client.sink = nil } else { passClient() }
    }

    /// Whether the switchover still has a reason to wait for this session (PX14).
    func delays(isHolding: Bool) -> Bool {
        // Nobody can tell when a stream of replication or an opaque session is between transactions.
        guard target?.asPrimary == true, startup?.replication == StartupMessage.Replication.none else { return false }
        guard server?.hasInputEnded != true else { return false }
        if isHolding { return phase == .login || (phase == .relaying && (!isPaused || move?.reading != nil)) }
        return phase == .relaying && move?.isPreparing == true
    }

    // MARK: moving (PX15)

    private func updatePassage(verdict: RouteBoard.Verdict) {
        guard phase == .relaying else { return }
        if verdict.switchover != nil || verdict.holdingSwitchover != nil {
            passage = passage ?? SwitchoverPassage(session: self)
            if let id = verdict.holdingSwitchover { passage?.heldBy = id }
            passage?.noteActivity()
        } else if let passage, verdict.fate == .stays, server != nil {
            passage.heldBy = nil
            if passage.forecast == nil, move?.reading == nil { self.passage.take()?.finish(.unaffected) }
        }
    }

    /// - Parameter forecast: nil gives up the wait.
    func forecastWhenIdle(_ forecast: ((_ server: Connection) -> Void)?) {
        guard phase == .relaying else { return }
        passage = passage ?? SwitchoverPassage(session: self)
        passage?.forecast = forecast
        judgeRelay()
    }
}
