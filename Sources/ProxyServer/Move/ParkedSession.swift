import ClusterModel
import NIOCore

/// A session whose state has been read, and which therefore no longer needs its server, until it has the next one (PX15).
final class ParkedSession {
    /// Limit: how long it waits for a primary, or with a statement for its new server process.
    private static let timeout: Duration = .seconds(60)
    /// Limit: how long a statement waits for the hold to begin. Then the session gets a new process on the old primary, which costs
    /// that server far more than the exit has saved. It exceeds the time for which occasional sessions are released.
    private static let patience: Duration = .seconds(1)
    /// Limit: how long the exit of a server process is watched.
    private static let exitTimeout: Duration = .seconds(1)

    private unowned let session: Session
    private unowned let move: SessionMove
    private let snapshot: SessionSnapshot
    /// The switchover for which it has left its server ahead of the hold.
    private var releasedFor: String?
    private var successor: Successor?
    /// The successor was begun after its server had become the primary, so there is no further attempt.
    private var isLastAttempt: Bool = false
    /// On the old primary, while that still serves.
    private var comeback: Successor?
    private var comebackTimer: LoopTimer?
    private var deadline: LoopTimer?
    private var turn: MoveQueue.Ticket?

    init(session: Session, move: SessionMove, snapshot: SessionSnapshot, successor: Successor?) {
        (self.session, self.move, self.snapshot, self.successor) = (session, move, snapshot, successor)
    }

    private var client: Connection { session.client }
    private var hasRequest: Bool { client.inbox.readableBytes > 0 }

    /// Tells the server process to exit, which the shutdown would otherwise wait for. It closes its socket last, which frees `place`.
    func release(for switchover: RoutingTable.Switchover, place: MoveQueue.Ticket) {
        guard let target = session.target, let server = session.server.take() else { return place.release() }
        releasedFor = switchover.id
        session.passage?.heldBy = switchover.id
        session.slot.take()?.release()
        session.host.note(.parted(session.port, backend: target.backend.node))
        server.write(ByteBuffer(messages: [Message(kind: Message.Frontend.terminate)]))
        server.discardInput()
        let close: () -> Void = {
            server.close()
            place.release()
        }
        let timer: LoopTimer = session.host.loop.schedule(after: Self.exitTimeout, close)
        server.onEvent = { _ in
            timer.cancel()
            close()
        }
    }

    /// Whatever its server says is the shutdown.
    func leaveServer() {
        session.closeServer()
        session.judgeRelay()
    }

    func judge(_ verdict: RouteBoard.Verdict) {
        guard session.server == nil else { return judgeWithServer(fate: verdict.fate) }
        guard client.inbox.readableBytesView.first != Message.Frontend.terminate else {
            session.passage?.heldBy = nil
            return session.finish(with: nil)
        }
        if !hasRequest, client.sink == nil { awaitRequest() }
        if hasRequest || verdict.primary == nil { startDeadline() } else { deadline.take()?.cancel() }
        if let primary = verdict.primary, let releasedFor, releasedFor == verdict.switchover?.id {
            return hasRequest ? comeBack(to: primary) : ()
        }
        dropComeback()
        if let primary = verdict.primary { return advance(to: primary) }
        // A failover may lose commits that this client has seen, so it must notice.
        guard verdict.switchover != nil else { return fail("the switchover has become a failover") }
        if hasRequest { successor?.hurry() }
    }

    private func judgeWithServer(fate: RouteBoard.Fate) {
        switch fate {
        case .goes: leaveServer()
        case .waits: break
        // The switchover was given up before the primary stopped.
        case .stays:
            move.reset()
            session.beginRelay()
        }
    }

    private func awaitRequest() {
        client.sink = { [weak session] bytes in
            session?.client.sink = nil
            session?.client.collect(bytes)
            session?.judgeRelay()
        }
    }

    private func startDeadline() {
        guard deadline == nil else { return }
        deadline = session.host.loop.schedule(after: Self.timeout) { [weak self] in
            self?.fail("no primary was ready within \(Self.timeout.components.seconds) s")
        }
    }

    private func fail(_ reason: String) {
        session.passage?.failure = reason
        session.cut(.epoch, .notMoved(reason))
    }

    /// A failure is no reason to end the session, because the successor on the target still stands.
    private func comeBack(to primary: RoutingTable.Backend) {
        if let comeback, comeback.state == .ready { return handOver(to: comeback) }
        if case .failed? = comeback?.state { dropComeback() }
        guard comebackTimer == nil else { return }
        comebackTimer = session.host.loop.schedule(after: Self.patience) { [unowned self] in comeback = makeSuccessor(on: primary) }
    }

    private func dropComeback() {
        comebackTimer.take()?.cancel()
        comeback.take()?.close()
    }

    private func advance(to primary: RoutingTable.Backend) {
        guard let successor, successor.backend == primary else { return beginLastAttempt(on: primary) }
        switch successor.state {
        case .working: if hasRequest { successor.hurry() }
        case .failed(let reason): if isLastAttempt { fail(reason) } else { beginLastAttempt(on: primary) }
        case .ready where hasRequest || turn?.isWaiting == false: handOver(to: successor)
        // Thousands at once would keep the loop from the clients that have something to say.
        case .ready where turn == nil:
            turn = session.host.moves.enqueue { [unowned self, session] in
                turn?.release()
                session.judgeRelay()
            }
        case .ready: break
        }
    }

    private func beginLastAttempt(on primary: RoutingTable.Backend) {
        successor?.close()
        (successor, isLastAttempt) = (makeSuccessor(on: primary), true)
    }

    private func makeSuccessor(on backend: RoutingTable.Backend) -> Successor {
        let made: Successor = move.makeSuccessor(on: backend)
        made.take(snapshot)
        if hasRequest { made.hurry() }
        return made
    }

    private func handOver(to chosen: Successor) {
        let board: RouteBoard = session.board
        guard case .to(let next) = board.route(session.port, client: session.address, excluding: []) else { return }
        guard next.backend == chosen.backend, let server = chosen.detach() else {
            return board.release(next, port: session.port, client: session.address)
        }
        if let target = session.target { board.release(target, port: session.port, client: session.address) }
        session.join(server, target: next)
        session.cancelKeys.current = chosen.login?.cancelKey ?? []
        board.setCurrentCancelKey(session.cancelKeys.current, for: session.cancelKeys.original)
        let isComeback: Bool = chosen === comeback
        session.passage.take()?.finish(isComeback ? .unaffected : .moved)
        let announcement: Message? = move.noteHandOver(to: chosen, stillAhead: isComeback ? successor.take() : nil)
        if let announcement { client.write(ByteBuffer(messages: [announcement])) }
        // No lease is asked for the old server's sake.
        (client.sink, session.isOwnPrimary) = (nil, false)
        session.beginRelay()
    }

    func end() {
        dropComeback()
        deadline.take()?.cancel()
        turn.take()?.release()
        successor.take()?.close()
    }
}
