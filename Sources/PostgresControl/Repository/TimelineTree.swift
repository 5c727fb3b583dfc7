import ClusterModel

/// The timelines of a WAL archive: where each left its parent, and when it was live. Times are seconds since 1970.
struct TimelineTree: Sendable {
    private struct Fork: Sendable {
        var parent: TimelineSwitch
        /// A recovery to a target, which abandons the rest of the parent. Any other promotion continues it.
        var goesBack: Bool
    }

    private var forks: [TimelineID: Fork] = [:]
    /// The earliest sign of each timeline.
    private var seenAt: [TimelineID: Int64] = [:]
    /// The last segment of each timeline that has WAL. Its position is its name without the timeline.
    private var ends: [TimelineID: (position: String, archivedAt: Int64)] = [:]

    /// What PostgreSQL calls `latest`.
    var newest: TimelineID? { (Array(seenAt.keys) + ends.keys).max() }

    func hasHistory(of timeline: TimelineID) -> Bool { forks[timeline] != nil }

    /// A placeholder adds nothing.
    mutating func add(historyFile text: String, of timeline: TimelineID) {
        var child: TimelineID = timeline
        for line in text.split(whereSeparator: \.isNewline).reversed() {
            guard let parent = TimelineHistoryFile.parse(String(line)).first, parent.timeline < child else { continue }
            if forks[child] == nil { forks[child] = Fork(parent: parent, goesBack: !line.contains("no recovery target")) }
            child = parent.timeline
        }
    }

    mutating func note(timeline: TimelineID, existedAt time: Int64) {
        for known in path(to: timeline).history.map(\.timeline) + [timeline] { seenAt[known] = min(time, seenAt[known] ?? time) }
    }

    mutating func note(segment name: String, of timeline: TimelineID, archivedAt time: Int64) {
        let position = String(name.prefix(24).suffix(16))
        if position > ends[timeline]?.position ?? "" { ends[timeline] = (position, time) }
    }

    func path(to timeline: TimelineID) -> RecoveryPath {
        let steps = sequence(first: timeline) { forks[$0]?.parent.timeline }
        return RecoveryPath(timeline: timeline, history: steps.compactMap { forks[$0]?.parent }.reversed())
    }

    /// The timeline that a recovery to `time` follows: the one that was live then, or the last that continues it.
    ///
    /// Safety: file times may be too late, for example in a copy of the repository. That selects an older timeline, on which the
    /// recovery fails unless it has a commit after `time`.
    func timeline(liveAt time: Int64) throws(BastionError) -> TimelineID? {
        let begun: [TimelineID] = ends.keys.filter { seenAt[$0] ?? .max <= time }.sorted()
        guard let live = begun.last ?? ends.keys.min() else { return newest }
        let rivals: [TimelineID] = begun.dropLast().filter { other in
            guard let end = ends[other], end.archivedAt > time else { return false }
            // A former primary archives its last WAL when it returns, but the timeline of its successor is the longer one.
            return continued(by: live).last != continued(by: other).last || end.position > ends[live]?.position ?? ""
        }
        guard rivals.isEmpty else { throw ambiguity(among: rivals + [live]) }
        return forks.keys.filter { continued(by: $0).contains(live) }.max() ?? live
    }

    /// The last timeline of each history, and since when that history is live. Each recovery to a target begins one.
    ///
    /// - Parameter present: It ends its history, even if another server has continued that on a higher number.
    func histories(including present: TimelineID?) -> [(timeline: TimelineID, since: Int64)] {
        var last: [TimelineID: TimelineID] = [:]
        for timeline in Set(Array(seenAt.keys) + ends.keys).sorted() + [present].compactMap(\.self) {
            last[continued(by: timeline).last ?? timeline] = timeline
        }
        return last.sorted { $0.key < $1.key }.map { (timeline: $0.value, since: forks[$0.key] == nil ? .min : seenAt[$0.key] ?? .max) }
    }

    /// Safety: a backup of another history, taken after the newest timeline began, shows that this history went on.
    func requireNoRival(among backups: [BackupStanza.Backup]) throws(BastionError) {
        guard let newest, let begin = seenAt[newest] else { return }
        let path: RecoveryPath = path(to: newest)
        guard let rival = backups.last(where: { $0.startedAt > begin && !path.isReachable(from: $0) })?.end else { return }
        throw ambiguity(among: [rival.timeline, newest])
    }

    /// `timeline`, and its ancestors back to the last recovery to a target.
    private func continued(by timeline: TimelineID) -> [TimelineID] {
        Array(sequence(first: timeline) { child in forks[child].flatMap { $0.goesBack ? nil : $0.parent.timeline } })
    }

    private func ambiguity(among candidates: [TimelineID]) -> BastionError {
        let descriptions: [String] = candidates.map { timeline in
            let fork: String = forks[timeline].map { ", which left \($0.parent.timeline) at \($0.parent.switchPoint)," } ?? ""
            let times: [String] = [seenAt[timeline], ends[timeline]?.archivedAt].map { $0.map { "\(WallTime(seconds: $0))" } ?? "-" }
            return "timeline \(timeline)\(fork) was archived from \(times[0]) to \(times[1])"
        }
        return BastionError(
            .preconditionFailed, "cannot choose a timeline: the WAL archive has more than one history at the target",
            detail: descriptions.joined(separator: "; "),
            hint: "a test restore may have archived its own timeline: name the cluster's (\(RecoveryFailure.timelineOptions)), "
                + "which leaves out the other's commits")
    }
}
