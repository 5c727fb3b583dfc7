import ClusterModel

/// The WAL segments of one database cluster in one repository.
struct ArchivedSegments: Sendable {
    /// When each was archived, in seconds since 1970, by the last eight digits of its name.
    typealias Directory = [UInt32: Int64]

    /// By the first sixteen digits, after which pgBackRest names its directories.
    private var directories: [UInt64: Directory] = [:]

    mutating func add(_ files: Directory, in name: String) {
        guard let key = UInt64(name, radix: 16) else { return }
        directories[key] = directories[key].map { $0.merging(files, uniquingKeysWith: min) } ?? files
    }

    /// nil if the repository lacks it.
    func time(of segment: WALSegment, segmentBytes: UInt64) -> Int64? {
        let (high, low): (UInt32, UInt32) = segment.parts(segmentBytes: segmentBytes)
        return directories[UInt64(segment.timeline.rawValue) << 32 | UInt64(high)]?[low]
    }

    /// The number after that of the timeline's last segment; 0 if it has none.
    func end(of timeline: TimelineID, segmentBytes: UInt64) -> UInt64 {
        directories.filter { $0.key >> 32 == UInt64(timeline.rawValue) }.compactMap { (key: UInt64, files: Directory) -> UInt64? in
            guard let low = files.keys.max() else { return nil }
            return WALSegment(timeline: timeline, high: UInt32(truncatingIfNeeded: key), low: low, segmentBytes: segmentBytes).number + 1
        }.max() ?? 0
    }
}
