import BackupArchive
import CLinux
import ClusterModel
import Glibc
import Host
import Synchronization

/// The backup location `-`.
enum StandardStreams {
    /// Limit: well above an archive of the largest state.
    private static let maximumInputBytes: Int = 1 << 30
    /// A restore opens its archive twice, for the plan and for the run.
    private static let input: Mutex<ArchiveFile?> = Mutex(nil)

    static func readArchive() throws(BastionError) -> ArchiveFile {
        if let file = input.withLock({ $0 }) { return file }
        guard isatty(STDIN_FILENO) == 0 else { throw BastionError(.usage, "cannot read a backup from a terminal") }
        let staging = try StagingDirectory()
        defer { staging.delete() }
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 16, alignment: 16)
        defer { buffer.deallocate() }
        let file = try staging.createFile(named: "standard-input") { (sink) throws(BastionError) in
            var total = 0
            while case let count = read(STDIN_FILENO, buffer.baseAddress, buffer.count), count != 0 {
                if count < 0, errno == EINTR { continue }
                guard count > 0 else { throw BastionError(.io, "could not read standard input", detail: SystemError.last.text) }
                total += count
                guard total <= maximumInputBytes else { throw BastionError(.invalidData, "standard input is too large for a backup") }
                try sink(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
            }
        }
        input.withLock { $0 = file }
        return file
    }

    package static func write(archive: ArchiveFile) throws(BastionError) {
        try archive.readAll { (piece) throws(BastionError) in
            guard pgb_write_all(STDOUT_FILENO, piece.baseAddress, piece.count) == 0 else { throw writeFailure() }
        }
        // A redirection to a file is flushed; a pipe cannot be.
        guard fsync(STDOUT_FILENO) == 0 || errno == EINVAL || errno == EROFS else { throw writeFailure() }
    }

    private static func writeFailure() -> BastionError {
        BastionError(.io, "could not write the backup to standard output", detail: SystemError.last.text)
    }
}
