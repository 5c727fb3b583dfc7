import ClusterModel
import ConfigFiles
import Digests
import Glibc
import Host
import RaftIO
import Secrecy

/// A configuration file, secret or runbook that root writes for the service user.
package struct SiteFile: Sendable {
    package var path: String
    package var text: String
    /// A secret belongs to the service user alone; other files belong to root and are readable by the service group.
    package var isSecret: Bool = false
    /// What the operator has to add to the file.
    package var missingSecrets: [String] = []

    package init(path: String, text: String, isSecret: Bool = false, missingSecrets: [String] = []) {
        (self.path, self.text, self.isSecret, self.missingSecrets) = (path, text, isSecret, missingSecrets)
    }

    /// - Parameter value: nil generates a new secret.
    package static func secret(_ value: Secret?, at path: String) -> SiteFile {
        SiteFile(path: path, text: (value?.revealed ?? Hexadecimal.text(SecretBytes.random(count: 32))) + "\n", isSecret: true)
    }

    /// True for a dangling symbolic link too.
    package var exists: Bool { Files.exists(path) || errno != ENOENT }

    /// Replaces an existing file.
    package func write(for user: ServiceAccount) throws(BastionError) {
        try ServiceAccount.createDirectories(Paths.enclosingDirectory(of: path), owner: nil)
        let mode: mode_t = isSecret ? 0o600 : 0o640
        try DurableFiles.replace(text, at: path, mode: mode)
        guard FileEntry(path).setMode(mode),
            user.owner.map({ FileEntry(path).setOwner(FileOwner(user: isSecret ? $0.user : 0, group: $0.group)) }) ?? true
        else {
            throw BastionError(.io, "could not set the owner and mode of \"\(path)\"", detail: SystemError.last.text)
        }
    }
}

/// The user that runs the daemon: the owner of the data directory, or `postgres`.
package struct ServiceAccount: Sendable {
    package let name: String
    /// nil unless this process is root and so can give files away.
    package let owner: FileOwner?

    package init(_ configuration: NodeConfiguration) {
        let dataOwner = configuration.postgresql?.dataDirectory.flatMap { FileOwner(of: $0) }?.user ?? 0
        let account = dataOwner == 0 ? UserAccount(name: "postgres") : UserAccount(id: dataOwner)
        name = account?.name ?? "postgres"
        owner = geteuid() == 0 ? account?.owner : nil
    }

    /// Creates a missing directory for this user. An existing one is left as it is.
    package func createDirectory(_ path: String, mode: mode_t) throws(BastionError) {
        try Self.createDirectories(path, owner: owner, mode: mode)
    }

    /// The daemon writes there for `backup create --all-nodes`.
    ///
    /// - Returns: A warning if it fails; the node works without the directory.
    package func createBackupDirectory(_ backup: NodeConfiguration.Backup) -> [String] {
        guard owner != nil, backup.directory.hasPrefix("/"), !backup.requiresMount else { return [] }
        do throws(BastionError) { try createDirectory(backup.directory, mode: 0o700) } catch { return [error.message] }
        return []
    }

    /// The modes do not depend on the caller's umask: the service user has to pass through the parents.
    fileprivate static func createDirectories(_ path: String, owner: FileOwner?, mode: mode_t = 0o755) throws(BastionError) {
        guard !Files.isReachable(path) else { return }
        try createDirectories(Paths.enclosingDirectory(of: path), owner: nil)
        guard FileEntry(path).makeDirectory(mode: mode), FileEntry(path).setMode(mode), owner.map({ FileEntry(path).setOwner($0) }) ?? true
        else {
            throw BastionError(.io, "could not create the directory \"\(path)\"", detail: SystemError.last.text)
        }
    }
}
