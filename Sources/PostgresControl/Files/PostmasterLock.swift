import ClusterModel
import Glibc
import Host

/// A lock file of PostgreSQL: `postmaster.pid`, or the one beside a unix socket.
///
/// Its number outlives a loss of power, and may by then belong to any other process.
///
/// - Source: PostgreSQL source, `miscinit.c`, `CreateLockFile`.
struct PostmasterLock: Sendable {
    private let file: PostmasterPIDFile

    var pid: pid_t { file.pid }
    var isStandalone: Bool { file.isStandalone }

    /// nil when there is none that can be read.
    init?(_ path: String) {
        guard let file = PostmasterPIDFile(path: path) else { return nil }
        self.file = file
    }

    /// Whether the process is a server, of the user who owns the directory, and works in it. The number alone proves nothing
    /// (D61).
    func isHeld(in directory: String) -> Bool { Self.isServer(process: HostProcess(pid: pid), in: directory) }

    private static func isServer(process: HostProcess, in directory: String) -> Bool {
        // PostgreSQL runs only as the owner of its directory.
        guard process.exists, let own = FileStatus(of: directory), process.user == own.owner.user else { return false }
        guard let works = process.workingDirectoryStatus else { return errno != ENOENT && isServer(process: process) }
        return own.isSameFile(as: works) && isServer(process: process)
    }

    /// A shell that stands in the directory is none.
    private static func isServer(process: HostProcess) -> Bool {
        (process.program ?? process.name).map(isServer(_:)) ?? (errno != ENOENT)
    }

    /// `postgres`, `postmaster`, and what vendors make of them.
    static func isServer(_ program: String) -> Bool {
        let name = Paths.name(of: program)
        return name.contains("postgres") || name.contains("postmaster")
    }

    /// Clears what a crash left in the lock files and would keep PostgreSQL from starting.
    ///
    /// - Safety: to be called while no server of `dataDirectory` runs or is being started.
    static func disownOrDeleteStale(dataDirectory: String, socketLocks: [String] = []) throws(BastionError) {
        let dataLock = dataDirectory + "/postmaster.pid"
        try deleteIfUnwritten(path: dataLock, dataDirectory: dataDirectory)
        try disown(dataLock, in: dataDirectory)
        for path in socketLocks {
            try deleteIfUnwritten(path: path, dataDirectory: dataDirectory)
            try disown(path, in: nil)
        }
    }

    /// - Parameter directories: A value of `unix_socket_directories`. An abstract socket has no lock file.
    static func socketLocks(directories: String, port: Int) -> [String] {
        let paths = directories.split(separator: ",").map { String($0).trimmedLine.filter { $0 != "\"" } }
        return paths.filter { $0.hasPrefix("/") }.map { "\($0)/.s.PGSQL.\(port).lock" }
    }

    /// A crash between the creation of a lock file and its fsync leaves it empty or filled with zeros, and PostgreSQL refuses both.
    ///
    /// - Safety: a server enters its data directory before it creates a lock file, so one that is still starting is found there.
    private static func deleteIfUnwritten(path: String, dataDirectory: String) throws(BastionError) {
        guard let bytes = OpenFile(path)?.read(limit: 8192), bytes.allSatisfy({ $0 == 0 }) else { return }
        if try HostProcess.list().contains(where: { isServer(process: $0, in: dataDirectory) }) { return }
        try DurableFiles.remove(path)
    }

    /// PostgreSQL does not start while the number belongs to any process of its user. Only the number is replaced: by the rest
    /// of the file PostgreSQL finds out whether backends of the former server live on.
    private static func disown(_ path: String, in directory: String?) throws(BastionError) {
        guard let lock = PostmasterLock(path), HostProcess(pid: lock.pid).signal(0), !lock.isHeld(in: directory ?? lock.file.dataDirectory)
        else { return }
        // No process has this number: the kernel's largest is 4194304.
        try DurableFiles.write(lock.file.contents(pid: .max), to: path)
    }
}
