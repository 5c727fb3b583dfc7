import ClusterModel
import Synchronization

/// AG28: adds the primary's unlogged relations that have data to its facts. The last result stands while the server does not answer.
/// Of a server that was shut down before this daemon saw it run, as after `pg_upgrade` by hand, it adds their files.
final class UnloggedWatch: Sendable {
    private struct State: Sendable {
        var relations: [String]?
        var isReading: Bool = false
        /// The server was a primary at the previous check too.
        var wasPrimary: Bool = false
    }

    /// Limit: the facts wait this long, so that a switchover learns of a table that was filled a moment ago.
    private static let timeout: Duration = .milliseconds(150)

    let reader: UnloggedReader
    private let state: Mutex<State> = Mutex(State())

    init(input: PostgresSettingsInput) { reader = UnloggedReader(input: input) }

    func complete(facts: inout PostgresFacts) async {
        if facts.server?.isInRecovery == true || facts.dataDirectory != .present {
            return state.withLock { ($0.relations, $0.wasPrimary) = (nil, false) }
        }
        let isFoundShutDown: Bool = facts.server == nil && facts.control?.state == .shutDown && !state.withLock { $0.wasPrimary }
        if facts.server != nil || isFoundShutDown, !state.withLock({ exchange(&$0.isReading, with: true) }) {
            let reading: Task<Void, Never> = Task {
                let relations: [String]? = await isFoundShutDown ? self.reader.filledFiles() : self.reader.filledRelations()
                self.state.withLock { ($0.relations, $0.isReading) = (relations, false) }
            }
            // The first facts of a primary end a promotion, which waits for nothing.
            if isFoundShutDown || state.withLock({ exchange(&$0.wasPrimary, with: true) }) {
                _ = await FirstResult.of(within: Self.timeout) { await reading.value }
            }
        }
        guard let relations = state.withLock({ $0.relations }) else { return }
        facts.readiness = Readiness()
        facts.readiness?.unloggedRelations = relations
    }
}
