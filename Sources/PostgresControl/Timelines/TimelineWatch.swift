import ClusterModel
import Synchronization

/// Runs the rounds of `TimelineKeeper` off the health check's path, and adds their result to the facts.
final class TimelineWatch: Sendable {
    private struct State: Sendable {
        var isRunning: Bool = false
        var dueAt: ContinuousClock.Instant = .now
        /// The server's timeline and role in the last round.
        var checked: (timeline: TimelineID, isInRecovery: Bool)?
        var newest: TimelineID?
    }

    private let keeper: TimelineKeeper
    private let state: Mutex<State> = Mutex(State())

    init(keeper: TimelineKeeper) { self.keeper = keeper }

    func complete(facts: inout PostgresFacts) {
        let server = facts.server
        let (newest, begins) = state.withLock { state in
            guard let server else {
                state.checked = nil
                return (state.newest, false)
            }
            let isChanged = state.checked?.timeline != server.timeline || state.checked?.isInRecovery != server.isInRecovery
            guard !state.isRunning, isChanged || state.dueAt <= .now else { return (state.newest, false) }
            (state.isRunning, state.checked) = (true, (server.timeline, server.isInRecovery))
            return (state.newest, true)
        }
        facts.archivedTimeline = newest
        guard begins, let server else { return }
        Task {
            let round = await keeper.check(server: server)
            state.withLock { ($0.isRunning, $0.newest, $0.dueAt) = (false, round.newest, .now + round.delay) }
        }
    }
}
