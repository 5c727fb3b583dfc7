import BackupArchive
import ClusterModel
import ConfigFiles

/// A location that holds archives: a directory, or a remote reached through rclone.
package protocol ArchiveStore: Sendable {
    /// As the operator wrote it.
    var location: String { get }

    /// The same store, holding its lock until it is released. Without it, each change locks for its own duration.
    func locked() throws(BastionError) -> Self
    /// Empty if nothing was ever stored there.
    func list() async throws(BastionError) -> [BackupRepository.Entry]
    func fetch(_ name: String) async throws(BastionError) -> StoredArchive
    /// Returns after the archive was read back and compared.
    func store(_ archive: NewArchive) async throws(BastionError) -> BackupRepository.Created
    /// Applies retention to one series of one cluster, which deletes archives unless `dryRun`.
    func prune(_ policy: RetentionPolicy, clusterID: String, series: String, dryRun: Bool) async throws(BastionError)
        -> BackupRepository.Pruned
    /// - Parameter pin: nil removes the pin.
    func setPin(_ pin: BackupRepository.Pin?, on name: String) async throws(BastionError)
    func quarantine(_ name: String, clusterName: String?) async throws(BastionError)
}

extension ArchiveStore {
    /// The path or URL of an archive, in the form that commands accept.
    package func address(of name: String) -> String {
        let base = BackupLocation.isURL(location) ? location.prefix { $0 != "?" } : location[...]
        let isComplete = base.hasSuffix("/") || base.hasSuffix(":") && BackupLocation.isRemote(location)
        return "\(base)\(isComplete ? "" : "/")\(name)\(location[base.endIndex...])"
    }
}

/// An archive as it is stored, possibly encrypted and not yet verified.
package struct StoredArchive: Sendable {
    package let file: ArchiveFile
    /// From the checksum file; nil if that is missing.
    let checksum: String?
    let summary: ArchiveSummary?
}

extension StoredArchive {
    package init(named name: String, in repository: BackupRepository) throws(BastionError) {
        file = try ArchiveFile(path: "\(repository.directory)/\(name)")
        checksum = try repository.sidecar(of: name)
        // An archive can be restored without its summary.
        do { summary = try repository.summary(of: name) } catch { summary = nil }
    }
}

/// Opens the store for a location.
package struct ArchiveStores: Sendable {
    package let configuration: NodeConfiguration?
    var lockWait: Duration?
    var passed: @Sendable (BackupStep) -> Void = { _ in }
    /// A recovery kit's variables for rclone.
    var credentials: [String: String] = [:]

    package var settings: NodeConfiguration.Backup { configuration?.backup ?? NodeConfiguration.Backup() }

    package func open(_ location: String) throws(BastionError) -> any ArchiveStore {
        switch try BackupLocation(parsing: location) {
        case .remote(let remote):
            return RemoteStore(rclone: Rclone(remote: remote, configurationFile: settings.rcloneConfiguration, credentials: credentials))
        case .directory(let path):
            var repository = BackupRepository(directory: path, reload: StateReloading.reload) { [passed] in passed(.repository($0)) }
            repository.requireMount = settings.requiresMount
            repository.newDirectoryOwner = configuration?.postgresql?.dataDirectory ?? configuration?.raft.dataDirectory
            return DirectoryStore(repository: repository, lockWait: lockWait ?? settings.lockWait)
        case .standardStream:
            throw BastionError(.usage, "only `backup create` takes --dir -", hint: "to read standard input, give - as the backup")
        }
    }

    /// The location of `--dir`; without it, `backup.dir` and those of `backup.copy_to`.
    func searched(for location: String?) throws(BastionError) -> [any ArchiveStore] {
        try (location.map { [$0] } ?? [settings.directory] + settings.copyTo.filter { $0 != settings.directory }).map(open)
    }
}
