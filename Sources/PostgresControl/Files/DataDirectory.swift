import ClusterModel
import Glibc

/// Facts of the data directory that need no PostgreSQL.
enum DataDirectory {
    static func state(_ path: String) -> DataDirectoryState {
        do {
            guard let names = try DurableFiles.list(path) else { return .missing }
            // Made by us and not in its place yet: that is done before anything else.
            if names.contains(DataPlace.madeName) { return .empty }
            let real = names.filter { !DataPlace.isNothing($0) }
            // The place of a disk for WAL, mounted before there is a server.
            if real == ["pg_wal"], state(path + "/pg_wal") != .present { return .empty }
            return real.isEmpty ? .empty : .present
        } catch {
            // A directory that cannot be listed is certainly not one to fill.
            return .present
        }
    }

    static func version(_ path: String) -> PostgresVersion? {
        do {
            return try DurableFiles.read(path + "/PG_VERSION").flatMap { PostgresVersion(text: $0) }
        } catch {
            return nil
        }
    }

    /// The system identifier is the first field of `pg_control` in every version.
    static func dataVersion(_ path: String) -> DataVersion? {
        do {
            let control: [UInt8] = try DurableFiles.readBytes(path + "/global/pg_control") ?? []
            guard let major = version(path)?.major, control.count >= 8 else { return nil }
            return DataVersion(major: major, systemIdentifier: control.withUnsafeBytes { $0.loadUnaligned(as: UInt64.self) })
        } catch {
            return nil
        }
    }

    /// After a replacement: the directory has a version and a control file.
    ///
    /// - Parameter major: nil accepts any version.
    static func verify(_ path: String, major: Int?) throws(BastionError) {
        guard let found: DataVersion = dataVersion(path) else {
            throw BastionError(.corrupt, "the new data directory \"\(path)\" is incomplete", detail: "it lacks PG_VERSION or pg_control")
        }
        guard let major, found.major != major else { return }
        throw BastionError(.corrupt, "the new data directory \"\(path)\" has version \(found.major) instead of \(major)")
    }

    /// Whether `postmaster.pid` names a living process that works in this directory. The file alone proves nothing (D61).
    static func hasPostmaster(_ path: String) -> Bool { postmasterPID(path) != nil }

    /// Where a running server made its socket (line 5 of `postmaster.pid`); nil when it has none or does not run.
    static func socketDirectory(_ path: String) -> String? {
        guard hasPostmaster(path), let directory = pidFileLine(4, path) else { return nil }
        return directory.hasPrefix("/") ? directory : nil
    }

    /// The port in `postmaster.pid` (line 4).
    static func port(_ path: String) -> Int? { pidFileLine(3, path).flatMap { Int($0) } }

    /// By the status in `postmaster.pid` (line 8), as `pg_ctl` decides it.
    static func acceptsConnections(_ path: String) -> Bool { pidFileLine(7, path) == "ready" && hasPostmaster(path) }

    private static func pidFileLine(_ number: Int, _ path: String) -> String? {
        do {
            let lines = try DurableFiles.read(path + "/postmaster.pid")?.split(separator: "\n", omittingEmptySubsequences: false)
            guard let lines, lines.count > number else { return nil }
            return String(lines[number]).trimmedLine
        } catch {
            return nil
        }
    }

    static func postmasterPID(_ path: String) -> pid_t? {
        PostmasterLock(path + "/postmaster.pid").flatMap { !$0.isStandalone && $0.isHeld(in: path) ? $0.pid : nil }
    }
}

/// What tells a changed file from an unchanged one.
struct FileStamp: Hashable, Sendable {
    let inode: UInt64
    let seconds: Int
    let nanoseconds: Int

    /// nil when there is no such file.
    init?(_ path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        inode = UInt64(status.st_ino)
        seconds = status.st_mtim.tv_sec
        nanoseconds = status.st_mtim.tv_nsec
    }
}
