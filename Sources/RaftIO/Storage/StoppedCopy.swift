import CLinux
import ClusterModel
import Glibc
import Host

/// A private copy of the small files of a stopped Raft directory; its snapshots are read where they are.
struct StoppedCopy {
    private static let files = ["stable.db", "stable.db-wal", "raft.db", "raft.db-wal", "commits", "committed"]
    private static let pieceBytes = 1 << 20

    let path: String
    private let original: String

    init(of directory: String) throws(BastionError) {
        original = directory
        let bytes: Int = StoppedCopy.files.reduce(StoppedCopy.pieceBytes) { $0 + (FileStatus(of: "\(directory)/\($1)")?.size ?? 0) }
        let base: String = TemporaryPlace.choose(bytes: UInt64(bytes))
        guard let made = FileEntry.makeTemporaryDirectory(prefix: "\(base)/pgbastion-stopped-") else {
            throw StoreFiles.failure("could not create a directory in", base)
        }
        path = made
        do throws(BastionError) {
            for name in StoppedCopy.files { try copy(name) }
            guard let absolute = Paths.canonical("\(directory)/snapshots") else {
                if errno == ENOENT { return }
                throw StoreFiles.failure("could not examine", "\(directory)/snapshots")
            }
            guard FileEntry("\(path)/snapshots").makeSymbolicLink(to: absolute) else {
                throw StoreFiles.failure("could not create", "\(path)/snapshots")
            }
        } catch {
            remove()
            throw error
        }
    }

    func remove() {
        FileEntry("\(path)/snapshots").delete()
        for name in StoppedCopy.files + ["LOCK", "stable.db-shm", "raft.db-shm"] { FileEntry("\(path)/\(name)").delete() }
        FileEntry(path).deleteEmptyDirectory()
    }

    /// The error with the name of the directory that was copied.
    func named(_ error: BastionError) -> BastionError {
        var named = error
        named.message = error.message.replacing(path, with: original)
        named.detail = error.detail?.replacing(path, with: original)
        return named
    }

    /// A missing file is left for the reader to miss.
    private func copy(_ name: String) throws(BastionError) {
        let (from, to) = ("\(original)/\(name)", "\(path)/\(name)")
        guard let source = OpenFile(from) else {
            if errno == ENOENT { return }
            throw StoreFiles.failure("could not open", from)
        }
        guard let target = OpenFile(to, flags: O_WRONLY | O_CREAT | O_EXCL) else { throw StoreFiles.failure("could not create", to) }
        while true {
            guard let piece = source.read(limit: StoppedCopy.pieceBytes) else { throw StoreFiles.failure("could not read", from) }
            if piece.isEmpty { return }
            guard target.write(piece) else { throw StoreFiles.failure("could not write", to) }
        }
    }
}
