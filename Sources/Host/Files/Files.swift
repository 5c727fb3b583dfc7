import ClusterModel
import Glibc

/// Reads files and directories, and answers what this process may do with them.
package enum Files {
    /// A dangling symbolic link exists too.
    package static func exists(_ path: String) -> Bool { FileStatus(ofEntry: path) != nil }
    /// The path leads to something, after symbolic links.
    package static func isReachable(_ path: String) -> Bool { access(path, F_OK) == 0 }
    /// False also where this user may not look.
    package static func isMissing(_ path: String) -> Bool { access(path, F_OK) != 0 && errno == ENOENT }
    package static func isReadable(_ path: String) -> Bool { access(path, R_OK) == 0 }
    package static func isWritable(_ path: String) -> Bool { access(path, W_OK) == 0 }
    package static func isExecutable(_ path: String) -> Bool { access(path, X_OK) == 0 }
    package static func mayList(_ directory: String) -> Bool { access(directory, R_OK | X_OK) == 0 }
    package static func mayCreate(in directory: String) -> Bool { access(directory, W_OK | X_OK) == 0 }

    /// The first `limit` bytes. Ask for one byte more than is allowed to learn that a file is too large.
    ///
    /// - Parameter flags: `O_NONBLOCK` keeps a FIFO in the place of the file from blocking the caller.
    package static func bytes(of path: String, limit: Int = .max, flags: Int32 = 0) throws(SystemError) -> [UInt8] {
        guard let bytes = OpenFile(path, flags: O_RDONLY | flags)?.read(limit: limit) else { throw SystemError.last }
        return bytes
    }

    /// nil if there is no such file.
    package static func readBytes(_ path: String) throws(BastionError) -> [UInt8]? {
        guard let file = OpenFile(path) else {
            if errno == ENOENT { return nil }
            throw SystemError.last.failure("could not open", path: path)
        }
        guard let bytes = file.read(limit: .max) else { throw SystemError.last.failure("could not read", path: path) }
        return bytes
    }

    /// nil if there is no such file.
    package static func read(_ path: String) throws(BastionError) -> String? {
        try readBytes(path).map { String(decoding: $0, as: UTF8.self) }
    }

    /// nil if the file cannot be read, for whatever reason.
    package static func text(of path: String, limit: Int = .max) -> String? {
        OpenFile(path)?.read(limit: limit).map { String(decoding: $0, as: UTF8.self) }
    }

    /// Sorted; nil if there is no such directory.
    package static func list(_ path: String) throws(BastionError) -> [String]? {
        do { return try entries(of: path).map(\.name).sorted() } catch {
            if error.number == ENOENT { return nil }
            throw error.failure("could not list", path: path)
        }
    }

    /// Sorted; empty if the directory cannot be read.
    package static func names(in directory: String) -> [String] {
        do { return try list(directory) ?? [] } catch { return [] }
    }

    /// The number of files and the paths of the subdirectories, without a `stat` for each. A directory that vanished has nothing.
    package static func count(in path: String) -> (files: Int, directories: [String]) {
        do {
            let all = try entries(of: path)
            return (all.count { !$0.isDirectory }, all.filter(\.isDirectory).map { path + "/" + $0.name })
        } catch {
            return (0, [])
        }
    }

    private static func entries(of path: String) throws(SystemError) -> [(name: String, isDirectory: Bool)] {
        guard let directory = opendir(path) else { throw SystemError.last }
        defer { closedir(directory) }
        var found: [(name: String, isDirectory: Bool)] = []
        errno = 0
        while let entry = readdir(directory) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != "." && name != ".." { found.append((name, Int(entry.pointee.d_type) == Int(DT_DIR))) }
            errno = 0
        }
        guard errno == 0 else { throw SystemError.last }
        return found
    }

    package static func areEqual(_ first: String, _ second: String) -> Bool {
        guard let one = OpenFile(first), let other = OpenFile(second) else { return false }
        while let piece = one.read(limit: 1 << 20), piece == other.read(limit: 1 << 20) {
            if piece.isEmpty { return true }
        }
        return false
    }

    /// The first entry below `path` that belongs to another user; links are not followed.
    package static func foreign(in path: String) -> String? {
        var pending = [path]
        while let next = pending.popLast() {
            guard let status = FileStatus(ofEntry: next) else { continue }
            if status.owner.user != geteuid() { return next }
            guard status.kind == .directory else { continue }
            do { pending += (try list(next) ?? []).map { next + "/" + $0 } } catch { return next }
        }
        return nil
    }
}
