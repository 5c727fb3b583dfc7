import ClusterModel

/// Counts what a switchover has done to the sessions of one event loop, or what one would do (PX15).
final class SessionCensus {
    /// Limit: how long an answer waits for sessions that are busy, or on their way.
    private static let timeout: Duration = .seconds(2)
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
        let pending: () -> Int = { [host] in host.allSessions.count { $0.passage?.heldBy == switchover } }
        wait(until: .now + Self.timeout, while: { pending() > 0 }) { [self] in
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
        var pending: [ObjectIdentifier: (session: Session, ticket: MoveQueue.Ticket)] = [:]
        for session in host.allSessions where session.phase == .relaying {
            guard session.target?.asPrimary == true || session.target?.backend.node == target else { continue }
            if let reason = session.immobility {
                tally.count(endedFor: reason)
                continue
            }
            let key: ObjectIdentifier = ObjectIdentifier(session)
            let ticket: MoveQueue.Ticket = host.moves.enqueue {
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
        let open: () -> Int = { pending.values.count { $0.session.phase == .relaying } }
        wait(until: .now + Self.timeout, while: { open() > 0 }) {
            tally.undecided = open()
            for (session, ticket) in exchange(&pending, with: [:]).values {
                ticket.release()
                session.forecastWhenIdle(nil)
            }
            then(tally)
        }
    }

    private func wait(until deadline: ContinuousClock.Instant, while isOpen: @escaping () -> Bool, then: @escaping () -> Void) {
        guard isOpen(), .now < deadline else { return then() }
        host.loop.schedule(after: Self.interval) { self.wait(until: deadline, while: isOpen, then: then) }
    }
}

extension SessionTally {
    fileprivate mutating func count(endedFor reason: String?) { if let reason { ended[reason, default: 0] += 1 } else { moved += 1 } }
}
