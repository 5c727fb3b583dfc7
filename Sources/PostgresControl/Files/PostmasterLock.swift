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
    func isHeld(in directory: String) -> Bool {
        let process = HostProcess(pid: pid)
        // PostgreSQL runs only as the owner of its directory.
        guard process.exists, let own = FileStatus(of: directory), process.user == own.owner.user else { return false }
        guard let works = process.workingDirectoryStatus else { return errno != ENOENT && isServer }
        return own.isSameFile(as: works) && isServer
    }

    /// A shell that stands in the directory is none.
    private var isServer: Bool {
        let process = HostProcess(pid: pid)
        return (process.program ?? process.name).map(PostmasterLock.isServer) ?? (errno != ENOENT)
    }

    /// `postgres`, `postmaster`, and what vendors make of them.
    static func isServer(_ program: String) -> Bool {
        let name = Paths.name(of: program)
        return name.contains("postgres") || name.contains("postmaster")
    }

    /// PostgreSQL does not start while the number belongs to any process of its user. Only the number is replaced: by the rest
    /// of the file PostgreSQL finds out whether backends of the former server live on.
    ///
    /// - Safety: to be called while no server of `directory` runs or is being started.
    static func disown(_ path: String, in directory: String?) throws(BastionError) {
        guard let lock = PostmasterLock(path), HostProcess(pid: lock.pid).signal(0), !lock.isHeld(in: directory ?? lock.file.dataDirectory)
        else { return }
        // No process has this number: the kernel's largest is 4194304.
        try DurableFiles.write(lock.file.contents(pid: .max), to: path)
    }
}
