import ClusterModel

/// GU1, AS2: the daemon's watch over a guard that is fencing a writable server, or has not confirmed its suspension yet.
///
/// A fencing guard reports no deadline. If it freezes between SIGQUIT and SIGKILL, a server that does not act on SIGQUIT outlives the
/// lease. So a guard whose postmaster is still there after SIGKILL was due is pinged, and replaced unless it answers.
package struct FenceWatch: Sendable {
    package enum Step: Sendable, Hashable {
        case ping(checkAfter: Duration)
        /// Kill the guard and its server with SIGKILL.
        case takeOver
        case done
    }

    /// LE4: of the last lease that the guard reported; until then, of the default lease.
    private var stopBudget: Duration = .milliseconds(500)
    private var fenceAt: ClockStamp?
    private var isCheckScheduled: Bool = false
    private var isPingUnanswered: Bool = false

    package init() {}

    /// The guard sends SIGKILL after 3/10 of the stop budget. The ping follows after 4/10, and the takeover after 6/10.
    private var interval: Duration { stopBudget / 5 }

    /// Takes each report of the guard.
    ///
    /// - Returns: The delay after which the caller must call `check`; nil: no new check is needed.
    package mutating func record(status: GuardStatus, now: ClockStamp) -> Duration? {
        isPingUnanswered = false
        if let deadline: ClockStamp = status.deadline, let start: ClockStamp = status.fenceAt { stopBudget = deadline.since(start) }
        if status.state != .fencing { fenceAt = status.fenceAt }
        guard FenceWatch.awaitsKill(status), !isCheckScheduled else { return nil }
        isCheckScheduled = true
        // A fence that began late has less time left.
        let isLate: Bool = fenceAt.map { now.since($0) >= interval } ?? false
        return isLate ? interval : interval * 2
    }

    /// - Parameter status: The guard's latest report; nil: the guard is gone.
    package mutating func check(status: GuardStatus?) -> Step {
        isCheckScheduled = false
        guard let status, FenceWatch.awaitsKill(status) else { return .done }
        guard !isPingUnanswered else { return .takeOver }
        isCheckScheduled = true
        isPingUnanswered = true
        return .ping(checkAfter: interval)
    }

    /// A guard kills the remaining processes before it reports the end of the postmaster.
    private static func awaitsKill(_ status: GuardStatus) -> Bool {
        (status.state == .fencing && status.mayBeWritable && status.postmasterPID != nil) || awaitsTimelySuspension(status)
    }

    /// A guard that was paused beyond its deadline has none to meet, and competes with everything else that has just woken up. It has
    /// signalled its server already, and is replaced like any other that leaves several pings unanswered.
    private static func awaitsTimelySuspension(_ status: GuardStatus) -> Bool {
        guard let suspension = status.suspension, !suspension.isConfirmed else { return false }
        return status.deadline.map { suspension.since.raw < $0.raw } ?? true
    }
}
