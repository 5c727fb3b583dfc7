import CLinux
import ClusterModel
import FoundationEssentials
import Glibc

/// Small file operations whose effect survives a crash of the machine once they returned.
enum DurableFiles {
    /// Writes a file completely or not at all. A link to the file stays.
    ///
    /// - Parameter lasting: false does not wait for the disk: whoever reads the file sees it, and after a power loss it is written anew.
    static func write(_ text: String, to link: String, mode: mode_t = 0o600, lasting: Bool = true) throws(BastionError) {
        try write(Array(text.utf8), to: link, mode: mode, lasting: lasting)
    }

    static func write(_ bytes: [UInt8], to link: String, mode: mode_t = 0o600, lasting: Bool = true) throws(BastionError) {
        let path = resolved(link)
        let result = lasting ? pgb_write_durably(path, bytes, bytes.count, mode) : pgb_write_at_once(path, bytes, bytes.count, mode)
        guard result != 0 else { return }
        let cause = errno
        // A file in a directory of somebody else, such as /etc: what we may write to, we write in place.
        guard cause == EACCES || cause == EPERM, access(path, W_OK) == 0 else {
            errno = cause
            throw failure("could not write", path)
        }
        try overwrite(bytes, path)
    }

    private static func overwrite(_ bytes: [UInt8], _ path: String) throws(BastionError) {
        let file = open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { throw failure("could not open", path) }
        // The new text first, then the end of the old one is cut off: a full disk leaves something to read.
        guard pgb_write_all(file, bytes, bytes.count) == 0, ftruncate(file, off_t(bytes.count)) == 0 else {
            let error = failure("could not write", path)
            close(file)
            throw error
        }
        guard pgb_close_durably(file) == 0 else { throw failure("could not flush", path) }
    }

    /// Like `write`, but leaves a file alone that has this content already.
    static func update(_ text: String, at path: String, mode: mode_t = 0o600, lasting: Bool = true) throws(BastionError) {
        if try read(path) == text { return }
        try write(text, to: path, mode: mode, lasting: lasting)
    }

    /// nil when there is no such file.
    static func read(_ path: String) throws(BastionError) -> String? {
        try readBytes(path).map { String(decoding: $0, as: UTF8.self) }
    }

    static func readBytes(_ path: String) throws(BastionError) -> [UInt8]? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else {
            if errno == ENOENT { return nil }
            throw failure("could not open", path)
        }
        defer { close(file) }
        var content: [UInt8] = []
        // Most files have a few lines, and are read with every check.
        var chunk = [UInt8](repeating: 0, count: 2048)
        while true {
            let count = Glibc.read(file, &chunk, chunk.count)
            guard count >= 0 else { throw failure("could not read", path) }
            if count == 0 { return content }
            content += chunk[..<count]
            if count == chunk.count, count < 65_536 { chunk = [UInt8](repeating: 0, count: 65_536) }
        }
    }

    static func exists(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0
    }

    /// Removes a file; a missing one is no error.
    static func remove(_ path: String) throws(BastionError) {
        guard unlink(path) == 0 else {
            if errno == ENOENT { return }
            throw failure("could not remove", path)
        }
        try flushDirectory(parent(of: path))
    }

    static func move(_ from: String, to target: String) throws(BastionError) {
        guard rename(from, target) == 0 else { throw failure("could not rename \"\(from)\" to", target) }
        try flushDirectory(parent(of: target))
    }

    /// Moves what a directory holds into another one on the same disk.
    static func moveContents(
        of directory: String, to target: String, where isMoved: (String) -> Bool = { _ in true }
    ) throws(BastionError) {
        for name in try list(directory) ?? [] where isMoved(name) {
            guard rename(directory + "/" + name, target + "/" + name) == 0 else {
                throw failure("could not move \"\(directory)/\(name)\" to", target)
            }
        }
        try flushDirectory(target)
        try flushDirectory(directory)
    }

    /// Makes a symbolic link, or leads the one that is there elsewhere.
    static func link(_ path: String, to target: String) throws(BastionError) {
        let temporary = path + ".new"
        unlink(temporary)
        guard symlink(target, temporary) == 0 else { throw failure("could not make link", temporary) }
        try move(temporary, to: path)
    }

    /// Where a symbolic link leads in the end; nil when it is none.
    static func linkTarget(_ path: String) -> String? {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFLNK ? resolved(path) : nil
    }

    /// What a process runs; nil when it may not be known. A program that was replaced since has a mark behind its name.
    static func linkTarget(program pid: pid_t) -> String? { readLink("/proc/\(pid)/exe") }

    /// The path without symbolic links; the last part need not exist yet.
    static func resolved(_ path: String) -> String {
        var path = path
        // Limit: as many links in a row as the kernel follows.
        for _ in 0..<40 {
            if let real = canonical(path) { return real }
            guard let target = readLink(path) else { break }
            path = target.hasPrefix("/") ? target : parent(of: path) + "/" + target
        }
        return canonical(parent(of: path)).map { ($0 == "/" ? "" : $0) + "/" + name(of: path) } ?? path
    }

    private static func canonical(_ path: String) -> String? {
        guard let real = realpath(path, nil) else { return nil }
        defer { free(real) }
        return String(cString: real)
    }

    private static func readLink(_ path: String) -> String? {
        var buffer = [CChar](repeating: 0, count: 4096)
        let count = readlink(path, &buffer, buffer.count)
        return count > 0 ? String(decoding: buffer[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self) : nil
    }

    /// The path, or the first of `path-2`, `path-3`, … that is free.
    static func unused(_ path: String) -> String {
        var number = 1
        while exists(number == 1 ? path : "\(path)-\(number)") { number += 1 }
        return number == 1 ? path : "\(path)-\(number)"
    }

    static func flushDirectory(_ path: String) throws(BastionError) {
        guard pgb_fsync_path(path) == 0 else { throw failure("could not flush", path) }
    }

    /// Everything that was written to the disk of `path`, by whomever.
    static func flushAll(on path: String) throws(BastionError) {
        guard pgb_sync_disk(path) == 0 else { throw failure("could not flush the disk of", path) }
    }

    /// Two files with the same contents.
    static func areEqual(_ a: String, _ b: String) -> Bool {
        let files = [open(a, O_RDONLY | O_CLOEXEC), open(b, O_RDONLY | O_CLOEXEC)]
        defer { for file in files where file >= 0 { close(file) } }
        guard files.allSatisfy({ $0 >= 0 }) else { return false }
        var (first, second) = ([UInt8](repeating: 0, count: 1 << 20), [UInt8](repeating: 0, count: 1 << 20))
        var offset: off_t = 0
        while true {
            let count = pread(files[0], &first, first.count, offset)
            guard count >= 0, pread(files[1], &second, second.count, offset) == count, first[..<count] == second[..<count] else {
                return false
            }
            if count == 0 { return true }
            offset += off_t(count)
        }
    }

    /// The first entry below `path` that belongs to another user; links are not followed.
    static func foreign(in path: String) -> String? {
        let own = geteuid()
        var open = [path]
        while let next = open.popLast() {
            var status = stat()
            guard lstat(next, &status) == 0 else { continue }
            if status.st_uid != own { return next }
            guard status.st_mode & S_IFMT == S_IFDIR else { continue }
            do { open += (try list(next) ?? []).map { next + "/" + $0 } } catch { return next }
        }
        return nil
    }

    static func makeDirectory(_ path: String, mode: mode_t = 0o700) throws(BastionError) {
        if mkdir(path, mode) == 0 { return try flushDirectory(parent(of: path)) }
        guard errno == ENOENT else {
            if errno == EEXIST { return }
            throw failure("could not make", path)
        }
        try makeDirectory(parent(of: path), mode: 0o755)
        try makeDirectory(path, mode: mode)
    }

    /// Names without `.` and `..`, sorted; nil when there is no such directory.
    static func list(_ path: String) throws(BastionError) -> [String]? {
        guard let directory = opendir(path) else {
            if errno == ENOENT { return nil }
            throw failure("could not list", path)
        }
        defer { closedir(directory) }
        var names: [String] = []
        while let entry = readdir(directory) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != "." && name != ".." { names.append(name) }
        }
        return names.sorted()
    }

    /// Counted, not read: how many files there are, and the directories to look into. A directory that vanished has nothing.
    static func entries(_ path: String) -> (files: Int, directories: [String]) {
        guard let directory = opendir(path) else { return (0, []) }
        defer { closedir(directory) }
        var files = 0
        var directories: [String] = []
        while let entry = readdir(directory) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name == "." || name == ".." { continue }
            if Int32(entry.pointee.d_type) == Int32(DT_DIR) { directories.append(path + "/" + name) } else { files += 1 }
        }
        return (files, directories)
    }

    static func copy(_ from: String, to target: String) throws(BastionError) {
        guard unlink(target) == 0 || errno == ENOENT else { throw failure("could not replace", target) }
        do {
            try FileManager.default.copyItem(atPath: from, toPath: target)
        } catch {
            throw BastionError(.io, "could not copy \"\(from)\"", detail: "\(error)")
        }
        guard readLink(target) == nil else { return }
        // A key of root may be read by its group; PostgreSQL refuses one of its own user that others may read.
        var status = stat()
        if stat(from, &status) == 0, status.st_uid != geteuid() { chmod(target, status.st_mode & 0o700) }
        guard pgb_fsync_path(target) == 0 else { throw failure("could not flush", target) }
    }

    static func freeBytes(at path: String) -> UInt64? {
        var status = statvfs()
        guard statvfs(path, &status) == 0 else { return nil }
        return UInt64(status.f_bavail) * UInt64(status.f_frsize)
    }

    /// Of several directories together, each disk counted once; nil when one cannot be asked.
    static func freeBytes(on paths: [String]) -> UInt64? {
        var seen: Set<UInt64> = []
        var sum: UInt64 = 0
        for path in paths {
            var status = stat()
            guard stat(path, &status) == 0, let free = freeBytes(at: path) else { return nil }
            if seen.insert(UInt64(status.st_dev)).inserted { sum += free }
        }
        return sum
    }

    /// What a directory and everything in it takes on the disk; links are not followed.
    static func usedBytes(_ path: String) -> UInt64 {
        var sum: UInt64 = 0
        var open = [path]
        while let next = open.popLast() {
            var status = stat()
            guard lstat(next, &status) == 0 else { continue }
            sum += UInt64(status.st_blocks) * 512
            guard status.st_mode & S_IFMT == S_IFDIR else { continue }
            do { open += (try list(next) ?? []).map { next + "/" + $0 } } catch { continue }
        }
        return sum
    }

    static func parent(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/"), slash > path.startIndex else { return "/" }
        return String(path[..<slash])
    }

    static func name(of path: String) -> String { String(path.split(separator: "/").last ?? "") }

    static func failure(_ what: String, _ path: String) -> BastionError {
        let reason = String(cString: strerror(errno))
        return BastionError(.io, "\(what) \"\(path)\"", detail: reason)
    }
}
