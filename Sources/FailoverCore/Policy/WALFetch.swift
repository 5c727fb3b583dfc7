import ClusterModel

/// SE19: a pledged replica streams the WAL that it lacks from another pledged replica, which would need longer to replay its own.
///
/// - Safety: The source has pledged, so it passes on nothing that the old primary could still commit, and the confirmations of `node`
///   reach only the source. The position that `node` pledges afterwards is higher, which cannot lower the bound (SE4).
package struct WALFetch: Sendable, Codable, Hashable {
    package var node: NodeName
    package var source: NodeName
    package var position: WALPosition

    package init(node: NodeName, source: NodeName, position: WALPosition) {
        (self.node, self.source, self.position) = (node, source, position)
    }

    /// The fetch after which a faster replica would be chosen instead of the best candidate; nil if there is none.
    init?(selection: CandidateSelection, question: CandidateSelection.Question) {
        guard let best = selection.candidates.first, best.replayRank > 0 else { return nil }
        let goal: WALPosition = best.pledge.position
        var raised: CandidateSelection.Question = question
        for (name, pledge) in question.pledges where !pledge.isStopped && pledge.position.timeline == goal.timeline {
            // Safety: SE12. With more WAL, reverted data would vouch for commits that it has lost.
            guard pledge.position < goal, selection.proof.reverted[name] == nil else { continue }
            raised.pledges[name]?.position = goal
        }
        guard let winner = CandidateSelection(raised).candidates.first, winner.replayTime < best.replayTime / 2,
            question.pledges[winner.node.name]?.position != winner.pledge.position
        else { return nil }
        self.init(node: winner.node.name, source: best.node.name, position: goal)
    }
}

/// SE19: the one fetch that a Raft leader tries for a ballot.
struct WALFetchAttempt: Sendable {
    /// Limit: the slow replica goes on replaying meanwhile, so a fetch that fails costs little.
    private static let timeout: Duration = .seconds(5)

    private var begun: (fetch: WALFetch, dataID: DataID?, at: ClockStamp)?

    /// - Returns: Whether a fetch has begun now.
    mutating func begin(selection: CandidateSelection, question: CandidateSelection.Question, now: ClockStamp) -> Bool {
        guard begun == nil, let fetch = WALFetch(selection: selection, question: question) else { return false }
        begun = (fetch, question.pledges[fetch.node]?.dataID, now)
        return true
    }

    /// The fetch that is still worth waiting for.
    func awaited(pledges: [NodeName: Pledge], _ c: PolicyContext) -> WALFetch? {
        guard let (fetch, _, at) = begun, c.now.since(at) < Self.timeout, c.fresh(fetch.node) != nil, let source = pledges[fetch.source],
            pledges[fetch.node].map({ $0.position < fetch.position }) == true,
            ReplayForecast.rank(of: ReplayForecast.duration(of: source, report: c.fresh(fetch.source))) > 0
        else { return nil }
        return fetch
    }

    /// SE12: others see the fetching node advance beyond its last pledge, which is no sign that its data was reverted.
    func withoutFetchedPositions(_ pledge: Pledge) -> Pledge {
        guard let begun, pledge.node != begun.fetch.node else { return pledge }
        var result: Pledge = pledge
        result.knownPositions?.removeAll { $0.dataID == begun.dataID && $0.position <= begun.fetch.position }
        return result
    }
}
