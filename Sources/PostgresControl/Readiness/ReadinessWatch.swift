import ClusterModel
import Synchronization

/// Adds the latest readiness result to the facts without ever waiting for a check.
final class ReadinessWatch: Sendable {
    /// Limit: facts may be read many times a second.
    private static let interval: Duration = .milliseconds(900)

    private struct State: Sendable {
        var result: Readiness?
        var startedAt: ContinuousClock.Instant?
        var isRunning: Bool = false
    }

    private let inspector: ReadinessInspector
    private let state: Mutex<State> = Mutex(State())

    init(inspector: ReadinessInspector) { self.inspector = inspector }

    func complete(facts: inout PostgresFacts) {
        let (result, isDue): (Readiness?, Bool) = state.withLock { state in
            let isDue: Bool = !state.isRunning && state.startedAt.map { ContinuousClock.now - $0 >= ReadinessWatch.interval } ?? true
            if isDue { (state.isRunning, state.startedAt) = (true, .now) }
            return (state.result, isDue)
        }
        facts.readiness = result
        guard isDue else { return }
        let server: ServerFacts? = facts.server
        Task {
            let next: Readiness = await inspector.inspect(server: server)
            state.withLock { ($0.result, $0.isRunning) = (next, false) }
        }
    }
}
