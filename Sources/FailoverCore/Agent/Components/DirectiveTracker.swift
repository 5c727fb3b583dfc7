import ClusterModel

/// The directive that this node is carrying out, and the results that the leader has not recorded yet.
struct DirectiveTracker: Sendable {
    /// By ID: the error, or nil for success.
    private(set) var results: [String: String?] = [:]
    /// RESTART: for how many seconds the server did not answer.
    private(set) var outages: [String: Double] = [:]
    private(set) var running: String?
    /// Of the main lane, since `running` began.
    private(set) var failures: FailureStreak = FailureStreak()
    /// The clone or rewind of `running` has begun.
    private(set) var hasReinitialized: Bool = false
    private var reinitialization: String?
    /// Starts that PostgreSQL had refused before that.
    private(set) var earlierRefusals: Int = 0
    /// `running` is the CHECKPOINT of a switchover. Other directives are not completed by a checkpoint.
    private var isCheckpoint: Bool = false
    private var checkpoints: CheckpointRounds = CheckpointRounds()
    private var checkpointedRestart: String?
    private var stoppedRestart: (id: String, at: ClockStamp)?
    private var forcedRestart: String?

    func hasResult(id: String) -> Bool { results[id] != nil }

    mutating func keep(open: Set<String>) {
        results = results.filter { open.contains($0.key) }
        outages = outages.filter { open.contains($0.key) }
        if let id = running, !open.contains(id) { running = nil }
    }

    mutating func begin(id: String) { (running, isCheckpoint, failures) = (id, false, FailureStreak()) }

    /// It stays the running directive until the leader has closed it.
    mutating func report(id: String, error: String?) { results[id] = .some(error) }

    mutating func finish(id: String, error: String?) {
        report(id: id, error: error)
        running = nil
    }

    mutating func record(action: PostgresAction, outcome: PostgresOutcome, now: ClockStamp) {
        failures.record(action: action, outcome: outcome, now: now)
    }

    // MARK: CHECKPOINT

    func needsCheckpoint(id: String, _ c: AgentContext) -> Bool {
        !hasResult(id: id) || checkpoints.isOutdated(target: c.state.operation?.to.flatMap(c.report), now: c.now)
    }

    mutating func beginCheckpoint(id: String, now: ClockStamp) {
        (running, isCheckpoint) = (id, true)
        checkpoints.begin(id: id, now: now)
    }

    mutating func checkpointEnded(error: String?, now: ClockStamp) {
        guard isCheckpoint, let id = running else { return }
        let isEnough: Bool = checkpoints.end(now: now)
        if let error { report(id: id, error: error) } else if isEnough { finish(id: id, error: nil) }
    }

    // MARK: REWIND and BASEBACKUP

    mutating func beginReinitialization(id: String) {
        begin(id: id)
        (reinitialization, hasReinitialized) = (id, false)
    }

    mutating func noteCopyStarted(refusals: Int) { (hasReinitialized, earlierRefusals) = (true, refusals) }

    // MARK: RESTART

    /// It waits for a running reinitialization, which would begin again each time that the two took turns.
    func mayRestart(id: String) -> Bool {
        !hasResult(id: id) && (running.map { $0 != reinitialization || hasResult(id: $0) } ?? true)
    }

    /// True once for each directive: a checkpoint makes the stop short.
    mutating func takeCheckpointBeforeRestart(id: String) -> Bool { exchange(&checkpointedRestart, with: id) != id }

    mutating func beginStop(id: String, now: ClockStamp) {
        begin(id: id)
        if stoppedRestart?.id != id { stoppedRestart = (id, now) }
    }

    mutating func noteStop(id: String, wasForced: Bool) { forcedRestart = wasForced ? id : nil }

    /// - Parameter forcedStopError: The result if the guard had to force the stop.
    mutating func finishRestart(id: String, now: ClockStamp, forcedStopError: String) {
        outages[id] = stoppedRestart.flatMap { $0.id == id ? Double(now.since($0.at).inMilliseconds) / 1000 : nil }
        finish(id: id, error: forcedRestart == id ? forcedStopError : nil)
    }
}
