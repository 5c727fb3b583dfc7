import ClusterModel
import Host

/// Finds out on which timeline a position lies, from the files of `pg_wal`.
struct TimelineLookup: Sendable {
    let directory: String
    let segments: [WALSegment]
    /// The timelines with a history file.
    private let histories: [TimelineID]

    init(directory: String, segmentBytes: UInt64) throws(BastionError) {
        self.directory = directory
        let names = try Files.list(directory) ?? []
        segments = names.compactMap { WALSegment(name: $0, segmentBytes: segmentBytes) }
        histories = names.compactMap(TimelineHistoryFile.timeline(ofFile:))
    }

    /// The timeline of a replica that has everything up to `position`, given one it has certainly reached.
    ///
    /// A segment of a newer timeline that descends from `reached` proves that the replica follows it; but up to its first
    /// own byte the data is still that of its parent, and a replica must not claim more (SE4).
    func timeline(at position: LSN, reached: TimelineID) throws(BastionError) -> TimelineID {
        var best = reached
        for candidate in Set(segments.map(\.timeline)).sorted(by: >) where candidate > reached {
            let parents = try TimelineHistoryFile.read(candidate, in: directory)
            if parents.contains(where: { $0.timeline == reached }) {
                best = candidate
                break
            }
        }
        while let parent = try TimelineHistoryFile.read(best, in: directory).last, position <= parent.switchPoint {
            best = parent.timeline
        }
        return best
    }

    /// The newest timeline above `reached`, if another one between the two is not among its ancestors. Only descendants of `reached`
    /// count, which excludes reservations.
    func blockedTimeline(after reached: TimelineID) throws(BastionError) -> TimelineID? {
        var newest: (timeline: TimelineID, ancestors: [TimelineID])?
        for candidate in histories.filter({ $0 > reached }).sorted(by: >) {
            let ancestors = try TimelineHistoryFile.read(candidate, in: directory).map(\.timeline)
            guard ancestors.contains(reached) else { continue }
            if let newest, !newest.ancestors.contains(candidate) { return newest.timeline }
            newest = newest ?? (candidate, ancestors)
        }
        return nil
    }

    /// The end of the last existing segment of `timeline`; nil when it has none.
    func lastSegment(of timeline: TimelineID) -> UInt64? {
        segments.filter { $0.timeline == timeline }.map(\.number).max()
    }
}
