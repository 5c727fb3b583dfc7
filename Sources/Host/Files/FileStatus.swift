import Glibc

/// What `stat` says about a file.
package struct FileStatus: Sendable {
    package enum Kind: Sendable { case file, directory, link, other }

    private var raw: stat = stat()

    /// Follows symbolic links.
    package init?(of path: String) { guard stat(path, &raw) == 0 else { return nil } }

    /// Of a symbolic link itself.
    package init?(ofEntry path: String) { guard lstat(path, &raw) == 0 else { return nil } }

    package init?(descriptor: Int32) { guard fstat(descriptor, &raw) == 0 else { return nil } }

    package var kind: Kind {
        switch raw.st_mode & S_IFMT {
        case S_IFREG: .file
        case S_IFDIR: .directory
        case S_IFLNK: .link
        default: .other
        }
    }

    package var permissions: mode_t { raw.st_mode & 0o7777 }
    package var owner: FileOwner { FileOwner(user: raw.st_uid, group: raw.st_gid) }
    package var size: Int { raw.st_size }
    package var allocatedBytes: Int { raw.st_blocks * 512 }
    package var device: UInt64 { UInt64(raw.st_dev) }
    package var inode: UInt64 { UInt64(raw.st_ino) }
    package var modified: timespec { raw.st_mtim }
    /// A rename or a new owner is a change too.
    package var changed: timespec { raw.st_ctim }

    package func isSameFile(as other: FileStatus?) -> Bool { device == other?.device && inode == other?.inode }
}

package struct FileOwner: Sendable, Hashable {
    package var user: UInt32
    package var group: UInt32

    package init(user: UInt32, group: UInt32) {
        self.user = user
        self.group = group
    }

    /// nil if there is nothing at `path`.
    package init?(of path: String) {
        guard let status = FileStatus(of: path) else { return nil }
        self = status.owner
    }
}

/// What tells a changed file from an unchanged one.
package struct FileStamp: Hashable, Sendable {
    package let inode: UInt64
    package let seconds: Int
    package let nanoseconds: Int

    /// nil if there is no such file.
    package init?(_ path: String) {
        guard let status = FileStatus(of: path) else { return nil }
        (inode, seconds, nanoseconds) = (status.inode, status.modified.tv_sec, status.modified.tv_nsec)
    }
}
