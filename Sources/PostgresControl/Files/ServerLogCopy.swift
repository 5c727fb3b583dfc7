import ClusterModel
import Glibc
import Host

/// AG19: the end of a server's log, kept because `pg_rewind` replaces a log inside the data directory with the source's.
enum ServerLogCopy {
    private struct LogFile {
        let name: String
        let bytes: Int
        let modifiedAt: Int
    }

    /// Limit: with `maximumFileBytes`, 32 MiB in all.
    private static let maximumFiles: Int = 8
    private static let maximumFileBytes: Int = 4 << 20
    /// Limit: the copy takes at most a tenth of the free space, because Raft may need the same disk.
    private static let freeSpaceDivisor: UInt64 = 10

    /// Saves the ends of the newest files.
    ///
    /// - Parameter freeBytes: Of the disk that takes the copy.
    static func save(from logDirectory: String, to directory: String, freeBytes: UInt64) throws(BastionError) {
        let files: [LogFile] = try ServerLogCopy.newestFiles(in: logDirectory)
        var remainingBytes: Int = Int(clamping: freeBytes / ServerLogCopy.freeSpaceDivisor)
        guard !files.isEmpty, remainingBytes > 0 else { return }
        try DurableFiles.makeDirectory(directory)
        for file in files where remainingBytes > 0 {
            let count: Int = min(file.bytes, ServerLogCopy.maximumFileBytes, remainingBytes)
            let end: [UInt8] = try ServerLogCopy.read(path: logDirectory + "/" + file.name, offset: file.bytes - count, count: count)
            try DurableFiles.write(end, to: directory + "/" + file.name)
            remainingBytes -= count
        }
    }

    /// Newest first, without empty or unreadable files.
    private static func newestFiles(in logDirectory: String) throws(BastionError) -> [LogFile] {
        var files: [LogFile] = []
        for name in try Files.list(logDirectory) ?? [] {
            let path: String = logDirectory + "/" + name
            guard let status = FileStatus(ofEntry: path), status.kind == .file, status.size > 0, Files.isReadable(path) else { continue }
            files.append(LogFile(name: name, bytes: status.size, modifiedAt: status.modified.tv_sec))
        }
        return Array(files.sorted { ($0.modifiedAt, $0.name) > ($1.modifiedAt, $1.name) }.prefix(maximumFiles))
    }

    private static func read(path: String, offset: Int, count: Int) throws(BastionError) -> [UInt8] {
        guard let bytes = OpenFile(path, flags: O_RDONLY | O_NOFOLLOW)?.read(count: count, at: offset) else {
            throw DurableFiles.failure("could not read", path)
        }
        return bytes
    }
}
