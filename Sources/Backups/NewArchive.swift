import BackupArchive
import ClusterModel
import Glibc
import Host

/// The archive of one `backup create`, on its way to one or more locations. All of them get the same bytes.
package final class NewArchive {
    /// The archive verified and, if requested, encrypted, with its checksum and summary files in a temporary directory.
    struct Staged: Sendable {
        let directory: String
        let file: ArchiveFile
        let summary: ArchiveSummary
        let created: BackupRepository.Created
    }

    /// Before encryption.
    package let name: String
    private let spool: Spool
    private let recipients: [String]
    private var staging: StagingDirectory?
    private var cached: Staged?

    package init(name: String, spool: Spool, recipients: [String]) { (self.name, self.spool, self.recipients) = (name, spool, recipients) }

    deinit { staging?.delete() }

    var isEncrypted: Bool { !recipients.isEmpty }
    var storedSize: Int64 { cached?.file.size ?? spool.size }

    /// The unencrypted bytes.
    package func write(to sink: @escaping ArchiveSink) throws(BastionError) {
        try spool.forEach { (piece) throws(BastionError) in
            try piece.withUnsafeBytes { bytes in Result { () throws(BastionError) in try sink(bytes) } }.get()
        }
    }

    /// Full verification happens here, before encryption: a node with only the public key cannot do it later.
    func staged() async throws(BastionError) -> Staged {
        if let cached { return cached }
        staging?.delete()
        // Safety: until it is encrypted, the archive with its commands stays off the disks, unless memory has no room.
        let places: [String] = ["/dev/shm"] + TemporaryPlace.requested + TemporaryPlace.shared
        let parent: String = isEncrypted ? TemporaryPlace.choose(among: places, bytes: 3 * UInt64(spool.size)) : StagingDirectory.parent
        let staging = try StagingDirectory(parent: parent)
        self.staging = staging
        let repository = staging.repository
        var created: BackupRepository.Created
        do throws(BastionError) {
            created = try repository.create(named: name, holding: try repository.lock(), now: .now, write: write)
        } catch {
            // Its hint would name a file in the temporary directory.
            throw BastionError(error.code, error.message, detail: error.detail)
        }
        var file = try ArchiveFile(path: "\(staging.path)/\(name)")
        if isEncrypted {
            file = try await AgeEncryption.encrypt(file, to: recipients)
            FileEntry("\(staging.path)/\(name)").delete()
            created.name += ArchiveName.encryptedSuffix
        }
        let summary = try ArchiveSummary(of: file, manifest: created.manifest)
        created.sha256 = summary.sha256
        try repository.seal(created.name, summary.sha256)
        try DurableFiles.replace(try CanonicalJSON.encode(summary), at: file.path + ArchiveName.summarySuffix)
        let staged = Staged(directory: staging.path, file: file, summary: summary, created: created)
        cached = staged
        return staged
    }
}
