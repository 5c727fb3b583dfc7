import ClusterModel
import Dispatch
import Glibc
import Host
import Synchronization

/// Writes and flushes a small file every 500 ms on a thread of its own, while the server runs (DE4-DE6).
final class StorageProbe: Sendable {
    private static let interval: useconds_t = 500_000

    private struct State: Sendable {
        var isEnabled = false
        /// Counts the threads: one that was followed by another ends.
        var life = 0
        var beganAt: Int64?
        var hasHeadroom = false
        var lastResult = StorageHealth.healthy
    }
    private let state = Mutex(State())
    private let path: String
    /// Given up once when the disk is full, so that PostgreSQL can go on until somebody comes (DE5).
    private let headroom: String
    static let headroomBytes: UInt64 = 16_777_216

    init(walDirectory: String) {
        path = walDirectory + "/pgbastion.probe"
        headroom = walDirectory + "/pgbastion.headroom"
    }

    /// Never blocks, also when the disk does.
    var health: StorageHealth {
        state.withLock { state in
            guard state.isEnabled else { return .healthy }
            if let beganAt = state.beganAt,
                Deadline.now() - beganAt > StorageHealth.stallThreshold.inMilliseconds * 1_000_000
            {
                return .stalled
            }
            return state.lastResult
        }
    }

    func enable() {
        let life: Int? = state.withLock { state in
            guard !state.isEnabled else { return nil }
            (state.isEnabled, state.beganAt) = (true, nil)
            state.life += 1
            return state.life
        }
        guard let life else { return }
        // A timer would wake two more threads each time.
        DispatchQueue(label: "pgbastion.probe").async { [weak self] in
            while self?.probe(in: life) == true { usleep(StorageProbe.interval) }
        }
    }

    func disable() {
        state.withLock { state in
            state.isEnabled = false
            state.lastResult = .healthy
        }
    }

    /// - Returns: false: it is not wanted any more.
    private func probe(in life: Int) -> Bool {
        let isFirst: Bool? = state.withLock { state in
            guard state.isEnabled, state.life == life else { return nil }
            state.beganAt = Deadline.now()
            defer { state.hasHeadroom = true }
            return !state.hasHeadroom
        }
        guard let isFirst else { return false }
        let result = StorageProbe.write(path)
        if result == .full { FileEntry(headroom).delete() }
        if isFirst && result == .healthy { reserveHeadroom() }
        state.withLock { state in
            guard state.life == life else { return }
            state.beganAt = nil
            if state.isEnabled { state.lastResult = result }
        }
        return true
    }

    /// Only on a disk with plenty of space.
    private func reserveHeadroom() {
        guard !Files.isReachable(headroom),
            DiskSpace.freeBytes(at: Paths.parent(of: path)) ?? 0 > 64 * StorageProbe.headroomBytes
        else { return }
        guard let file = OpenFile(headroom, flags: O_WRONLY | O_CREAT | O_EXCL) else { return }
        if !file.allocate(bytes: Int(StorageProbe.headroomBytes)) { FileEntry(headroom).delete() }
    }

    private static func write(_ path: String) -> StorageHealth {
        // The directory is being moved or does not exist yet: no statement about the disk.
        guard let file = OpenFile(path, flags: O_WRONLY | O_CREAT) else { return errno == ENOENT ? .healthy : health(of: errno) }
        return file.write(withUnsafeBytes(of: Deadline.now()) { Array($0) }, at: 0) && file.flush() ? .healthy : health(of: errno)
    }

    private static func health(of code: Int32) -> StorageHealth {
        code == ENOSPC || code == EDQUOT ? .full : .broken
    }
}
