import ClusterModel

/// The backup from which a restore starts, and the timeline that it follows.
struct BackupChoice: Sendable, Equatable {
    /// nil if no backup precedes the target. The restore itself says best why.
    var label: String?
    /// As `RestorePlan.timeline`.
    var timeline: String

    /// The newest backup from which the target can be reached, in the first repository that has one.
    init(plan: RestorePlan, stanza: BackupStanza, tree: TimelineTree) throws(BastionError) {
        (label, timeline) = (plan.backup, plan.timeline)
        let backups: [BackupStanza.Backup] = stanza.repositories.flatMap { $0.backups.reversed() }
        var followed: TimelineID? = UInt32(plan.timeline).map { TimelineID($0) }
        if plan.timeline == "latest" {
            if let time = plan.target.time {
                followed = try tree.timeline(liveAt: time.seconds)
                if let followed, followed != tree.newest { timeline = "\(followed)" }
            } else {
                try tree.requireNoRival(among: backups)
                followed = tree.newest
            }
        }
        let earlier: [BackupStanza.Backup] = backups.filter { $0.precedes(plan.target) }
        guard label == nil else { return }
        guard !earlier.isEmpty else {
            // Safety: pgBackRest would restore one of those, with its tablespaces in their original locations.
            guard stanza.hasOtherBackups else { return }
            throw BastionError(
                .notFound, "cannot restore to \(plan.target.text): the stanza has no backup of this cluster before it",
                detail: "it has backups of another cluster, or of another major version",
                hint: "correct the stanza or the target, or use a state backup from the time of those data")
        }
        let path: RecoveryPath? = followed.map(tree.path(to:))
        label = earlier.first { path?.isReachable(from: $0) ?? true }?.label
        guard label == nil, let followed else { return }
        let others: [TimelineID] = Set(earlier.compactMap(\.end?.timeline)).sorted()
        throw BastionError(
            .notFound, "cannot restore to \(plan.target.text): no backup before it is in the history of timeline \(followed)",
            detail: "there are backups on timeline " + others.map(\.description).joined(separator: ", "),
            hint: "name one of these timelines (\(RecoveryFailure.timelineOptions)), which leaves out the commits of timeline \(followed)")
    }
}
