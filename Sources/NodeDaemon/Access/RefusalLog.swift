import AccessRules
import ClusterModel
import LocalNode
import NodeCore
import Synchronization

/// Counts the clients that this node's proxy has refused. Anybody who reaches the proxy can add to it, so it is bounded.
final class RefusalLog: Sendable {
    private struct Entry: Sendable {
        var count: Int = 0
        /// Milliseconds since 1970.
        var lastAt: Int64 = 0
        var sequence: UInt64 = 0
    }

    private struct State: Sendable {
        var entries: [AccessRefusal: Entry] = [:]
        var sequence: UInt64 = 0
        var loggedAt: ContinuousClock.Instant?
        var unlogged: Int = 0
    }

    /// Limit: different clients. The least recent one makes room.
    static let maximumEntries: Int = 512
    private static let logInterval: Duration = .seconds(10)

    private let log: @Sendable (NodeEvent) -> Void
    private let state: Mutex<State> = Mutex(State())

    package init(log: @escaping @Sendable (NodeEvent) -> Void) { self.log = log }

    /// The most recent first.
    var counts: [RefusalCount] {
        state.withLock { $0.entries }.sorted { $0.value.sequence > $1.value.sequence }.map { refusal, entry in
            RefusalCount(
                address: refusal.address, user: refusal.user, database: refusal.database, reason: refusal.reason,
                isEnforced: refusal.isEnforced, count: entry.count, lastAt: WallTime.text(milliseconds: entry.lastAt))
        }
    }

    func note(_ given: AccessRefusal, count: Int) {
        func cut(_ text: String, to bytes: Int) -> String { String(decoding: text.utf8.prefix(bytes), as: UTF8.self) }
        let refusal: AccessRefusal = AccessRefusal(
            address: cut(given.address, to: 64), user: cut(given.user, to: 63), database: cut(given.database, to: 63), server: given.server,
            reason: cut(given.reason, to: 320))
        let toLog: Int? = state.withLock { state in
            if state.entries[refusal] == nil, state.entries.count >= RefusalLog.maximumEntries,
                let oldest = state.entries.min(by: { $0.value.sequence < $1.value.sequence })
            {
                state.entries[oldest.key] = nil
            }
            state.sequence += 1
            let total: Int = (state.entries[refusal]?.count ?? 0) &+ count
            state.entries[refusal] = Entry(count: total, lastAt: wallClockMilliseconds(), sequence: state.sequence)
            state.unlogged &+= count
            guard state.loggedAt.map({ ContinuousClock.now - $0 >= RefusalLog.logInterval }) ?? true else { return nil }
            state.loggedAt = .now
            return exchange(&state.unlogged, with: 0)
        }
        guard let toLog else { return }
        log(
            NodeEvent(
                .warning, "proxy.access_refused", "the proxy refused a client",
                ["reason": refusal.reason, "server": refusal.server.rawValue, "since_last_line": "\(toLog)"]))
    }
}
