import ClusterModel
import Glibc
import Host

/// The file `LOCK` of a Raft directory, held by `flock` for as long as this value lives: at most one process uses the
/// directory.
final class DirectoryLock {
    private let lock: FileLock

    /// - Throws: `.nodeRunning` when another process holds the lock.
    init(directory: String) throws(BastionError) {
        let path = "\(directory)/LOCK"
        guard let lock = FileLock(path: path) else {
            guard errno == EWOULDBLOCK else { throw StoreFiles.failure("could not lock", path) }
            throw BastionError(
                .nodeRunning, "Raft directory \"\(directory)\" is in use by a running daemon",
                hint: "stop it first: `systemctl stop pgbastion`")
        }
        self.lock = lock
    }
}
