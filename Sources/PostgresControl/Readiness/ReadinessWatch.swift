import ClusterModel
import Synchronization

/// Adds the latest readiness result to the facts without ever waiting for a check.
final class ReadinessWatch: Sendable {
    /// Limit: facts may be read many times a second.
    private static let interval: Duration = .milliseconds(900)

    private let inspector: ReadinessInspector
    private let check: BackgroundCheck = BackgroundCheck()
    private let result: Mutex<Readiness?> = Mutex(nil)

    init(inspector: ReadinessInspector) { self.inspector = inspector }

    func complete(facts: inout PostgresFacts) {
        let unlogged: [String]? = facts.readiness?.unloggedRelations
        facts.readiness = result.withLock { $0 } ?? facts.readiness
        facts.readiness?.unloggedRelations = unlogged
        let server: ServerFacts? = facts.server
        check.startIfDue(interval: ReadinessWatch.interval) { [self] in
            let next: Readiness = await inspector.inspect(server: server)
            result.withLock { $0 = next }
        }
    }
}
