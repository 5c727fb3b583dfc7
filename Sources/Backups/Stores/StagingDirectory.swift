import BackupArchive
import CLinux
import ClusterModel
import Glibc
import Host
import PostgresControl

/// A private temporary directory for files exchanged with rclone and age. An `ArchiveFile` stays readable after `delete()`.
struct StagingDirectory: Sendable {
    package let path: String

    static var parent: String { TemporaryPlace.choose() }

    package init(parent: String = Self.parent) throws(BastionError) {
        guard let path = FileEntry.makeTemporaryDirectory(prefix: "\(parent)/pgbastion-backup-") else {
            throw Self.failure("create a temporary directory in \"\(parent)\"")
        }
        self.path = path
    }

    var repository: BackupRepository { BackupRepository(directory: path, reload: StateReloading.reload) }

    package func delete() { TreeDeleter.deleteTemporary(directory: path) }

    func createFile(named name: String, from fill: (ArchiveSink) throws(BastionError) -> Void) throws(BastionError) -> ArchiveFile {
        let target = "\(path)/\(name)"
        guard let file = OpenFile(creating: target) else { throw Self.failure("create \"\(target)\"") }
        try fill { (piece) throws(BastionError) in
            guard file.write(piece) else { throw Self.failure("write \"\(target)\"") }
        }
        return try ArchiveFile(path: target)
    }

    private static func failure(_ action: String) -> BastionError {
        BastionError(
            .io, "could not \(action)", detail: SystemError.last.text, hint: "set TMPDIR to a directory with free space")
    }
}
