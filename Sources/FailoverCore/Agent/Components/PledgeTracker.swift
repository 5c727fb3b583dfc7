import ClusterModel

/// SE3: the highest ballot that this node was asked to pledge to, and how far the pledge has got.
struct PledgeTracker: Sendable {
    private(set) var wantedBallot: FencingToken = .never
    private(set) var isAnswered: Bool = false
    private(set) var failures: PledgeFailures = PledgeFailures()
    /// SE19: what the last request for `wantedBallot` wants fetched before the answer, by this node or another.
    private var fetch: WALFetch?
    private var persistingBallot: FencingToken = .never
    /// The ballot for which the running `stopReceiver` was begun: what it measures answers no later one.
    private var stoppingBallot: FencingToken = .never
    private var received: (position: ReceivedPosition, ballot: FencingToken)?

    mutating func request(ballot: FencingToken, fetch: WALFetch?) {
        if ballot >= wantedBallot { self.fetch = fetch }
        (wantedBallot, isAnswered) = (max(wantedBallot, ballot), false)
    }

    mutating func noteAnswered() { isAnswered = true }

    /// True once for each ballot.
    mutating func beginPersisting() -> Bool { exchange(&persistingBallot, with: wantedBallot) != wantedBallot }

    /// Where the receiver stopped for `wantedBallot`.
    var position: ReceivedPosition? { received.flatMap { $0.ballot == wantedBallot ? $0.position : nil } }

    /// SE19: the replica to stream from before this node answers again.
    mutating func beginFetching(server: ServerFacts, _ c: AgentContext) -> PostgresEndpoint? {
        guard let fetch, fetch.node == c.me, c.pledgedBallot >= wantedBallot, server.end < fetch.position else { return nil }
        receiverMayRun()
        return c.state.endpoint(of: fetch.source)
    }

    mutating func beginStoppingReceiver() { stoppingBallot = wantedBallot }
    mutating func receiverStopped(at position: ReceivedPosition) { received = (position, stoppingBallot) }
    mutating func stopFailed(error: BastionError, now: ClockStamp) { failures.record(error, ballot: stoppingBallot, now: now) }
    mutating func receiverMayRun() { received = nil }
    mutating func serverStopped() { failures = PledgeFailures() }
}
