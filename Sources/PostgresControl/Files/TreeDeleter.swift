import CLinux
import ClusterModel
import DataCore
import FoundationEssentials
import Glibc
import Host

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
        guard Files.exists(path) else { return }
        guard Files.exists(description), let owned = OwnedPath(path: path, inSandbox: Paths.parent(of: description)) else {
            throw TreeDeleter.refusal(path: path, cause: "it is not part of a sandbox")
        }
        try delete(owned, reason: reason)
    }

    /// A missing path is not an error.
    package func delete(generated path: String, reason: String) throws(BastionError) {
        guard Files.exists(path) else { return }
        guard let owned = OwnedPath(generated: path) else { throw TreeDeleter.refusal(path: path, cause: "pgbastion did not create it") }
        try delete(owned, reason: reason)
    }

    /// For a stopped server. Other entries of `pg_replslot` are left alone, as PostgreSQL does.
    func delete(slot name: String, dataDirectory: String, reason: String) throws(BastionError) {
        if let owned = OwnedPath(slot: name, dataDirectory: dataDirectory) { try delete(owned, reason: reason) }
    }

    func delete(_ owned: OwnedPath, reason: String) throws(BastionError) {
        guard Files.exists(owned.path) else { return }
        if let mountPoint = owned.mountPoint(among: MountPoints.all()) {
            throw TreeDeleter.refusal(path: owned.path, cause: "a file system is mounted at \"\(mountPoint)\"")
        }
        let line: String = "\(WallTime.now.compact) \(owned.path): \(reason)".replacing("\n", with: "\\n") + "\n"
        let isRecorded: Bool = append(line: line)
        do { try FileEntry(owned.path).deleteTree() } catch {
            throw BastionError(.io, "could not delete \"\(owned.path)\"", detail: "\(error)")
        }
        // A full disk must not prevent the deletion that frees it.
        if !isRecorded { _ = append(line: line) }
    }

    private func append(line: String) -> Bool {
        guard let logFile else { return true }
        if FileStatus(of: logFile)?.size ?? 0 > TreeDeleter.maximumLogSize { FileEntry(logFile).rename(to: logFile + ".1") }
        let flags: Int32 = O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK
        let created: OpenFile? = OpenFile(logFile, flags: flags | O_CREAT | O_EXCL)
        // A log that root creates must stay writable for the daemon.
        if geteuid() == 0, let owner = FileOwner(of: Paths.parent(of: logFile)) { created?.setOwner(owner) }
        guard let file = created ?? OpenFile(logFile, flags: flags) else { return false }
        return file.write(Array(line.utf8)) && file.flushAndClose()
    }

    private static func refusal(path: String, cause: String) -> BastionError {
        BastionError(.preconditionFailed, "refusing to delete \"\(path)\"", detail: cause, hint: "move or delete it yourself")
    }
}
