import ClusterModel
import LocalNode
import Synchronization

/// Runs one piece of work whenever it is asked to, one run at a time, and again after a failure.
final class Reconciler: Sendable {
    private static let retryInterval: Duration = .seconds(2)

    private let idleInterval: Duration
    private let wakeup: Wakeup = Wakeup()
    private let task: Mutex<Task<Void, Never>?> = Mutex(nil)
    private let failure: Mutex<BastionError?> = Mutex(nil)

    /// - Parameter idleInterval: After this long, the work runs although nobody asked.
    package init(idleInterval: Duration) { self.idleInterval = idleInterval }

    /// - Parameter onFailure: Called once for each different error.
    func start(work: @escaping @Sendable () async throws(BastionError) -> Void, onFailure: @escaping @Sendable (BastionError) -> Void) {
        let running: Task<Void, Never> = Task {
            while !Task.isCancelled {
                let last: BastionError? = failure.withLock { $0 }
                var latest: BastionError?
                do throws(BastionError) { try await work() } catch { latest = error }
                failure.withLock { $0 = latest }
                if let latest, latest != last { onFailure(latest) }
                await wakeup.wait(atMost: latest == nil ? idleInterval : Reconciler.retryInterval)
            }
        }
        task.withLock { $0 = running }
    }

    func stop() {
        task.withLock { $0 }?.cancel()
        wakeup.raise()
    }

    func request() { wakeup.raise() }

    /// For a command that waits for this node.
    ///
    /// - Throws: The work's latest error, or else `timeout`, if `isDone` does not hold within 10 s.
    func wait(for what: String, until isDone: () -> Bool) async throws(BastionError) {
        let deadline: ContinuousClock.Instant = .now + .seconds(10)
        while !isDone() {
            guard ContinuousClock.now < deadline else { throw failure.withLock { $0 } ?? BastionError(.timeout, "\(what) took over 10 s") }
            do { try await Task.sleep(for: .milliseconds(20)) } catch { throw BastionError(.unavailable, "the daemon is stopping") }
        }
    }
}
