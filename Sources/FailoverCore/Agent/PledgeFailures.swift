import ClusterModel

/// SE3: decides when a replica that cannot stop its WAL receiver is shut down, so that it can pledge from its files.
struct PledgeFailures: Sendable {
    /// Limit: other errors than an invalid configuration are retried for this long.
    private static let retryTimeout: Duration = .seconds(3)

    private var ballot: FencingToken = .never
    private var firstFailure: ClockStamp?
    private var isPersistent: Bool = false

    mutating func record(_ error: BastionError, ballot: FencingToken, now: ClockStamp) {
        // A timeout also occurs while replay advances, which a shutdown would interrupt.
        guard error.code != .timeout else { return }
        if ballot != self.ballot { self = PledgeFailures() }
        let first: ClockStamp = firstFailure ?? now
        self.ballot = ballot
        firstFailure = first
        isPersistent = error.code == .invalidConfiguration || now.since(first) >= PledgeFailures.retryTimeout
    }

    func requireShutdown(for ballot: FencingToken) -> Bool { isPersistent && ballot == self.ballot }
}
