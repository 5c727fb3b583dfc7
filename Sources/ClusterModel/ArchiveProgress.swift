/// D46: how far a primary's WAL is in the archive. Every data node stores its primary's last one, so a successor knows where to continue.
package struct ArchiveProgress: Sendable, Codable, Hashable {
    /// Limit: of the timeline history, which every report carries.
    private static let maximumSwitches: Int = 16

    /// The node that reported it.
    package var primary: String
    package var systemIdentifier: UInt64
    package var major: Int
    package var timeline: TimelineID
    /// The newest switches of `timeline`, oldest first.
    package var history: [TimelineSwitch]
    package var segmentBytes: UInt64
    /// The number of the first segment that may still have to be archived. Earlier ones are in the archive, or in `gap`.
    package var nextSegment: UInt64
    /// Nothing is known of the segments before this one, because their primary left no record.
    package var firstSegment: UInt64?
    /// Segments that a primary could neither archive nor find in the archive, and that no base backup has made dispensable.
    package var gap: Range<UInt64>?
    /// No base backup has been taken since a major upgrade; nil otherwise.
    package var awaitsBackupAfterUpgrade: Bool?
    /// No base backup has been taken since a primary served without archiving; nil otherwise.
    package var wasInterrupted: Bool?
    /// The primary's pgBackRest lists a backup of this cluster; nil otherwise.
    package var listsBackups: Bool?

    /// Of a primary that has archived all its complete segments.
    package init(primary: String, server: ServerFacts, segmentBytes: UInt64) {
        self.primary = primary
        self.segmentBytes = segmentBytes
        systemIdentifier = server.systemIdentifier
        major = server.versionNumber / 10_000
        timeline = server.timeline
        history = Array(server.history.suffix(Self.maximumSwitches))
        nextSegment = (server.flushLSN ?? .zero).rawValue / segmentBytes
    }

    /// Replicas retain WAL from here on.
    package var firstUnarchived: LSN { LSN(nextSegment * segmentBytes) }

    /// The file from which recovery to `timeline` reads this segment.
    package func name(segment: UInt64) -> String {
        WALSegment(number: segment, towards: timeline, history: history, segmentBytes: segmentBytes).name(segmentBytes: segmentBytes)
    }

    /// nil unless recovery to `timeline` reads a segment of this name.
    package func segment(named name: String) -> UInt64? {
        guard let segment = WALSegment(name: name, segmentBytes: segmentBytes)?.number else { return nil }
        return self.name(segment: segment) == name ? segment : nil
    }

    /// Why the base backups do not lead to the present; nil if they do.
    package var problem: String? {
        let remedy: String = "take a base backup, with pgBackRest by `pgbastion backup --data`"
        if awaitsBackupAfterUpgrade == true { return "the WAL archive has no base backup since the major upgrade; \(remedy)" }
        if wasInterrupted == true { return "the WAL archive has a gap from the time when the primary did not archive; \(remedy)" }
        guard let gap, let last = gap.last else { return nil }
        return "the WAL archive has a gap from \(name(segment: gap.lowerBound)) to \(name(segment: last)), "
            + "so older base backups cannot be recovered beyond it; \(remedy)"
    }
}
