import ClusterModel

/// D46: which files of a WAL directory still have to be archived.
package struct ArchiveBacklog: Sendable {
    private let files: Set<String>
    private let statusFiles: Set<String>

    /// - Parameter statusFiles: The names in `archive_status`.
    package init(files: [String], statusFiles: [String]) {
        self.files = Set(files)
        self.statusFiles = Set(statusFiles)
    }

    /// Oldest first. A `.ready` file without its WAL file is an orphan, which PostgreSQL ignores too.
    package var ready: [String] { files.filter { statusFiles.contains($0 + ".ready") && ArchiveBacklog.isWALFile(name: $0) }.sorted() }

    /// What must reach the archive, or be set aside, before a rewind or a clone. Oldest first.
    ///
    /// - Parameter segment: A primary may have crashed between finishing it and marking it.
    package func waiting(lastCompleteSegment segment: String?) -> [String] {
        guard let segment, files.contains(segment), !statusFiles.contains(segment + ".done") else { return ready }
        return Set(ready + [segment]).sorted()
    }

    /// The segments of a new copy that must be marked `.done`. `pg_basebackup` does not mark the last one, which this server would
    /// archive again when it is promoted, and a command that refuses an existing file would fail for ever.
    package var segmentsNotDone: [String] {
        files.filter { ArchiveBacklog.isSegment(name: $0) && !statusFiles.contains($0 + ".done") }.sorted()
    }

    /// A segment or partial segment of an earlier timeline, which another server may have archived.
    package static func isInherited(name: String, byTimeline timeline: TimelineID) -> Bool {
        guard name.wholeMatch(of: /[0-9A-F]{24}(?:\.partial)?/) != nil, let own = UInt32(name.prefix(8), radix: 16) else { return false }
        return own < timeline.rawValue
    }

    /// A segment, a partial segment, a backup history file or a timeline history file.
    package static func isWALFile(name: String) -> Bool {
        name.wholeMatch(of: /[0-9A-F]{24}(?:\.partial|\.[0-9A-F]{8}\.backup)?|[0-9A-F]{8}\.history/) != nil
    }

    static func isSegment(name: String) -> Bool { name.utf8.count == 24 && name.allSatisfy { $0.isHexDigit && !$0.isLowercase } }
}
