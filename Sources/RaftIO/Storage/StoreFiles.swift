import ClusterModel
import Glibc
import Host

/// The files of a Raft directory. A full disk is `.unavailable` (ST7, it may be tried again); every other failure is `.io` (ST8).
enum StoreFiles: DurableWriting {
    static func failure(_ what: String, _ path: String) -> BastionError {
        SystemError.last.isDiskFull ? noSpace(path) : SystemError.last.failure(what, path: path)
    }

    static func noSpace(_ path: String) -> BastionError {
        BastionError(
            .unavailable, "could not write \"\(path)\": no space left on the device",
            hint: "free disk space; nothing was acknowledged that is not stored")
    }

    /// ST8: after a failed fsync the kernel may have dropped the data; it must not be tried again.
    static func flushFailure(_ path: String) -> BastionError {
        BastionError(
            .io, "fsync of \"\(path)\" failed", detail: SystemError.last.text,
            hint: "check the disk; the next start verifies everything stored")
    }

    /// A flushed file of mode 0600 in the place of whatever was there. The directory is not flushed.
    static func recreate(_ bytes: [UInt8], at path: String) throws(BastionError) {
        FileEntry(path).delete()
        try create(path) { (file) throws(BastionError) in
            guard file.write(bytes) else { throw failure("could not write", path) }
        }
    }

    /// nil when it does not exist; more than `limit` bytes are `.corrupt`.
    static func read(_ path: String, limit: Int) throws(BastionError) -> [UInt8]? {
        let size = try size(path)
        guard size <= limit else {
            throw BastionError(.corrupt, "file \"\(path)\" exceeds the size limit", detail: "\(size) bytes, limit \(limit)")
        }
        return try Files.readBytes(path)
    }

    /// 0 for a missing file.
    static func size(_ path: String) throws(BastionError) -> Int {
        if let status = FileStatus(of: path) { return status.size }
        guard errno == ENOENT else { throw failure("could not examine", path) }
        return 0
    }

    /// Sorted; a missing directory is empty.
    static func names(in path: String) throws(BastionError) -> [String] { try Files.list(path) ?? [] }

    /// A missing parent is an error: it may be a disk that is not mounted.
    static func createDirectory(_ path: String) throws(BastionError) { try makeDirectory(path, parentMode: nil) }

    /// Removes a directory that holds only files; a missing one is fine.
    static func removeDirectory(_ path: String) throws(BastionError) {
        for name in try names(in: path) { FileEntry("\(path)/\(name)").delete() }
        guard FileEntry(path).deleteEmptyDirectory() || errno == ENOENT else { throw failure("could not remove", path) }
    }

    /// A sentence when other users may look into the directory.
    static func exposure(of path: String) -> [String] {
        guard let mode = FileStatus(of: path)?.permissions, mode & 0o077 != 0 else { return [] }
        return ["directory \"\(path)\" is open to other users (mode \(String(mode & 0o777, radix: 8)))"]
    }
}
