import ClusterModel

/// LE13 to LE15: the timing of one suspension. Every pass sends SIGSTOP to the server processes that can still run, and counts them.
struct SuspensionPlan: Sendable, Hashable {
    /// Limit: so many passes must find a running process before the server is given up. One pass stops the processes, and the next may
    /// find a child that was being forked. Whoever paused the guard with its server may also continue them one by one, and so repeat that.
    private static let minimumFailedPasses: Int = 6
    /// A fork that was under way may still complete during this time, so passes follow closely.
    private static let settlingTime: Duration = .seconds(1)
    /// AS4: bounds how long a process runs after somebody else has sent it SIGCONT.
    private static let recheckInterval: Duration = .milliseconds(250)

    let since: ClockStamp
    let killAt: ClockStamp
    /// nil while a pass is under way.
    private(set) var nextPassAt: ClockStamp?
    private let confirmationTimeout: Duration
    /// An attempt begins with the suspension, and again when a process is found running after the confirmation.
    private var attemptBeganAt: ClockStamp
    private var attemptPasses: Int = 0
    private var failedPasses: Int = 0
    private var emptyPasses: Int = 0

    /// The caller makes the first pass at once.
    init(now: ClockStamp, timeout: Duration, confirmationTimeout: Duration) {
        since = now
        killAt = now.advanced(by: timeout)
        attemptBeganAt = now
        self.confirmationTimeout = confirmationTimeout
    }

    var isConfirmed: Bool { emptyPasses >= GuardCore.emptyPassesNeeded }

    var wakeAt: ClockStamp { nextPassAt.flatMap { $0.raw < killAt.raw ? $0 : nil } ?? killAt }

    /// - Returns: Whether the caller must make a pass now.
    mutating func beginPassIfDue(now: ClockStamp) -> Bool {
        guard let nextPassAt, nextPassAt.raw <= now.raw else { return false }
        self.nextPassAt = nil
        return true
    }

    /// Only a pass can show that the suspension has failed: a guard that was itself paused has no such evidence.
    ///
    /// - Returns: false if processes keep running, so that the server must be killed.
    mutating func recordPass(running: Int, now: ClockStamp) -> Bool {
        if running > 0, isConfirmed { (attemptBeganAt, attemptPasses, failedPasses) = (now, 0, 0) }
        attemptPasses += 1
        if running > 0 { failedPasses += 1 }
        emptyPasses = running > 0 ? 0 : emptyPasses + 1
        nextPassAt = now.advanced(by: interval(now: now))
        return running == 0 || failedPasses < Self.minimumFailedPasses || now.since(attemptBeganAt) < confirmationTimeout
    }

    private func interval(now: ClockStamp) -> Duration {
        guard isConfirmed else { return GuardCore.sweepInterval(after: attemptPasses) }
        return now.since(attemptBeganAt) < Self.settlingTime ? GuardCore.readingInterval : Self.recheckInterval
    }
}
