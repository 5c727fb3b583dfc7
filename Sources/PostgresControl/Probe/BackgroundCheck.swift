import Synchronization

/// Paces a check that is started from the health check, but must never delay it.
final class BackgroundCheck: Sendable {
    private struct State: Sendable {
        var startedAt: ContinuousClock.Instant?
        var isRunning: Bool = false
    }

    private let state: Mutex<State> = Mutex(State())

    /// Starts `work` unless the previous run is still going on, or began less than `interval` ago.
    func startIfDue(interval: Duration, work: @escaping @Sendable () async -> Void) {
        let isDue: Bool = state.withLock { state in
            guard !state.isRunning, state.startedAt.map({ ContinuousClock.now - $0 >= interval }) ?? true else { return false }
            state = State(startedAt: .now, isRunning: true)
            return true
        }
        guard isDue else { return }
        Task {
            await work()
            self.state.withLock { $0.isRunning = false }
        }
    }
}
