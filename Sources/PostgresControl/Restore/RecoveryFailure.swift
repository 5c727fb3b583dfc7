import ClusterModel

/// Why an archive recovery failed, and what to do about it.
///
/// - Invariant: A hint names the way that keeps every commit first, and any other only with its condition and its cost.
struct RecoveryFailure {
    let settings: RecoverySettings
    /// The operator restored the files, so PostgreSQL's settings select the target.
    let isInPlace: Bool
    let node: String

    static let timelineOptions: String = "--target-timeline, postgresql.bootstrap.recovery_target_timeline"

    /// Safety: the newest commits are in a segment that is not archived yet.
    private static let pushFirst: String =
        "keep every old data directory, run `pgbastion archive push` on every node that still exists, and try again"
    private static let missingWALHint: String =
        "WAL from the time of the backup is missing: check restore_command; otherwise \(pushFirst), or use another backup"
    private static let hints: KeyValuePairs<String, String> = [
        "before consistent recovery point":
            "the backup is newer than the target: restore an older one (--data-backup, postgresql.bootstrap.backup), or correct the target",
        "could not locate": missingWALHint, "WAL ends before": missingWALHint,
        "timeline": "the backup is not on that timeline: use another backup (--data-backup, postgresql.bootstrap.backup); "
            + "the target timeline `current` leaves out every commit of the later timelines",
        "could not access file": "install the libraries that shared_preload_libraries names",
        "incompatible with server": "set postgresql.bin_dir to the PostgreSQL version of the backup",
    ]

    /// PostgreSQL's own reason, and how far it got.
    func explain(_ log: ProgramResult) -> BastionError {
        let marks = [
            "FATAL:", "PANIC:", "DETAIL:", "redo done at", "last completed transaction", "invalid value", "unrecognized", "syntax error",
        ]
        let reasons = log.lines.filter { line in marks.contains { line.contains($0) } && !line.contains("terminating connection") }
        let detail = (reasons.isEmpty ? log.lines + [log.status] : reasons).suffix(4).joined(separator: "; ")
            .replacing(/\ssystem usage: [^;]+/, with: "")
        return BastionError(
            .failed, "could not recover the backup to \(settings.targetText)", detail: detail,
            hint: RecoveryFailure.hints.first { detail.contains($0.key) }?.value ?? "correct what PostgreSQL reports, or use another backup"
        )
    }

    func unreachedTarget(_ log: ProgramResult, gap: String?) -> BastionError {
        let way =
            gap.map { "the WAL archive has a gap: \($0); \(RecoveryFailure.fillGap). Only if no node has it, choose an earlier target" }
            ?? "the archive ends before the target, but a node may still have the rest in pg_wal: \(RecoveryFailure.pushFirst). "
            + "Only if no node has more WAL, \(wholeArchive)correct the target or choose an earlier one"
        return BastionError(
            gap == nil ? .notFound : .corrupt, "could not recover the backup to \(settings.targetText): the WAL ends before it",
            detail: explain(log).detail,
            hint: way + ", which discards every commit after it" + (isInPlace ? " and needs the backup restored again" : ""))
    }

    /// PostgreSQL recognizes a time only by a later commit, which an idle database lacks.
    private var wholeArchive: String {
        guard settings.target?.name == "recovery_target_time" else { return "" }
        guard !isInPlace else { return "remove recovery_target_time, which keeps every archived commit; or " }
        guard settings.timeline != "latest" else { return "use the recovery target `latest`, which keeps every archived commit; or " }
        return "use the recovery target `latest` with the target timeline \(settings.timeline), which keeps every commit of that timeline; "
            + "or name a later timeline that was live at the target; or "
    }

    func abandonedSpan(timeline: TimelineID, from omitted: WallTime, newest: TimelineID?) -> BastionError {
        BastionError(
            .preconditionFailed, "could not recover the backup to \(settings.targetText): the WAL archive has more than one history",
            detail: "an earlier recovery abandoned the commits of timeline \(timeline) from \(omitted.preciseText) on",
            hint: "if the target is before that recovery, name timeline \(timeline) (\(RecoveryFailure.timelineOptions)); "
                + "otherwise name timeline \(newest ?? timeline), which leaves those commits out")
    }

    private static let fillGap: String = "run `pgbastion archive push --all` on every node that still exists, or put the segment back"

    func gap(_ gap: String, lsn: LSN, lastCommitAt: String?) -> BastionError {
        BastionError(
            .corrupt, "could not recover the backup completely: the WAL archive has a gap",
            detail: "\(gap); recovery stopped at LSN \(lsn)" + (lastCommitAt.map { ", last commit at \($0)" } ?? ""),
            hint: "\(RecoveryFailure.fillGap). Only if no node has it, accept the loss of everything later with "
                + (isInPlace ? "recovery_target_lsn = '\(lsn)' in postgresql.auto.conf" : "the recovery target lsn=\(lsn)"))
    }

    /// Replay never began, or did not reach a consistent state.
    func inconsistent(segment: String?) -> BastionError {
        BastionError(
            .corrupt, "could not recover the backup: WAL ends before the end of the backup",
            detail: "nothing was recovered" + (segment.map { "; segment \($0) is missing or damaged" } ?? ""),
            hint: RecoveryFailure.missingWALHint)
    }

    /// An archive has at least the WAL that was written during an online backup.
    func emptyArchive(lsn: LSN, segment: String?) -> BastionError {
        BastionError(
            .notFound, "could not recover the backup to latest: restore_command found no WAL at all",
            detail: "only the backup's own WAL was replayed, up to LSN \(lsn)" + (segment.map { "; segment \($0) was not found" } ?? ""),
            hint: "check that restore_command reads the right archive, and that it is mounted; otherwise \(RecoveryFailure.pushFirst). "
                + "Only if the WAL archive has no more, " + (isInPlace ? acceptance : "use the recovery target `immediate`")
                + ", which leaves out every commit after the backup")
    }

    /// The archive has WAL of the cluster that the recovered history does not contain.
    func rival(timeline: TimelineID, segment: String, end: WALPosition) -> BastionError {
        let choice: String = isInPlace ? "recovery_target_timeline = " : "the target timeline "
        return BastionError(
            .preconditionFailed, "could not recover the backup to latest: the WAL archive has more than one history",
            detail: "recovery ended at LSN \(end.lsn) on timeline \(end.timeline), and left out segment \(segment)",
            hint: "a test restore may have archived its own timeline: restore again with \(choice)\(timeline). "
                + "Only if timeline \(end.timeline) is the right one, " + (isInPlace ? acceptance : "name that instead")
                + ", which leaves out the other's commits")
    }

    func cutShort(end: WALPosition, archivedEnd: WALPosition) -> BastionError {
        BastionError(
            .corrupt, "could not recover the backup completely: the WAL archive ends too early",
            detail: "recovery ended at LSN \(end.lsn) on timeline \(end.timeline), "
                + "but timeline \(archivedEnd.timeline) had been archived up to \(archivedEnd.lsn)",
            hint: "check that restore_command reads the right archive; otherwise \(RecoveryFailure.fillGap). Only if no node has it, "
                + "accept the loss of everything later with " + (isInPlace ? acceptCommand : "the recovery target lsn=\(end.lsn)"))
    }

    private var acceptCommand: String { "`pgbastion resume --accept-primary \(node)`" }
    private var acceptance: String { "run " + acceptCommand }
}
