/// PX14: lets the long transactions of one event loop end before the hold, so that they delay only each other.
///
/// It waits for the transactions that are open when it begins, as the hold would. Meanwhile the sessions that are likely to begin another
/// long one are paused.
struct TransactionWait {
    /// Limit: how long sessions stay paused beyond the timeout, if the hold does not begin.
    private static let grace: Duration = .seconds(1)
    /// Fewer sessions are no evidence that the server is slow for all.
    private static let sessionsOfSlowServer: Int = 4

    private let began: ContinuousClock.Instant
    private let timeout: Duration
    private let isActive: Bool

    init(histories: [TransactionHistory], timeout: Duration, at now: ContinuousClock.Instant) {
        (began, self.timeout) = (now, timeout)
        isActive = timeout > .zero && !Self.isEverythingSlow(histories, at: now)
    }

    /// Whether one that began now would spare other sessions a wait.
    static func isWorthwhile(histories: [TransactionHistory], timeout: Duration, at now: ContinuousClock.Instant) -> Bool {
        timeout > .zero && histories.contains { $0.counts(at: now).long > 0 } && !isEverythingSlow(histories, at: now)
    }

    /// The hold would then have long transactions of its own, and the paused sessions would wait twice.
    private static func isEverythingSlow(_ histories: [TransactionHistory], at now: ContinuousClock.Instant) -> Bool {
        let counts: [TransactionHistory.Counts] = histories.map { $0.counts(at: now) }
        return counts.count { $0.long > 0 } >= sessionsOfSlowServer && counts.reduce(0) { $0 + $1.long - $1.short } > 0
    }

    var pauseEnd: ContinuousClock.Instant { began + timeout + Self.grace }

    func awaits(_ history: TransactionHistory, at now: ContinuousClock.Instant) -> Bool {
        isActive && now < began + timeout && history.openSince.map { $0 <= began } == true
    }

    func pauses(_ history: TransactionHistory, at now: ContinuousClock.Instant) -> Bool {
        isActive && now < pauseEnd && history.openSince == nil && history.isOftenLong
    }

    /// Whether its open transaction has had the whole timeout, so that the hold need not wait for it.
    func isOverdue(_ history: TransactionHistory, at now: ContinuousClock.Instant) -> Bool {
        history.openSince.map { max($0, began) + timeout <= now } == true
    }
}

/// The transactions of one session since a switchover began. Those of a pipeline count as one, because no pause fits between them.
struct TransactionHistory {
    typealias Counts = (short: Int, long: Int)

    private static let longTime: Duration = .milliseconds(100)

    /// One that was open when the switchover began counts from then.
    private(set) var openSince: ContinuousClock.Instant?
    private var ended: Counts = (0, 0)

    var isEmpty: Bool { openSince == nil && ended == (0, 0) }

    /// At least every fourth was long. A busy session that has met one stall is not paused for that.
    var isOftenLong: Bool { ended.long > 0 && 3 * ended.long >= ended.short }

    mutating func note(isIdle: Bool, at now: ContinuousClock.Instant) {
        guard isIdle else { return openSince = openSince ?? now }
        guard let since = openSince.take() else { return }
        if since + Self.longTime <= now { ended.long += 1 } else { ended.short += 1 }
    }

    /// The open one counts as soon as it is long.
    func counts(at now: ContinuousClock.Instant) -> Counts {
        (ended.short, ended.long + (openSince.map { $0 + Self.longTime <= now } == true ? 1 : 0))
    }

    /// Whether a transaction from around `start` is open, and too young to tell whether it is long.
    func isUndecided(start: ContinuousClock.Instant, at now: ContinuousClock.Instant) -> Bool {
        openSince.map { $0 < start + Self.longTime && now < $0 + Self.longTime } == true
    }
}
