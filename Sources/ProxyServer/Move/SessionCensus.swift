import ClusterModel

/// Counts what a switchover has done to the sessions of one event loop, or what one would do (PX15).
final class SessionCensus {
    private static let interval: Duration = .milliseconds(10)

    private unowned let host: LoopSessions
    private var latest: (switchover: String, tally: SessionTally) = ("", SessionTally())
    private var forecastCount: Int = 0

    init(host: LoopSessions) { self.host = host }

    /// - Parameter reason: nil: the session has moved.
    func record(switchover: String, endedFor reason: String?) {
        if latest.switchover != switchover { latest = (switchover, SessionTally()) }
        latest.tally.count(endedFor: reason)
    }

    func tally(of switchover: String, then: @escaping (SessionTally) -> Void) {
        let pending: () -> Int = { [host] in host.allSessions.count { $0.passage?.awaitsOutcome(of: switchover) == true } }
        let deadline: ContinuousClock.Instant = .now + SessionTally.patience
        wait(while: { .now < deadline && pending() > 0 }) { [self] in
            var tally: SessionTally = latest.switchover == switchover ? latest.tally : SessionTally()
            tally.undecided = pending()
            then(tally)
        }
    }

    /// Reads each session that could move as soon as it is idle, as the first stage of a switchover does. It does not try the target.
    func forecast(target: NodeName?, then: @escaping (SessionTally) -> Void) {
        forecastCount += 1
        let occasion: String = "forecast \(forecastCount)"
        var tally: SessionTally = SessionTally()
        var lastTurn: ContinuousClock.Instant = .now
        var pending: [ObjectIdentifier: (session: Session, ticket: MoveQueue.Ticket)] = [:]
        for session in host.allSessions where session.phase == .relaying {
            guard session.target?.asPrimary == true || session.target?.backend.node == target else { continue }
            if let reason = session.immobility {
                tally.count(endedFor: reason)
                continue
            }
            let key: ObjectIdentifier = ObjectIdentifier(session)
            let ticket: MoveQueue.Ticket = host.moves.enqueue {
                lastTurn = .now
                session.forecastWhenIdle { server in
                    session.move?.forecast(occasion: occasion, server: server) { reason in
                        pending.removeValue(forKey: key)?.ticket.release()
                        tally.count(endedFor: reason)
                    }
                }
                if session.move?.reading == nil { pending[key]?.ticket.release() }
            }
            pending[key] = (session, ticket)
        }
        let deadline: ContinuousClock.Instant = .now + SessionTally.forecastTimeout
        let isOpen: () -> Bool = {
            let isPatient: Bool = .now < lastTurn + SessionTally.patience
            return .now < deadline && pending.values.contains { $0.session.phase == .relaying && (isPatient || $0.ticket.isWaiting) }
        }
        wait(while: isOpen) {
            for (session, ticket) in exchange(&pending, with: [:]).values {
                let isUnread: Bool = session.relay.isIdle && (ticket.isWaiting || session.move?.reading != nil)
                if session.phase == .relaying { if isUnread { tally.unread = (tally.unread ?? 0) + 1 } else { tally.undecided += 1 } }
                ticket.release()
                session.forecastWhenIdle(nil)
            }
            then(tally)
        }
    }

    private func wait(while isOpen: @escaping () -> Bool, then: @escaping () -> Void) {
        guard isOpen() else { return then() }
        host.loop.schedule(after: Self.interval) { self.wait(while: isOpen, then: then) }
    }
}

extension SessionTally {
    fileprivate mutating func count(endedFor reason: String?) { if let reason { ended[reason, default: 0] += 1 } else { moved += 1 } }
}
