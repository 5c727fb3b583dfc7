import ClusterModel
import Glibc
import Host

/// Keeps a Raft directory from being used by anybody else while it is replaced.
package final class DirectoryHold {
    private let running: DirectoryLock?
    private let lock: FileLock
    private let path: String

    /// - Throws: `.nodeRunning` while a daemon uses the directory, `.locked` while another command replaces it.
    package init(_ directory: String) throws(BastionError) {
        // Made by a daemon only: an empty directory stays empty.
        running = Files.isReachable("\(directory)/LOCK") ? try DirectoryLock(directory: directory) : nil
        path = DirectoryHold.lockPath(directory)
        while true {
            guard let lock = FileLock(path: path) else {
                throw errno == EWOULDBLOCK ? DirectoryHold.inProgress(directory) : StoreFiles.failure("could not open", path)
            }
            // The holder before removes the file: a lock on a removed file locks nothing.
            if lock.file.status?.isSameFile(as: FileStatus(of: path)) == true {
                self.lock = lock
                return
            }
        }
    }

    deinit {
        FileEntry(path).delete()
        lock.release()
    }

    /// The same refusals; makes nothing.
    package static func requireFree(_ directory: String) throws(BastionError) {
        try RaftLogStore.requireUnused(directory: directory)
        guard let file = OpenFile(lockPath(directory), flags: O_RDWR | O_NOFOLLOW) else { return }
        guard FileLock(on: file) != nil else { throw inProgress(directory) }
    }

    private static func lockPath(_ directory: String) -> String { DirectorySwap(directory).path + ".restore.lock" }

    private static func inProgress(_ directory: String) -> BastionError {
        BastionError(
            .locked, "another command is replacing \"\(directory)\"", checks: [FailedCheck(id: "restore_in_progress")])
    }
}
