import ClusterModel

/// Whether this node comes to follow, and what is in its way. A node whose server runs, or could run, and does not follow is
/// somebody's business: the agent acts, or the report says what a person must do.
struct FollowWatch: Sendable {
    /// From then on status, `doctor` and the alert name what is in the way.
    static let patience = Duration.seconds(60)
    /// A start in which nothing was read or replayed for so long waits for WAL that nobody brings.
    static let startPatience = Duration.seconds(30)
    /// A replica whose position has not changed for so long gets no WAL; whether it misses any, the primary's oldest WAL tells.
    static let positionPatience = Duration.seconds(20)
    /// A first segment from far away.
    static let archivePatience = Duration.seconds(60)
    /// A file system may need a moment after a crash.
    static let readings = 5
    /// Limit: copies that the agent makes of its own accord, within a day.
    static let copies = 3
    /// After clones were refused for so long, the old data are tried again: the reason may no longer hold.
    static let cloneRefusalTimeout: Duration = .seconds(300)

    /// Since when the node should follow and does not.
    private(set) var since: ClockStamp?
    /// What the agent tried last and could not do, until the node follows.
    private(set) var failure: String?
    /// Why nothing but a new copy helps; the next job is that copy.
    private(set) var copyReason: String? { didSet { refusedSince = nil } }
    private var refusedSince: ClockStamp?
    private var copiedAt: [ClockStamp] = []
    private var startup: (facts: StartupFacts, since: ClockStamp)?
    /// Starts that were ended because nothing went on in them, since a session was last accepted.
    private var endedStarts = 0
    private var startStreamingSince: ClockStamp?
    private var isEndingStart = false
    private var position: (lsn: LSN, since: ClockStamp)?
    private var streamingSince: ClockStamp?
    /// Since when WAL may come from the archive, because the primary has removed it.
    private(set) var archiveSince: ClockStamp?
    /// How often in a row the files of the stopped server could not be read.
    private var unreadable = 0

    mutating func observe(_ c: AgentContext) {
        // A receiver whose WAL is gone says `streaming` for a moment each time it tries.
        streamingSince = c.server?.receiver?.status == "streaming" || c.isReplayingArchive ? streamingSince ?? c.now : nil
        let streams = streamingSince.map { c.now.since($0) >= .seconds(1) } ?? false
        let isExpected = c.state.isStandby || c.state.primary.map { $0.phase == .serving && $0.node != c.me } ?? false
        since = isExpected && !streams ? since ?? c.now : nil
        if streams || !isExpected { failure = nil }
        if streams {
            copyReason = nil
            archiveSince = nil
        }
        // Data that awaited a clone was promoted instead.
        if c.server?.isInRecovery == false { copyReason = nil }
        if c.facts?.unfinishedJob == .clone { dataReplaced(now: c.now) }
        observeStart(c)
        let reached = c.server.map { max($0.receivedLSN ?? .zero, $0.replayedLSN ?? .zero) }
        guard let reached else { return position = nil }
        if position?.lsn != reached { position = (reached, c.now) }
    }

    private mutating func observeStart(_ c: AgentContext) {
        if c.server != nil { endedStarts = 0 }
        guard c.guardStatus?.postmasterPID != nil, let now = c.facts?.startup else {
            startup = nil
            startStreamingSince = nil
            isEndingStart = false
            return
        }
        // Here too a receiver whose WAL is gone streams for a moment at each try, and the server turns between reading and waiting.
        startStreamingSince = now.isStreaming ? startStreamingSince ?? c.now : nil
        let streams = startStreamingSince.map { c.now.since($0) >= .seconds(2) } ?? false
        let isSamePlace = startup.map { FollowWatch.place($0.facts) == FollowWatch.place(now) } ?? false
        if streams || now.isBusy || c.facts?.progress != nil || !isSamePlace { startup = (now, c.now) }
    }

    /// How far a start has come: the segment that it is at, and what it has read.
    private static func place(_ facts: StartupFacts) -> String {
        "\(facts.activity.split(separator: " ").last ?? "") \(facts.bytesRead)"
    }

    mutating func note(_ error: BastionError) {
        failure = error.message + (error.detail.map { ": \($0)" } ?? "") + (error.hint.map { "; hint: \($0)" } ?? "")
    }

    // MARK: A start without progress

    /// What the server waits for for so long; nil when its start goes on.
    func stuckStart(_ now: ClockStamp) -> String? {
        guard let startup, now.since(startup.since) >= FollowWatch.startPatience else { return nil }
        return startup.facts.activity
    }

    /// The first time a new start may help, with the settings and files of now; then only other data do.
    mutating func endStart(_ activity: String, _ now: ClockStamp) {
        guard !isEndingStart else { return }
        isEndingStart = true
        if endedStarts > 0, mayCopy(now) { copyReason = "its server waits for WAL that does not arrive: \(activity)" }
        endedStarts += 1
    }

    // MARK: WAL that is gone

    /// The end of a replica's data that has gained nothing for a while.
    func idlePosition(_ now: ClockStamp) -> LSN? {
        guard let position, now.since(position.since) >= FollowWatch.positionPatience else { return nil }
        return position.lsn
    }

    /// The archive gets its chance before a new copy: false when it brought nothing.
    mutating func asksArchive(_ now: ClockStamp) -> Bool {
        let since = archiveSince ?? now
        archiveSince = since
        return now.since(since) < FollowWatch.archivePatience
    }

    // MARK: Files that cannot be read

    /// Nobody knows where the data end, so they can neither follow nor be rewound.
    mutating func cannotRead(_ error: BastionError, _ now: ClockStamp) {
        unreadable += 1
        guard unreadable >= FollowWatch.readings, mayCopy(now) else { return }
        copyReason = error.message + (error.detail.map { ": \($0)" } ?? "")
    }

    mutating func hasRead() { unreadable = 0 }

    // MARK: Copies

    func mayCopy(_ now: ClockStamp) -> Bool {
        copiedAt.filter { now.since($0) < .seconds(86_400) }.count < FollowWatch.copies
    }

    mutating func needsCopy(_ reason: String) { copyReason = reason }

    mutating func copyFailed(now: ClockStamp) {
        let first: ClockStamp = refusedSince ?? now
        refusedSince = first
        if now.since(first) >= FollowWatch.cloneRefusalTimeout { copyReason = nil }
    }

    /// Also by a clone that was interrupted past its point of no return, which D48 repeats. A refused clone does not count against the limit.
    mutating func dataReplaced(now: ClockStamp) {
        guard copyReason != nil else { return }
        copyReason = nil
        unreadable = 0
        copiedAt = copiedAt.suffix(FollowWatch.copies) + [now]
    }
}

/// A copy reads the whole database from its source: one that fails again and again is tried less and less often.
struct CopyPause: Sendable {
    private static let longest: Int64 = 16_000
    private var source: PostgresEndpoint?
    private var failures = 0
    /// Whose copies failed since one succeeded.
    private(set) var failedSources: Set<NodeName> = []
    private var next: ClockStamp?

    mutating func failed(_ from: PostgresEndpoint, _ now: ClockStamp) {
        failures = from == source ? failures + 1 : 1
        failedSources.insert(from.node)
        source = from
        next = now.advanced(by: .milliseconds(min(CopyPause.longest, 250 << min(failures, 10))))
    }

    /// Another source is tried at once.
    func isOver(for other: PostgresEndpoint, _ now: ClockStamp) -> Bool {
        guard let next, other == source else { return true }
        return now.raw >= next.raw
    }
}

/// A backup that could not be restored is fetched anew, which may take hours and cost money: 10 s later, then after twice as long
/// each time, an hour at most.
struct RestorePause: Sendable {
    private var failures = 0

    mutating func pause(after job: JobProgress) -> Duration {
        job.kind == "restore" ? nextPause() : .milliseconds(500)
    }

    mutating func nextPause() -> Duration {
        failures += 1
        return .seconds(min(3600, 10 << min(failures - 1, 10)))
    }
}
