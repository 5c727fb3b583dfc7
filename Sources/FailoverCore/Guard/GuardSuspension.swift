import ClusterModel

/// LE13: a server that its guard has stopped with SIGSTOP because the lease expired.
package struct GuardSuspension: Sendable, Codable, Hashable {
    package var since: ClockStamp
    /// Two consecutive passes found no process that can run.
    package var isConfirmed: Bool

    package init(since: ClockStamp, isConfirmed: Bool) {
        self.since = since
        self.isConfirmed = isConfirmed
    }
}

/// LE14: a suspension that ended with a new lease.
package struct GuardResumption: Sendable, Codable, Hashable {
    package var at: ClockStamp
    package var suspendedMilliseconds: Int64

    package init(at: ClockStamp, suspendedMilliseconds: Int64) {
        self.at = at
        self.suspendedMilliseconds = suspendedMilliseconds
    }
}

extension GuardStatus {
    package var isSuspended: Bool { suspension != nil }

    /// What a check says of a server, less what the guard caused itself: a suspended server looks exactly like a hung one (DE3).
    package func discountSuspension(in facts: PostgresFacts, now: ClockStamp) -> PostgresFacts {
        var facts = facts
        if isSuspended {
            (facts.server, facts.stillMilliseconds, facts.stoppedMilliseconds) = (nil, nil, nil)
            facts.sqlError = "PostgreSQL is suspended until its lease is renewed"
        } else if let lastResumption {
            let running = max(0, now.since(lastResumption.at).inMilliseconds)
            facts.stillMilliseconds = facts.stillMilliseconds.map { min($0, running) }
            facts.stoppedMilliseconds = facts.stoppedMilliseconds.map { min($0, running) }
        }
        return facts
    }
}
