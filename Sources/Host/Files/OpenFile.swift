import CLinux
import Glibc
import Synchronization

/// A file descriptor that is closed with this object, and that no child process inherits.
/// After false or nil, `SystemError.last` has the cause.
package final class OpenFile: Sendable {
    package let descriptor: Int32
    private let isClosed: Atomic<Bool> = Atomic(false)

    private init(owning descriptor: Int32) { self.descriptor = descriptor }

    /// - Parameter flags: As for open(2).
    package convenience init?(_ path: String, flags: Int32 = O_RDONLY, mode: mode_t = 0o600) {
        let descriptor = open(path, flags | O_CLOEXEC, mode)
        guard descriptor >= 0 else { return nil }
        self.init(owning: descriptor)
    }

    /// - Parameter name: An entry of `directory`. A symbolic link is refused.
    package convenience init?(_ name: String, in directory: OpenFile, flags: Int32) {
        let descriptor = openat(directory.descriptor, name, flags | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { return nil }
        self.init(owning: descriptor)
    }

    /// A new file of mode 0600, never through a link. If root creates it, it belongs to the owner of its directory.
    package convenience init?(creating path: String) {
        let descriptor = pgb_create_file(path, 0o600)
        guard descriptor >= 0 else { return nil }
        self.init(owning: descriptor)
    }

    /// A file without a name, whose contents vanish with it.
    package convenience init?(unnamedIn directory: String) {
        var template = Array("\(directory)/.pgbastion-spool-XXXXXX".utf8CString)
        let descriptor = mkstemp(&template)
        guard descriptor >= 0 else { return nil }
        self.init(owning: descriptor)
        guard unlink(template) == 0, fcntl(descriptor, F_SETFD, FD_CLOEXEC) == 0 else { return nil }
    }

    deinit {
        let cause = errno
        if !isClosed.load(ordering: .relaxed) { close(descriptor) }
        errno = cause
    }

    package var status: FileStatus? { FileStatus(descriptor: descriptor) }

    /// From the current position, until the end or `limit`.
    package func read(limit: Int) -> [UInt8]? {
        var content: [UInt8] = []
        // Most files have a few lines, and are read with every health check.
        var piece = [UInt8](repeating: 0, count: 2048)
        while content.count < limit {
            let count = Glibc.read(descriptor, &piece, min(piece.count, limit - content.count))
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return count == 0 ? content : nil }
            content += piece[..<count]
            if count == piece.count, count < 65_536 { piece = [UInt8](repeating: 0, count: 65_536) }
        }
        return content
    }

    /// One read, which may return fewer bytes; none at the end.
    package func read(count: Int, at offset: Int) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: count)
        guard let filled = bytes.withUnsafeMutableBytes({ read(into: $0, at: offset) }) else { return nil }
        bytes.removeLast(count - filled)
        return bytes
    }

    package func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) -> Int? {
        while true {
            let count = pread(descriptor, buffer.baseAddress, buffer.count, offset)
            if count >= 0 || errno != EINTR { return count < 0 ? nil : count }
        }
    }

    package func write(_ bytes: UnsafeRawBufferPointer) -> Bool { pgb_write_all(descriptor, bytes.baseAddress, bytes.count) == 0 }
    package func write(_ bytes: [UInt8]) -> Bool { pgb_write_all(descriptor, bytes, bytes.count) == 0 }
    package func write(_ bytes: [UInt8], at offset: Int) -> Bool { pwrite(descriptor, bytes, bytes.count, offset) == bytes.count }
    package func truncate(to size: Int) -> Bool { ftruncate(descriptor, size) == 0 }
    package func allocate(bytes: Int) -> Bool { posix_fallocate(descriptor, 0, bytes) == 0 }
    @discardableResult package func setOwner(_ owner: FileOwner) -> Bool { fchown(descriptor, owner.user, owner.group) == 0 }

    package func flush() -> Bool {
        while fsync(descriptor) != 0 { if errno != EINTR { return false } }
        return true
    }

    /// The last use of a written file. A network file system may report a failed write only when the file is closed.
    package func flushAndClose() -> Bool {
        guard flush() else { return false }
        isClosed.store(true, ordering: .relaxed)
        return close(descriptor) == 0 || errno == EINTR
    }

    /// Of an open directory.
    package func makeSubdirectory(named name: String) -> Bool { mkdirat(descriptor, name, 0o700) == 0 }

    /// Of an open directory. A subdirectory must be empty.
    package func deleteEntry(at path: String, isDirectory: Bool) { unlinkat(descriptor, path, isDirectory ? AT_REMOVEDIR : 0) }
}
