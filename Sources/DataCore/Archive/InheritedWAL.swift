/// D46: finds, with few lookups, the segments of its predecessor that a new primary has to archive.
///
/// Names of WAL files have a fixed width, so they sort by timeline and position.
package struct InheritedWAL: Sendable {
    /// The complete segments of the parent timeline.
    private let segments: [String]
    /// Where the first missing segment may be. An archiver goes from the oldest to the newest, so all before it are there.
    private var candidates: Range<Int>

    /// - Parameter forkSegment: The segment of the parent timeline in which the promotion happened.
    package init(files: [String], forkSegment: String) {
        let parent: Substring = forkSegment.prefix(8)
        segments = files.sorted().filter { ArchiveBacklog.isSegment(name: $0) && $0.hasPrefix(parent) && $0 < forkSegment }
        candidates = segments.indices
    }

    /// nil when `missing` is final.
    package var nextLookup: String? { candidates.isEmpty ? nil : segments[middle] }

    package var missing: [String] { Array(segments[candidates.upperBound...]) }

    /// The answer for `nextLookup`.
    package mutating func record(lookup: ArchiveLookupResult) {
        guard !candidates.isEmpty else { return }
        candidates = lookup == .nothing ? candidates.lowerBound..<middle : (middle + 1)..<candidates.upperBound
    }

    private var middle: Int { (candidates.lowerBound + candidates.upperBound) / 2 }
}
