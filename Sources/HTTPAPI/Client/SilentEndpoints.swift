import Synchronization

/// The endpoints for which this process has waited in vain. A run sends many requests, and must not wait for a lost machine in each.
final class SilentEndpoints: Sendable {
    static let shared: SilentEndpoints = SilentEndpoints()
    /// A refused connection costs nothing, so that endpoint keeps its place.
    private static let threshold: Duration = .seconds(1)

    private let known: Mutex<Set<Endpoint>> = Mutex([])

    /// In the given order, except that the silent ones come last.
    func ordered(_ endpoints: [Endpoint]) -> [Endpoint] {
        let silent = known.withLock { $0 }
        return endpoints.filter { !silent.contains($0) } + endpoints.filter { silent.contains($0) }
    }

    func recordAnswer(from endpoint: Endpoint) { known.withLock { _ = $0.remove(endpoint) } }

    func recordFailure(toReach endpoint: Endpoint, after waited: Duration) {
        if waited >= Self.threshold { known.withLock { _ = $0.insert(endpoint) } }
    }
}
