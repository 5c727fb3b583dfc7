import CLinux
import FoundationEssentials
import Glibc

/// A name in a directory. Each change is one system call that waits for no disk; `DurableWriting` has those that do.
/// After false or nil, `SystemError.last` has the cause.
package struct FileEntry: Sendable {
    private let path: String

    package init(_ path: String) { self.path = path }

    /// What a symbolic link says, unresolved.
    package var linkText: String? {
        var buffer = [CChar](repeating: 0, count: 4096)
        let count = readlink(path, &buffer, buffer.count)
        return count > 0 ? String(decoding: buffer[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self) : nil
    }

    @discardableResult package func delete() -> Bool { unlink(path) == 0 }
    @discardableResult package func deleteEmptyDirectory() -> Bool { rmdir(path) == 0 }
    @discardableResult package func rename(to target: String) -> Bool { Glibc.rename(path, target) == 0 }
    @discardableResult package func setMode(_ mode: mode_t) -> Bool { chmod(path, mode) == 0 }
    package func exchange(with other: String) -> Bool { pgb_rename_exchange(path, other) == 0 }
    package func makeDirectory(mode: mode_t) -> Bool { mkdir(path, mode) == 0 }
    package func makeSymbolicLink(to target: String) -> Bool { symlink(target, path) == 0 }
    package func makeHardLink(to existing: String) -> Bool { link(existing, path) == 0 }

    /// A user or group of `UInt32.max` stays as it is.
    @discardableResult
    package func setOwner(_ owner: FileOwner, followingLink: Bool = true) -> Bool {
        (followingLink ? chown(path, owner.user, owner.group) : lchown(path, owner.user, owner.group)) == 0
    }

    /// Fails with `EEXIST` if there is something at `target`.
    package func renameWithoutReplacing(to target: String) -> Bool {
        if pgb_rename_noreplace(path, target) == 0 { return true }
        // Some network file systems have no such rename.
        return (errno == EINVAL || errno == ENOSYS) && link(path, target) == 0 && (delete() || errno == ENOENT)
    }

    /// Only for `TreeDeleter`, which proves first that the tree is pgbastion's.
    package func deleteTree() throws { try FileManager.default.removeItem(atPath: path) }

    /// A directory of mode 0700 whose path is `prefix` and six random characters.
    package static func makeTemporaryDirectory(prefix: String) -> String? {
        var template = Array("\(prefix)XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { return nil }
        return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
