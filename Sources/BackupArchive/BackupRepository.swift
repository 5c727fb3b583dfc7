import CLinux
import ClusterModel
import Digests
import Glibc
import Host

/// The directory `backup.dir`: a flat folder of archives, each with its sidecar.
///
/// Whatever the name of a file, what it is comes from its manifest. A reader sees the old archives or a complete new one,
/// whenever the writer dies.
package struct BackupRepository: Sendable {
    /// The points of the write protocol at which a crash is tested.
    package enum Step: String, Sendable, CaseIterable, Codable {
        case locked, preflight, partialWritten, verified, renamed, directorySynced, sealed, linked
        case archiveRemoved, sidecarRemoved, removalSynced
    }

    package enum Status: String, Sendable { case good, unsealed, damaged, unreadable, quarantined }

    package struct Entry: Sendable {
        package var name: String
        package var status: Status
        package var size: Int64
        package var sha256: String?
        /// Nil when it cannot be read.
        package var manifest: BackupManifest?
        package var isPinned: Bool

        package init(name: String, status: Status, size: Int64, sha256: String?, manifest: BackupManifest?, isPinned: Bool) {
            (self.name, self.status, self.size) = (name, status, size)
            (self.sha256, self.manifest, self.isPinned) = (sha256, manifest, isPinned)
        }
    }

    static let latestName = "latest.tar.gz"
    static let suffix = ".tar.gz"

    package let directory: String
    /// Whether a directory on the file system of `/` is refused: the mount for backups is missing then.
    package var requireMount = false
    /// A directory made by root belongs to the owner of this path, the service user's.
    package var newDirectoryOwner: String?
    let verifier: ArchiveVerifier
    let passed: @Sendable (Step) -> Void

    package init(directory: String, reload: @escaping StateReload, passed: @escaping @Sendable (Step) -> Void = { _ in }) {
        self.directory = directory
        verifier = ArchiveVerifier(reload: reload)
        self.passed = passed
    }

    func path(_ name: String) -> String { "\(directory)/\(name)" }

    /// R17. The kernel frees the lock when the process ends.
    package typealias Lock = FileLock

    /// Does not wait: whoever wants to wait tries again.
    /// - Throws: `.locked` when another process has it.
    package func lock() throws(BastionError) -> Lock {
        try createDirectory()
        guard let lock = FileLock(path: path(".lock")) else {
            guard errno == EWOULDBLOCK else { throw notLocked() }
            throw BastionError(.locked, "backup directory \"\(directory)\" is used by another backup or prune")
        }
        if geteuid() == 0, let owner = FileOwner(of: directory), owner.user != 0 { lock.file.setOwner(owner) }
        passed(.locked)
        return lock
    }

    private func notLocked() -> BastionError {
        let isForeign = errno == EACCES
        var error = DurableFiles.failure("could not lock", path(".lock"))
        if isForeign { error.hint = "as root: chown --reference=\(directory) \(path(".lock"))" }
        return error
    }

    /// Parents are made as well; only the directory itself is private.
    private func createDirectory() throws(BastionError) {
        if !FileEntry(directory).makeDirectory(mode: 0o700) {
            if errno == EEXIST { return }
            guard errno == ENOENT else { throw notCreated(directory) }
            var parent = directory.hasPrefix("/") ? "" : "."
            for part in directory.split(separator: "/").dropLast() {
                parent += "/" + part
                guard FileEntry(parent).makeDirectory(mode: 0o755) || errno == EEXIST else { throw notCreated(parent) }
            }
            guard FileEntry(directory).makeDirectory(mode: 0o700) || errno == EEXIST else { throw notCreated(directory) }
        }
        guard geteuid() == 0, let owner = newDirectoryOwner.flatMap({ FileOwner(of: $0) }) else { return }
        guard FileEntry(directory).setOwner(owner) else { throw DurableFiles.failure("could not give away", directory) }
    }

    private func notCreated(_ path: String) -> BastionError {
        var error = DurableFiles.failure("could not create directory", path)
        error.hint = "create it for the service user, or choose another with backup.dir or --dir"
        return error
    }

    func names() throws(BastionError) -> [String] {
        guard let names = try Files.list(directory) else { throw BastionError(.notFound, "there is no backup directory \"\(directory)\"") }
        return names
    }

    // MARK: reading

    /// Every archive in the directory, by name. Files that are no archives of ours are left out (R2).
    package func list() throws(BastionError) -> [Entry] {
        var entries: [Entry] = []
        for name in try names() where ArchiveName.isListed(name) {
            if let entry = try entry(name) { entries.append(entry) }
        }
        return entries
    }

    /// Nil for a link, a folder, or a file that is not one of ours.
    private func entry(_ name: String) throws(BastionError) -> Entry? {
        let file: ArchiveFile
        do throws(BastionError) {
            file = try ArchiveFile(path: path(name))
        } catch {
            // Another process may have removed it since the directory was read.
            guard [.invalidData, .notFound].contains(error.code) else { throw error }
            return nil
        }
        var entry = Entry(
            name: name, status: .good, size: file.size, sha256: nil, manifest: nil, isPinned: Files.isReachable(path(name + ".keep")))
        do throws(BastionError) {
            entry.manifest = ArchiveName.isEncrypted(name) ? try summary(of: name).manifest : try ArchiveReader.manifest(file)
        } catch {
            guard [.integrity, .invalidData].contains(error.code) else { throw error }
            // Damage can hide what a file is: with a sidecar of ours that tells another hash it is no foreign file (R2).
            if error.code == .invalidData {
                guard let told = try sidecar(of: name), told != "malformed", try file.sha256() != told else { return nil }
            }
            entry.status = .unreadable
        }
        let sealed = try sidecar(of: name)
        let hash = try file.sha256()
        entry.sha256 = hash
        if name.hasSuffix(".quarantine") {
            entry.status = .quarantined
        } else if entry.manifest != nil {
            entry.status = sealed == nil ? .unsealed : sealed == hash ? .good : .damaged
        }
        return entry
    }

    /// - Throws: `.integrity` if the summary file is missing or malformed.
    package func summary(of name: String) throws(BastionError) -> ArchiveSummary {
        try ArchiveSummary(path: path(name + ArchiveName.summarySuffix))
    }

    /// The hash in the sidecar; nil without one. A sidecar of another form counts as a wrong hash.
    package func sidecar(of name: String) throws(BastionError) -> String? {
        let file: ArchiveFile
        do throws(BastionError) {
            file = try ArchiveFile(path: path(name + ".sha256"))
        } catch {
            guard error.code == .notFound else { throw error }
            return nil
        }
        let line = String(decoding: try file.bytes(at: 0, count: 4_096), as: UTF8.self)
        let hash = String(line.prefix(64))
        return line == "\(hash)  \(name)\n" && Hexadecimal.isSHA256(hash) ? hash : "malformed"
    }

    package func verify(_ name: String, level: ArchiveVerifier.Level) throws(BastionError) -> ArchiveVerifier.Report {
        try verifier.verify(try ArchiveFile(path: path(name)), sealed: try sidecar(of: name), level: level)
    }

    func newest(of clusterName: String, in entries: [Entry]) -> Entry? {
        entries.filter { ArchiveSelector.newest(until: nil).matches($0, clusterName: clusterName) }.min { $0.isNewer(than: $1) }
    }
}

extension BackupRepository.Entry {
    /// As retention sees it; nil for an archive whose manifest cannot be read.
    package var retained: RetentionPolicy.Archive? {
        manifest.map {
            RetentionPolicy.Archive(
                name: name, clusterID: $0.cluster.id, series: $0.series, epoch: $0.cluster.epoch, index: $0.raft.index,
                createdAt: $0.createdAt, isGood: status == .good, isPinned: isPinned)
        }
    }
}
