/// D59: whether PostgreSQL's search for the latest timeline of the WAL archive ends on this server's timeline.
package struct ArchiveTimelines: Sendable, Codable, Hashable {
    /// The server's.
    package var timeline: TimelineID
    /// Numbers up to `timeline` without a history file, highest first. Recovery stops before the lowest.
    package var gaps: [TimelineID] = []
    /// Numbers from `timeline` on whose history file another server wrote. Recovery follows the highest.
    package var foreign: [TimelineID] = []
    /// Why the archive could not be checked; nil if it was.
    package var error: String?
    /// The server's history skips a number, so that `error` may hide a gap.
    package var skipsNumbers: Bool = false

    package init(timeline: TimelineID) { self.timeline = timeline }
}
