import CLinux
import ClusterModel
import DataCore
import FoundationEssentials
import Glibc

/// The only code that deletes directory trees. It records each deletion in `deletions.log` before it begins, if the log can be written.
package struct TreeDeleter: Sendable {
    private let logFile: String?
    /// Limit: beyond this size the log is renamed to `deletions.log.1`.
    private static let maximumLogSize: Int = 1 << 20

    init(_ input: PostgresSettingsInput) { self.init(logDirectory: input.ownDirectory) }

    /// - Parameter logDirectory: nil for work that belongs to no node.
    package init(logDirectory: String?) { logFile = logDirectory.map { $0 + "/deletions.log" } }

    package static func owns(path: String) -> Bool { OwnedPath(generated: path) != nil }

    /// What cannot be deleted is left to whoever cleans temporary files.
    package static func deleteTemporary(directory: String) {
        do { try TreeDeleter(logDirectory: nil).delete(generated: directory, reason: "temporary files") } catch { return }
    }

    /// - Parameter description: The file that marks its directory as a sandbox.
    package func delete(path: String, ofSandbox description: String, reason: String) throws(BastionError) {
        guard DurableFiles.exists(path) else { return }
        guard DurableFiles.exists(description), let owned = OwnedPath(path: path, inSandbox: DurableFiles.parent(of: description)) else {
            throw TreeDeleter.refusal(path: path, cause: "it is not part of a sandbox")
        }
        try delete(owned, reason: reason)
    }

    /// A missing path is not an error.
    package func delete(generated path: String, reason: String) throws(BastionError) {
        guard DurableFiles.exists(path) else { return }
        guard let owned = OwnedPath(generated: path) else { throw TreeDeleter.refusal(path: path, cause: "pgbastion did not create it") }
        try delete(owned, reason: reason)
    }

    /// For a stopped server. Other entries of `pg_replslot` are left alone, as PostgreSQL does.
    func delete(slot name: String, dataDirectory: String, reason: String) throws(BastionError) {
        if let owned = OwnedPath(slot: name, dataDirectory: dataDirectory) { try delete(owned, reason: reason) }
    }

    func delete(_ owned: OwnedPath, reason: String) throws(BastionError) {
        guard DurableFiles.exists(owned.path) else { return }
        if let mountPoint = owned.mountPoint(among: MountPoints.all()) {
            throw TreeDeleter.refusal(path: owned.path, cause: "a file system is mounted at \"\(mountPoint)\"")
        }
        let line: String = "\(WallClock.compactTimestamp()) \(owned.path): \(reason)".replacing("\n", with: "\\n") + "\n"
        let isRecorded: Bool = append(line: line)
        do { try FileManager.default.removeItem(atPath: owned.path) } catch {
            throw BastionError(.io, "could not delete \"\(owned.path)\"", detail: "\(error)")
        }
        // A full disk must not prevent the deletion that frees it.
        if !isRecorded { _ = append(line: line) }
    }

    private func append(line: String) -> Bool {
        guard let logFile else { return true }
        var status: stat = stat()
        if stat(logFile, &status) == 0, status.st_size > TreeDeleter.maximumLogSize { rename(logFile, logFile + ".1") }
        let flags: Int32 = O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK
        var file: Int32 = open(logFile, flags | O_CREAT | O_EXCL, 0o600)
        // A log that root creates must stay writable for the daemon.
        if file >= 0, geteuid() == 0, stat(DurableFiles.parent(of: logFile), &status) == 0 {
            _ = fchown(file, status.st_uid, status.st_gid)
        }
        if file < 0 { file = open(logFile, flags) }
        guard file >= 0 else { return false }
        let bytes: [UInt8] = Array(line.utf8)
        let isWritten: Bool = pgb_write_all(file, bytes, bytes.count) == 0
        return pgb_close_durably(file) == 0 && isWritten
    }

    private static func refusal(path: String, cause: String) -> BastionError {
        BastionError(.preconditionFailed, "refusing to delete \"\(path)\"", detail: cause, hint: "move or delete it yourself")
    }
}
