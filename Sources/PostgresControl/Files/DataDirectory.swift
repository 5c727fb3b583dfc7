import ClusterModel
import Glibc
import Host

/// Facts of the data directory that need no PostgreSQL.
enum DataDirectory {
    static func state(_ path: String) -> DataDirectoryState {
        do {
            guard let names = try Files.list(path) else { return .missing }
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

    static func version(_ path: String) -> PostgresVersion? { Files.text(of: path + "/PG_VERSION").flatMap { PostgresVersion(text: $0) } }

    /// The system identifier is the first field of `pg_control` in every version.
    static func dataVersion(_ path: String) -> DataVersion? {
        guard let major = version(path)?.major, let control = ControlFileHeader(dataDirectory: path) else { return nil }
        return DataVersion(major: major, systemIdentifier: control.systemIdentifier)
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
        hasPostmaster(path) ? PostmasterPIDFile(dataDirectory: path)?.socketDirectory : nil
    }

    /// The port in `postmaster.pid` (line 4).
    static func port(_ path: String) -> Int? { PostmasterPIDFile(dataDirectory: path)?.port }

    /// By the status in `postmaster.pid` (line 8), as `pg_ctl` decides it.
    static func acceptsConnections(_ path: String) -> Bool {
        PostmasterPIDFile(dataDirectory: path)?.status == "ready" && hasPostmaster(path)
    }

    static func postmasterPID(_ path: String) -> pid_t? {
        PostmasterLock(path + "/postmaster.pid").flatMap { !$0.isStandalone && $0.isHeld(in: path) ? $0.pid : nil }
    }
}
