import ClusterModel
import FailoverCore

/// The agent's running PostgreSQL actions, and the rate limits on its evaluations and steps.
struct ActionTracker: Sendable {
    /// Limit: between evaluations that only a tick causes, and between two equal steps.
    private static let minimumInterval: Duration = .milliseconds(50)

    private var lastID: UInt64 = 0
    private var running: [UInt64: PostgresAction] = [:]
    private var evaluatedAt: ClockStamp?
    private var recentSteps: [(step: AgentStep, at: ClockStamp)] = []
    private var lastStopTimeline: TimelineID?

    var isIdle: Bool { running.isEmpty }

    /// - Returns: The ID under which the shell reports the outcome.
    mutating func start(_ action: PostgresAction) -> UInt64 {
        lastID += 1
        running[lastID] = action
        return lastID
    }

    mutating func finish(id: UInt64) -> PostgresAction? { running.removeValue(forKey: id) }

    mutating func admitEvaluation(isTick: Bool, now: ClockStamp) -> Bool {
        if isTick, let evaluatedAt, now.since(evaluatedAt) < Self.minimumInterval { return false }
        evaluatedAt = now
        return true
    }

    /// The guard answers every order with a report, and a report triggers the agent. Without a pause between equal steps they would loop.
    mutating func admit(_ step: AgentStep, now: ClockStamp) -> Bool {
        recentSteps.removeAll { now.since($0.at) >= Self.minimumInterval }
        guard !recentSteps.contains(where: { $0.step == step }) else { return false }
        recentSteps.append((step, now))
        return true
    }

    /// - Returns: Whether this is the first order for that timeline. The agent repeats it until the server has stopped.
    mutating func noteStop(forTimeline timeline: TimelineID) -> Bool {
        defer { lastStopTimeline = timeline }
        return lastStopTimeline != timeline
    }
}
