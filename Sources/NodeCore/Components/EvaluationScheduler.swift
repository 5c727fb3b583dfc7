import ClusterModel
import FailoverCore

/// Decides in which steps agent, policy and routing run: at once after a change, and otherwise at an interval.
struct EvaluationScheduler: Sendable {
    /// Limit: between two evaluations of a busy node, and of a calm one.
    static let busyInterval: Duration = .milliseconds(50)
    static let calmInterval: Duration = .milliseconds(500)

    /// Something changed that agent, policy or routing have not seen yet.
    private(set) var hasPendingChange: Bool = true
    /// The last evaluation found no pending work.
    private(set) var isCalm: Bool = false
    /// When to evaluate even if nothing changes.
    private(set) var dueAt: ClockStamp
    private var isOnlyConsensus: Bool = false
    private var isOnlyTick: Bool = false

    init(now: ClockStamp) { dueAt = now }

    mutating func classify(_ inputs: [NodeInput]) {
        isOnlyConsensus = inputs.allSatisfy(\.isOnlyConsensus)
        isOnlyTick = inputs.allSatisfy(\.isTick)
    }

    mutating func recordChange() { hasPendingChange = true }

    func isDue(at now: ClockStamp) -> Bool { hasPendingChange || (!isCalm && !isOnlyConsensus) || now.raw >= dueAt.raw }

    /// Changes recorded from here on are evaluated in the next step.
    ///
    /// - Returns: Whether only a tick caused this evaluation.
    mutating func begin() -> Bool {
        let isTick: Bool = isOnlyTick && !hasPendingChange
        hasPendingChange = false
        return isTick
    }

    /// - Parameter reportTimes: When the periodic reports were last sent; a calm node evaluates in time for the next.
    mutating func finish(isCalm: Bool, reportTimes: [ClockStamp?], now: ClockStamp) {
        self.isCalm = isCalm
        guard isCalm else {
            dueAt = now.advanced(by: Self.busyInterval)
            return
        }
        dueAt = ([now] + reportTimes.compactMap { $0 }).map { $0.advanced(by: Self.calmInterval) }.min { $0.raw < $1.raw } ?? now
    }
}
