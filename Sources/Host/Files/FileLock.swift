import CLinux
import Glibc

/// An flock(2), held until this object or its process ends.
package final class FileLock: Sendable {
    package let file: OpenFile

    /// Does not wait: nil with `EWOULDBLOCK` if another process has the lock.
    package init?(on file: OpenFile, isShared: Bool = false) {
        guard flock(file.descriptor, (isShared ? LOCK_SH : LOCK_EX) | LOCK_NB) == 0 else { return nil }
        self.file = file
    }

    /// Creates the file if it is missing.
    package convenience init?(path: String) {
        guard let file = OpenFile(path, flags: O_RDWR | O_CREAT | O_NOFOLLOW) else { return nil }
        self.init(on: file)
    }

    deinit { release() }

    /// Closing is not enough: a child process has a copy of the descriptor until it executes its program.
    package func release() { flock(file.descriptor, LOCK_UN) }
}
