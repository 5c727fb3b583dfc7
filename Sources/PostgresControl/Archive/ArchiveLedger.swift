import ClusterModel
import Host

/// The file with the last `ArchiveProgress` that this node knows.
struct ArchiveLedger: Sendable {
    private let path: String
    private var cached: (stamp: FileStamp, progress: ArchiveProgress?)?

    init(input: PostgresSettingsInput) { path = input.ownDirectory + "/archive-progress.json" }

    /// nil if there is none, or it is damaged.
    func read() -> ArchiveProgress? {
        guard let text = Files.text(of: path) else { return nil }
        do {
            let progress: ArchiveProgress = try OwnJSON.decode(ArchiveProgress.self, text, path)
            return (1 << 20...1 << 30).contains(progress.segmentBytes) && progress.nextSegment < 1 << 34 ? progress : nil
        } catch {
            return nil
        }
    }

    /// For the facts, which are read many times a second.
    mutating func readIfChanged() -> ArchiveProgress? {
        guard let stamp = FileStamp(path) else { return nil }
        if cached?.stamp != stamp { cached = (stamp, read()) }
        return cached?.progress
    }

    /// nil deletes the file.
    func write(_ progress: ArchiveProgress?) throws(BastionError) {
        if let progress { return try DurableFiles.update(try OwnJSON.encode(progress, path), at: path) }
        if Files.exists(path) { try DurableFiles.remove(path) }
    }
}
