import Synchronization

/// The latest cancel requests of all event loops, so that a session can tell whether one was meant for its statement (PX18).
final class CancelLog: Sendable {
    private static let keyLimit: Int = 1_024

    private let total: Atomic<Int> = Atomic(0)
    private let keys: Mutex<[[UInt8]]> = Mutex([])

    /// Read for every request, so without the lock.
    var count: Int { total.load(ordering: .acquiring) }

    func note(key: [UInt8]) {
        keys.withLock { keys in
            if keys.count == Self.keyLimit { keys.removeFirst() }
            keys.append(key)
            total.add(1, ordering: .releasing)
        }
    }

    /// Also true if some of the requests since then are forgotten.
    func mayContain(key: [UInt8], since earlier: Int) -> Bool {
        guard count != earlier else { return false }
        return keys.withLock { count - earlier > $0.count || $0.suffix(count - earlier).contains(key) }
    }
}
