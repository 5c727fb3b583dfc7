import ClusterModel

/// What the appointed node has done under its fencing token. Each `take` is true when the step is due, and counts it as begun.
struct PromotionTracker: Sendable {
    private(set) var report: PromotionReport?
    private var reservedFor: FencingToken?
    private var replayFreedFor: FencingToken?
    private var checkpointedFor: FencingToken?
    private var rolesFor: FencingToken?
    private var rolesEnsuredAt: ClockStamp?

    mutating func observe(currentToken: FencingToken?) { if report?.token != currentToken { report = nil } }
    mutating func record(report: PromotionReport) { self.report = report }

    func hasReservedTimeline(token: FencingToken) -> Bool { reservedFor == token }
    mutating func noteTimelineReserved(token: FencingToken) { reservedFor = token }

    /// The next start as a standby drops the numbers that were reserved.
    mutating func serverStopped() { reservedFor = nil }

    /// The first look for sessions that hold up replay.
    mutating func takeFreeReplay(token: FencingToken) -> Bool { exchange(&replayFreedFor, with: token) != token }
    mutating func takeCheckpoint(token: FencingToken) -> Bool { exchange(&checkpointedFor, with: token) != token }

    /// AG23: changed roles are repaired, but at intervals, in case something keeps changing them.
    func needsRoles(token: FencingToken, hasProblems: Bool, now: ClockStamp) -> Bool {
        rolesFor != token || hasProblems && rolesEnsuredAt.map { now.since($0) >= .seconds(2) } ?? true
    }

    mutating func noteRolesEnsured(token: FencingToken, now: ClockStamp) { (rolesFor, rolesEnsuredAt) = (token, now) }

    /// What did not succeed is to be done again.
    mutating func forget(failed action: PostgresAction) {
        switch action {
        case .reserveTimeline: reservedFor = nil
        case .ensureRoles: rolesFor = nil
        case .checkpoint: checkpointedFor = nil
        default: break
        }
    }
}
