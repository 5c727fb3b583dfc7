import ClusterModel
import Glibc
import PostgresControl

/// A drill's temporary directory. It is locked while in use, so the next drill can delete what an interrupted one left behind.
struct ScratchDirectory {
    let path: String
    private let lock: Int32

    private static let prefix: String = "pgbastion-drill-"
    private static let lockName: String = "drill.lock"

    init(in parent: String) throws(BastionError) {
        Self.deleteAbandoned(in: parent)
        var template = Array("\(TypedPath.absolute(parent))/\(Self.prefix)XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw BastionError(.io, "could not create a directory in \"\(parent)\"", detail: String(cString: strerror(errno)))
        }
        path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        // The lock gets its name once it is held. The service user passes through to a private subdirectory.
        lock = open(path + "/new", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0, flock(lock, LOCK_EX) == 0, rename(path + "/new", "\(path)/\(Self.lockName)") == 0, chmod(path, 0o711) == 0 else {
            let reason = String(cString: strerror(errno))
            delete()
            throw BastionError(.io, "could not lock \"\(path)\"", detail: reason)
        }
    }

    func delete() {
        TreeDeleter.deleteTemporary(directory: path)
        close(lock)
    }

    private static func deleteAbandoned(in parent: String) {
        for path in TextFiles.entries(parent).filter({ $0.hasPrefix(prefix) }).map({ "\(parent)/\($0)" }) {
            var status = stat()
            guard lstat(path, &status) == 0, status.st_uid == geteuid() else { continue }
            let lock = open("\(path)/\(lockName)", O_RDWR | O_CLOEXEC | O_NOFOLLOW)
            guard lock >= 0 else { continue }
            if flock(lock, LOCK_EX | LOCK_NB) == 0 { TreeDeleter.deleteTemporary(directory: path) }
            close(lock)
        }
    }
}
