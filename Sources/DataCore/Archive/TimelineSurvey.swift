import ClusterModel

/// D59: finds the history files that a WAL archive lacks below a server's timeline, and decides in which order they are archived.
///
/// PostgreSQL follows the last of an unbroken sequence of history files, and fails if that is a placeholder. Filled from the top,
/// the sequence ends on a real timeline at every instant.
package struct TimelineSurvey: Sendable {
    package enum Lookup: Sendable, Hashable {
        case history(TimelineID)
        /// The last complete segment before a switch point.
        case segment(before: LSN)
    }

    /// Limit: `restore_command` cannot list files, so each number costs one call.
    package static let maximumDepth: UInt32 = 256

    private let lineage: Set<TimelineID>
    private let lowest: UInt32
    private var cursor: UInt32
    private var missing: [TimelineID] = []
    /// No backup in the archive is on a timeline below this one.
    private var floor: TimelineID = TimelineID(0)
    private var uncheckedSwitches: [TimelineSwitch]
    private let isWhole: Bool

    /// - Parameter verified: The archive is known to be complete up to this timeline.
    package init(timeline: TimelineID, history: [TimelineSwitch], verified: TimelineID?) {
        lineage = Set(history.map(\.timeline) + [timeline])
        lowest = max((verified?.rawValue ?? 1) + 1, timeline.rawValue - min(timeline.rawValue, TimelineSurvey.maximumDepth - 1))
        cursor = timeline.rawValue
        uncheckedSwitches = history
        isWhole = verified == nil
    }

    /// nil when `gaps` is final.
    package var nextLookup: Lookup? {
        guard cursor < lowest else { return .history(TimelineID(cursor)) }
        // Retention deletes the history files below the oldest backup, along with their WAL. Those are no gaps.
        guard missing.contains(where: { $0 <= floor }), let last = uncheckedSwitches.last(where: { $0.timeline < floor }) else {
            return nil
        }
        return .segment(before: last.switchPoint)
    }

    /// The answer for `nextLookup`. For a segment, only `.nothing` or not matters.
    package mutating func record(finding: TimelineSearch.Finding) {
        switch nextLookup {
        case .history(let number):
            cursor -= 1
            guard finding != .nothing else { return missing.append(number) }
            floor = isWhole && finding == .history && lineage.contains(number) ? number : TimelineID(0)
        case .segment:
            guard finding != .nothing, let parent = uncheckedSwitches.last(where: { $0.timeline < floor }) else {
                return uncheckedSwitches = []
            }
            floor = parent.timeline
        case nil: break
        }
    }

    /// In the order in which they must be archived.
    ///
    /// - Parameter parent: Numbers above it count even if the archive seems to have no use for them.
    package func gaps(above parent: TimelineID? = nil) -> [TimelineID] {
        missing.filter { $0 > min(floor, parent ?? floor) }
    }

    /// Whether the WAL of a new timeline must wait for history files besides its own, which PostgreSQL archives first.
    package static func holdsArchiver(promotingTo timeline: TimelineID, verified: TimelineID?) -> Bool {
        timeline > (verified ?? TimelineID(1)).next
    }
}
