import ClusterModel
import ConfigFiles
import Digests
import Glibc
import RaftIO
import Secrecy

/// A configuration file, secret or runbook that root writes for the service user.
struct SiteFile: Sendable {
    var path: String
    var text: String
    /// A secret belongs to the service user alone; other files belong to root and are readable by the service group.
    var isSecret: Bool = false
    /// What the operator has to add to the file.
    var missingSecrets: [String] = []

    /// - Parameter value: nil generates a new secret.
    static func secret(_ value: Secret?, at path: String) -> SiteFile {
        SiteFile(path: path, text: (value?.revealed ?? Hexadecimal.text(SecretBytes.random(count: 32))) + "\n", isSecret: true)
    }

    /// True for a dangling symbolic link too.
    var exists: Bool {
        var status = stat()
        return lstat(path, &status) == 0 || errno != ENOENT
    }

    /// Replaces an existing file.
    func write(for user: ServiceAccount) throws(BastionError) {
        try ServiceAccount.createDirectories(TypedPath.parent(of: path), owner: nil)
        let mode: mode_t = isSecret ? 0o600 : 0o640
        try TextFiles.write(text, to: path, mode: mode)
        guard chmod(path, mode) == 0, user.owner.map({ chown(path, isSecret ? $0.user : 0, $0.group) == 0 }) ?? true else {
            throw BastionError(.io, "could not set the owner and mode of \"\(path)\"", detail: String(cString: strerror(errno)))
        }
    }
}

/// The user that runs the daemon: the owner of the data directory, or `postgres`.
struct ServiceAccount: Sendable {
    let name: String
    /// nil unless this process is root and so can give files away.
    let owner: FileOwner?

    init(_ configuration: NodeConfiguration) {
        let dataOwner = configuration.postgresql?.dataDirectory.flatMap { FileOwner(of: $0) }?.user ?? 0
        let entry = (dataOwner == 0 ? getpwnam("postgres") : getpwuid(dataOwner))?.pointee
        name = entry.map { String(cString: $0.pw_name) } ?? "postgres"
        owner = geteuid() == 0 ? entry.map { FileOwner(user: $0.pw_uid, group: $0.pw_gid) } : nil
    }

    /// Creates a missing directory for this user. An existing one is left as it is.
    func createDirectory(_ path: String, mode: mode_t) throws(BastionError) { try Self.createDirectories(path, owner: owner, mode: mode) }

    /// The daemon writes there for `backup create --all-nodes`.
    ///
    /// - Returns: A warning if it fails; the node works without the directory.
    func createBackupDirectory(_ backup: NodeConfiguration.Backup) -> [String] {
        guard owner != nil, backup.directory.hasPrefix("/"), !backup.requiresMount else { return [] }
        do throws(BastionError) { try createDirectory(backup.directory, mode: 0o700) } catch { return [error.message] }
        return []
    }

    /// The modes do not depend on the caller's umask: the service user has to pass through the parents.
    fileprivate static func createDirectories(_ path: String, owner: FileOwner?, mode: mode_t = 0o755) throws(BastionError) {
        guard access(path, F_OK) != 0 else { return }
        try createDirectories(TypedPath.parent(of: path), owner: nil)
        guard mkdir(path, mode) == 0, chmod(path, mode) == 0, owner.map({ chown(path, $0.user, $0.group) == 0 }) ?? true else {
            throw BastionError(.io, "could not create the directory \"\(path)\"", detail: String(cString: strerror(errno)))
        }
    }
}
