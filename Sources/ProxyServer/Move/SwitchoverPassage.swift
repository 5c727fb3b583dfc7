import ClusterModel

/// One session's part in a switchover, or in a forecast of one: whether it counts, why it ends, and its cancel requests (PX15).
final class SwitchoverPassage {
    /// The switchover that has held this session's server. Only then is the session's end the switchover's doing.
    var heldBy: String?
    /// Why the move has failed.
    var failure: String?
    /// Set while a dry run waits for the session to be idle.
    var forecast: ((_ server: Connection) -> Void)?
    private(set) var transactions: TransactionHistory = TransactionHistory()

    private unowned let session: Session
    private let cancelKey: [UInt8]
    private var isCounted: Bool = false

    init(session: Session) {
        self.session = session
        cancelKey = session.cancelKeys.original
        if !cancelKey.isEmpty { session.board.setOwner(session.host, ofCancelKey: cancelKey) }
    }

    /// Call it when the session may have begun or ended a transaction. Those of a stream or an opaque session cannot be seen.
    func noteActivity() {
        guard session.target?.asPrimary == true, session.startup?.replication == StartupMessage.Replication.none else { return }
        transactions.note(isIdle: session.relay.isIdle, at: .now)
    }

    /// Why the session would end if its server went now.
    var reason: String {
        if let known = failure ?? session.immobility { return known }
        if !session.relay.isIdle { return "its transaction outlasted proxy.switchover_drain_timeout" }
        return session.move?.obstacle ?? "its state was not read in time"
    }

    /// nil where PostgreSQL's own error says as much.
    var refusal: ProxyRefusal? { heldBy != nil && session.move != nil ? .notMoved(reason) : nil }

    func awaitsOutcome(of switchover: String) -> Bool { heldBy == switchover && !isCounted }

    enum End { case moved, endedBySwitchover, unaffected }

    func finish(_ end: End) {
        if !cancelKey.isEmpty { session.board.setOwner(nil, ofCancelKey: cancelKey) }
        count(end)
    }

    /// Only the first outcome counts. A session has ended when its server says so, however long its client takes to notice.
    func count(_ end: End) {
        guard let heldBy, end != .unaffected, !exchange(&isCounted, with: true) else { return }
        let reason: String? = end == .moved ? nil : reason
        session.host.census.record(switchover: heldBy, endedFor: reason)
        session.host.note(reason.map { .notMoved(reason: $0) } ?? .moved)
    }
}

extension Session {
    /// Why this session can never move.
    var immobility: String? {
        guard target?.asPrimary != false else { return "its replica becomes the primary" }
        guard move == nil else { return nil }
        if relay.isOpaque { return "its encryption passes through the proxy" }
        if startup?.replication != StartupMessage.Replication.none { return "it is a replication connection" }
        if port == .replica { return "it uses the replica port" }
        return hasUnrepeatableLogin ? SavedLogin.unrepeatable : ProxyEvent.movingIsOff
    }
}
