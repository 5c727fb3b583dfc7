/// D46: finds, with few lookups, the files of its predecessor that a new primary has to archive.
///
/// Names of WAL files have a fixed width, so they sort by timeline and position.
package struct InheritedWAL: Sendable {
    /// The complete segments of the parent timeline.
    private let segments: [String]
    /// Where the first missing segment may be. An archiver goes from the oldest to the newest, so all before it are there.
    private var candidates: Range<Int>
    private var uncheckedHistories: ArraySlice<String>
    private var missingHistories: [String] = []

    /// - Parameters:
    ///   - forkSegment: The segment of the parent timeline in which the promotion happened.
    ///   - currentSegment: Any segment of the new timeline.
    package init(files: [String], forkSegment: String, currentSegment: String) {
        let parent: Substring = forkSegment.prefix(8)
        let own: Substring = currentSegment.prefix(8)
        let names: [String] = files.sorted()
        segments = names.filter { ArchiveBacklog.isSegment(name: $0) && $0.hasPrefix(parent) && $0 < forkSegment }
        candidates = segments.indices
        // Recovery stops at the first missing history file, also of a number that was only reserved. The parent's counts too: a
        // point-in-time recovery began it without archiving.
        let histories: [String] = names.filter { $0.hasSuffix(".history") && ArchiveBacklog.isWALFile(name: $0) }
        uncheckedHistories = histories.filter { $0.prefix(8) >= parent && $0.prefix(8) < own }[...]
    }

    /// nil when `missing` is final.
    package var nextLookup: String? { candidates.isEmpty ? uncheckedHistories.first : segments[middle] }

    package var missing: [String] { segments[candidates.upperBound...] + missingHistories }

    /// The answer for `nextLookup`.
    package mutating func record(lookup: ArchiveLookupResult) {
        if !candidates.isEmpty {
            candidates = lookup == .nothing ? candidates.lowerBound..<middle : (middle + 1)..<candidates.upperBound
        } else if let name = uncheckedHistories.popFirst(), lookup == .nothing {
            missingHistories.append(name)
        }
    }

    private var middle: Int { (candidates.lowerBound + candidates.upperBound) / 2 }
}
