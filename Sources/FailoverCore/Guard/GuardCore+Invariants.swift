import ClusterModel

/// What holds after every step of a guard, whatever happened (docs/protocol.md#fencing-and-its-proof). The guard process asks in
/// debug builds, and so does every simulated run.
extension GuardCore {
    /// The first sentence that is not true; nil: all of them are.
    package func brokenInvariant(at now: ClockStamp) -> String? {
        brokenTimer(at: now) ?? brokenToken ?? brokenServer ?? brokenWatchdog ?? lease.brokenInvariant
    }

    /// LE4: nobody has to remind a guard of its deadline.
    private func brokenTimer(at now: ClockStamp) -> String? {
        if status.state == .fencing, fencing?.killAt == nil, sweeping == nil { return "fencing waits for nothing" }
        if let suspension {
            guard status.state == .primary, hasLease, hasPostmaster else { return "a server is suspended in state \(status.state)" }
            return lastTimer.map { $0.raw <= suspension.killAt.raw } == true ? nil : "a server is suspended, and no timer ends it in time"
        }
        guard status.mayBeWritable, hasLease, lease.mode == .timed else { return nil }
        guard let fenceAt = fenceAt(now) else { return "a server may be writable, and its lease has no deadline" }
        guard let lastTimer, lastTimer.raw <= fenceAt.raw else { return "a server may be writable, and no timer ends it in time" }
        return nil
    }

    private var brokenToken: String? {
        if status.state == .fenced, !lease.terms.isEmpty || hold != nil { return "a fenced guard still has a lease or a hold" }
        guard hasLease, let token = status.token else { return nil }
        guard token > status.highestFenced else { return "token \(token) has a lease and was fenced (GU4)" }
        return token == status.highestToken ? nil : "token \(token) has a lease, and \(status.highestToken) had one before (GU4)"
    }

    private var brokenServer: String? {
        if hasPostmaster, status.allProcessesGone { return "a server runs, and no process is left" }
        if status.postmasterPID != nil, !hasPostmaster { return "the pid of a server that has ended is still told" }
        guard status.mayBeWritable else { return nil }
        return [.primary, .stopping, .fencing].contains(status.state) ? nil : "a server may be writable in state \(status.state)"
    }
}

extension LeaseClock {
    fileprivate var brokenInvariant: String? {
        guard terms.count <= Self.maximumTerms else { return "\(terms.count) grants are kept" }
        for i in terms.indices.dropFirst() {
            let isOrdered = terms[i - 1].requestedAt.raw < terms[i].requestedAt.raw && terms[i - 1].deadline.raw > terms[i].deadline.raw
            guard isOrdered else { return "the grants of a lease are out of order" }
        }
        return nil
    }
}
