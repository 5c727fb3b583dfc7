import BackupArchive
import Backups
import CLinux
import ClusterModel
import Glibc
import Host
import LocalNode

/// `restore ARCHIVE --to DIR`: writes the members of a verified archive, each below a directory that we made (GD5).
struct ArchiveUnpacking {
    package let directory: String

    /// - Returns: The paths below the directory.
    package func unpack(_ source: VerifiedArchive) throws(BastionError) -> [String] {
        let writer = Writer(root: try openEmpty(), directory: directory)
        do throws(BastionError) {
            let facts = try ArchiveReader.read(source.file) { (path, piece) throws(BastionError) in try writer.take(path, piece) }
            guard facts.sha256 == source.sha256 else {
                throw refusal(.integrity, "integrity", "the backup changed while it was read", hint: "try again")
            }
            try writer.finish()
        } catch {
            writer.abandon()
            throw error
        }
        return writer.paths
    }

    private func openEmpty() throws(BastionError) -> OpenFile {
        if !FileEntry(directory).makeDirectory(mode: 0o700) {
            guard errno == EEXIST else { throw failure("create", directory) }
            guard Files.names(in: directory).isEmpty else {
                throw refusal(
                    .preconditionFailed, "not_empty", "the directory \"\(directory)\" is not empty",
                    hint: "specify a new or empty directory")
            }
        }
        guard let root = OpenFile(directory, flags: O_RDONLY | O_DIRECTORY | O_NOFOLLOW) else { throw failure("open", directory) }
        return root
    }

    fileprivate static func failed(_ action: String, _ path: String) -> BastionError {
        BastionError(.io, "could not \(action) \"\(path)\"", detail: SystemError.last.text)
    }
    private func failure(_ action: String, _ path: String) -> BastionError { ArchiveUnpacking.failed(action, path) }

    /// One member after the other; every name was checked against the closed set before it comes here.
    private final class Writer {
        let root: OpenFile
        let directory: String
        private(set) var paths: [String] = []
        private var folders: [String] = []
        private var current: OpenFile?

        init(root: OpenFile, directory: String) {
            self.root = root
            self.directory = directory
        }

        func take(_ path: String, _ piece: UnsafeRawBufferPointer) throws(BastionError) {
            if paths.last != path { try begin(path) }
            guard current?.write(piece) == true else {
                throw ArchiveUnpacking.failed("write", "\(directory)/\(path)")
            }
        }

        private func begin(_ path: String) throws(BastionError) {
            try finish()
            var parts = path.split(separator: "/").map(String.init)
            let name = parts.removeLast()
            var folder = root
            var below = ""
            for part in parts {
                below += (below.isEmpty ? "" : "/") + part
                if folder.makeSubdirectory(named: part) {
                    folders.append(below)
                } else if errno != EEXIST {
                    throw ArchiveUnpacking.failed("create", "\(directory)/\(below)")
                }
                guard let next = OpenFile(part, in: folder, flags: O_RDONLY | O_DIRECTORY) else {
                    throw ArchiveUnpacking.failed("open", "\(directory)/\(below)")
                }
                folder = next
            }
            current = OpenFile(name, in: folder, flags: O_WRONLY | O_CREAT | O_EXCL)
            guard current != nil else { throw ArchiveUnpacking.failed("create", "\(directory)/\(path)") }
            paths.append(path)
        }

        func finish() throws(BastionError) {
            defer { current = nil }
            guard current?.flushAndClose() ?? true else { throw ArchiveUnpacking.failed("fsync", "\(directory)/\(paths.last ?? "")") }
        }

        /// What was not verified to its end does not stay.
        func abandon() {
            current = nil
            for path in paths { root.deleteEntry(at: path, isDirectory: false) }
            for folder in folders.reversed() { root.deleteEntry(at: folder, isDirectory: true) }
        }
    }
}
