import BackupArchive
import CLinux
import ClusterModel
import Glibc
import PostgresControl

/// A private temporary directory for files exchanged with rclone and age. An `ArchiveFile` stays readable after `delete()`.
struct StagingDirectory: Sendable {
    let path: String

    static var parent: String { ExternalTool.variable("TMPDIR").flatMap { $0.hasPrefix("/") ? $0 : nil } ?? "/tmp" }

    init() throws(BastionError) {
        var template = Array("\(Self.parent)/pgbastion-backup-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw Self.failure("create a temporary directory in \"\(Self.parent)\"") }
        path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    var repository: BackupRepository { BackupRepository(directory: path, reload: StateReloading.reload) }

    func delete() { TreeDeleter.deleteTemporary(directory: path) }

    func createFile(named name: String, from fill: (ArchiveSink) throws(BastionError) -> Void) throws(BastionError) -> ArchiveFile {
        let target = "\(path)/\(name)"
        let descriptor = pgb_create_file(target, 0o600)
        guard descriptor >= 0 else { throw Self.failure("create \"\(target)\"") }
        defer { close(descriptor) }
        try fill { (piece) throws(BastionError) in
            guard pgb_write_all(descriptor, piece.baseAddress, piece.count) == 0 else { throw Self.failure("write \"\(target)\"") }
        }
        return try ArchiveFile(path: target)
    }

    private static func failure(_ action: String) -> BastionError {
        BastionError(
            .io, "could not \(action)", detail: String(cString: strerror(errno)), hint: "set TMPDIR to a directory with free space")
    }
}
