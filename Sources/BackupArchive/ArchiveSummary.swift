import ClusterModel
import FoundationEssentials

/// `ARCHIVE.json`, next to an encrypted or off-site archive: lets `list` and retention work without decrypting or downloading it.
package struct ArchiveSummary: Codable, Sendable {
    /// Size and checksum of the stored file, after encryption.
    package let size: Int64
    package let sha256: String
    /// Without labels and redacted settings, since a summary is never encrypted.
    package private(set) var manifest: BackupManifest

    package init(of file: ArchiveFile, manifest: BackupManifest) throws(BastionError) {
        size = file.size
        sha256 = try file.sha256()
        self.manifest = manifest
        self.manifest.labels = [:]
        self.manifest.secrets.redacted = []
    }

    /// - Throws: `.integrity` if the file is missing or malformed.
    init(path: String) throws(BastionError) {
        do {
            let file = try ArchiveFile(path: path)
            let bytes = try file.bytes(at: 0, count: Int(min(file.size, BackupManifest.maximumBytes)))
            self = try JSONDecoder().decode(ArchiveSummary.self, from: Data(bytes))
            try manifest.validate()
        } catch {
            throw BastionError(.integrity, "the summary file of the backup is missing or malformed")
        }
    }
}
