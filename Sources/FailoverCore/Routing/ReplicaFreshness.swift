import ClusterModel

/// PX4: how old each replica's data are, on this node's monotonic clock alone.
///
/// It remembers when the WAL ended where. A replica that has replayed such a position has every commit from before that moment. Without
/// news of the end of the WAL, as on a node that is cut off, every replica ages.
package struct ReplicaFreshness: Sendable {
    private struct Sample: Sendable {
        var at: ClockStamp
        var end: WALPosition
        var transactions: UInt64?
    }

    /// Limit: at most twice as many samples are kept.
    private static let steps: Int = 40
    private static let reportMaxAge: Duration = .seconds(2)
    private static let pageBytes: UInt64 = 8_192
    /// Limit: of a record that the primary has flushed only in part.
    private static let partialRecordBytes: UInt64 = 1 << 20

    /// Oldest first.
    private var samples: [Sample] = []
    /// The latest moment of which a node is known to have every commit.
    private var currentAt: [NodeName: ClockStamp] = [:]
    private var watchedSince: [NodeName: ClockStamp] = [:]

    package init() {}

    /// Whether the replica may get new sessions.
    func isCurrent(_ node: NodeName, settings: PolicySettings, now: ClockStamp) -> Bool {
        guard let limit = settings.replicaMaxAge else { return true }
        return currentAt[node].map { now.since($0) <= limit } ?? false
    }

    /// Sessions outlive a restart of the daemon, which needs a moment to learn that their replica is current.
    func endsSessions(on node: NodeName, settings: PolicySettings, now: ClockStamp) -> Bool {
        guard let limit = settings.replicaMaxAge, let since = currentAt[node] ?? watchedSince[node] else { return false }
        return now.since(since) > limit
    }

    package mutating func observe(_ view: RoutingView) {
        guard let limit = view.settings.replicaMaxAge else {
            self = ReplicaFreshness()
            return
        }
        if let sample = Self.endOfWAL(view) { add(sample, spacing: limit / Self.steps) }
        samples.removeAll { view.now.since($0.at) > limit }
        for name in watchedSince.keys where view.state.nodes[name] == nil { (watchedSince[name], currentAt[name]) = (nil, nil) }
        for node in view.state.dataNodes.map(\.name) {
            watchedSince[node] = watchedSince[node] ?? view.now
            let moment: ClockStamp? = node == view.state.primary?.node ? view.now : latestMoment(of: node, view)
            if let moment, moment.raw > currentAt[node]?.raw ?? .min { currentAt[node] = moment }
        }
    }

    private mutating func add(_ sample: Sample, spacing: Duration) {
        if let last = samples.last {
            guard sample.at.raw > last.at.raw else { return }
            let isDense: Bool = samples.dropLast().last.map { last.at.since($0.at) < spacing } ?? false
            if isDense || last.end == sample.end { samples.removeLast() }
        }
        samples.append(sample)
    }

    /// A replica that differs (SE13) ages too, so a difference that passes within the limit ends no session.
    private func latestMoment(of node: NodeName, _ view: RoutingView) -> ClockStamp? {
        let facts: PostgresFacts? = view.reports[node]?.report.facts
        guard facts?.readiness?.difference == nil, !view.state.hasDiverged(data: view.state.nodes[node]?.dataID) else { return nil }
        let seen: WALPosition? = Self.positionSeenByPrimary(of: node, view)
        return samples.last { sample in
            if let seen, Self.reaches(seen, sample.end) { return true }
            return facts?.server.map { Self.hasReplayed($0, sample) } ?? false
        }?.at
    }

    private static func hasReplayed(_ server: ServerFacts, _ sample: Sample) -> Bool {
        guard server.isInRecovery, let replayed = server.replayedLSN else { return false }
        if reaches(WALPosition(timeline: server.timeline, lsn: replayed), sample.end) { return true }
        // The WAL writer flushes whole pages, so the WAL of an open transaction can end inside a record until the next one is flushed.
        return sample.end.lsn.rawValue % pageBytes == 0 && reaches(server.end, sample.end)
            && sample.end.lsn - replayed <= partialRecordBytes && (sample.transactions ?? server.transactions) == server.transactions
    }

    private static func reaches(_ position: WALPosition, _ end: WALPosition) -> Bool {
        position.timeline >= end.timeline && position.lsn >= end.lsn
    }

    /// It vouches for a replica whose daemon is away.
    private static func positionSeenByPrimary(of node: NodeName, _ view: RoutingView) -> WALPosition? {
        guard let cluster = view.state.cluster, let primary = view.state.primary,
            let server = view.reports[primary.node]?.report.facts?.server
        else { return nil }
        let name: String = applicationName(cluster: cluster.id, node: node)
        return server.replicas.first { $0.applicationName == name }?.replayLSN.map { WALPosition(timeline: server.timeline, lsn: $0) }
    }

    private static func endOfWAL(_ view: RoutingView) -> Sample? {
        let state: ClusterState = view.state
        func fresh(_ node: NodeName?) -> TimedReport? {
            guard let timed = node.flatMap({ view.reports[$0] }), view.now.since(timed.at) <= reportMaxAge else { return nil }
            return timed.report.isCheckOverdue == true ? nil : timed
        }
        guard !state.isStandby else { return fresh(state.standby?.source).flatMap(endOfUpstream) }
        let primary: TimedReport? = fresh(state.primary?.node)
        if state.primary?.phase != .serving || primary?.report.hasStoppedUnderLease == true {
            // Nobody commits, unless there is a new primary of which this node has not heard.
            let end: WALPosition? = view.reports.values.compactMap { $0.report.facts?.server?.end }.max()
            return view.isCutOff ? nil : end.map { Sample(at: view.now, end: $0) }
        }
        if let primary, let server = primary.report.facts?.server, !server.isInRecovery {
            return Sample(at: primary.at, end: server.end, transactions: server.transactions)
        }
        // The primary goes on while its daemon restarts.
        return state.dataNodes.compactMap { fresh($0.name) }.filter { state.sender(to: $0.report.facts?.server) == state.primary?.node }
            .compactMap(endOfUpstream).max { $0.end < $1.end }
    }

    private static func endOfUpstream(_ timed: TimedReport) -> Sample? {
        guard timed.report.isStreaming, let server = timed.report.facts?.server else { return nil }
        let end: LSN = max(server.receiver?.upstreamEnd ?? .zero, server.end.lsn)
        return Sample(at: timed.at, end: WALPosition(timeline: server.timeline, lsn: end))
    }
}
