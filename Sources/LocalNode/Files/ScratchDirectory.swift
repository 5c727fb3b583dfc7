import ClusterModel
import Glibc
import Host
import PostgresControl

/// A drill's temporary directory. It is locked while in use, so the next drill can delete what an interrupted one left behind.
package struct ScratchDirectory {
    package let path: String
    private let lock: FileLock

    private static let prefix: String = "pgbastion-drill-"
    private static let lockName: String = "drill.lock"

    package init(in parent: String) throws(BastionError) {
        Self.deleteAbandoned(in: parent)
        guard let path = FileEntry.makeTemporaryDirectory(prefix: "\(Paths.absolute(parent))/\(Self.prefix)") else {
            throw DurableFiles.failure("could not create a directory in", parent)
        }
        // The lock gets its name once it is held. The service user passes through to a private subdirectory.
        guard let lock = FileLock(path: path + "/new"), FileEntry(path + "/new").rename(to: "\(path)/\(Self.lockName)"),
            FileEntry(path).setMode(0o711)
        else {
            let error = DurableFiles.failure("could not lock", path)
            TreeDeleter.deleteTemporary(directory: path)
            throw error
        }
        (self.path, self.lock) = (path, lock)
    }

    package func delete() {
        TreeDeleter.deleteTemporary(directory: path)
        lock.release()
    }

    private static func deleteAbandoned(in parent: String) {
        for path in Files.names(in: parent).filter({ $0.hasPrefix(prefix) }).map({ "\(parent)/\($0)" }) {
            guard FileStatus(ofEntry: path)?.owner.user == geteuid(),
                let file = OpenFile("\(path)/\(lockName)", flags: O_RDWR | O_NOFOLLOW),
                let lock = FileLock(on: file)
            else { continue }
            TreeDeleter.deleteTemporary(directory: path)
            lock.release()
        }
    }
}
