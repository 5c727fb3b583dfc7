import ClusterModel

/// How far each backup of one database cluster leads in its repository: on every history, up to the first segment that is missing.
struct RecoveryMap: Sendable {
    /// What the primary knew before the repositories were read.
    struct Primary: Sendable, Hashable {
        var path: RecoveryPath
        var segmentBytes: UInt64
        /// `archive_command` has reported success for the segments before this number.
        var archivedEnd: UInt64
        /// Since when a segment waits for the archiver, in seconds since 1970. Earlier ones have no later commit.
        var waitingSince: Int64?
    }

    /// One history, and where it ends.
    private struct Branch: Sendable {
        var path: RecoveryPath
        /// When it became the live one.
        var since: Int64
        var isPresent: Bool
        /// The segments before this number should be in every repository.
        var end: UInt64
        /// No later time can be reached.
        var latest: Int64
        /// Why it does not lead to the present; nil if it does.
        var obstacle: String?
    }

    private struct Reach: Sendable {
        var backup: BackupStanza.Backup
        /// The first segment that the repository lacks.
        var missing: WALSegment
        /// When the segment before it was archived; nil if the backup does not become consistent.
        var until: Int64?
    }

    private(set) var backups: [DataInventory.Backup] = []
    private(set) var periods: [RecoverablePeriod] = []
    /// By repository: the first segment after its newest backup that it lacks, although it should have it.
    private(set) var lostSegments: [Int64: String] = [:]
    private let version: String
    private let segmentBytes: UInt64

    /// - Parameters:
    ///   - isCurrent: false for a cluster that a major upgrade, or its rollback, has replaced.
    ///   - primary: nil: the present is the end of the archive's newest timeline.
    init(stanza: BackupStanza, version: String, isCurrent: Bool, tree: TimelineTree, segments: [Int64: ArchivedSegments], primary: Primary?)
    {
        self.version = version
        let segmentBytes: UInt64 = Self.segmentBytes(of: stanza.repositories.flatMap(\.backups), expected: primary?.segmentBytes)
        self.segmentBytes = segmentBytes
        let primary: Primary? = isCurrent ? primary : nil
        var tree: TimelineTree = tree
        // A new timeline's history file may still be on its way.
        if let path = primary?.path { tree.add(historyFile: TimelineHistoryFile.text(of: path.history), of: path.timeline) }
        let present: TimelineID? = primary?.path.timeline ?? tree.newest
        var branches: [Branch] = []
        for history in tree.histories(including: present) {
            let path: RecoveryPath = tree.path(to: history.timeline)
            let isPresent: Bool = history.timeline == present
            let seenEnd: UInt64 = segments.values.map { $0.end(of: path.timeline, segmentBytes: segmentBytes) }.max() ?? 0
            let fork: UInt64 = (path.history.last?.switchPoint.rawValue ?? 0) / segmentBytes
            let live: Primary? = isPresent ? primary : nil
            branches.append(
                Branch(
                    path: path, since: history.since, isPresent: isPresent, end: live?.archivedEnd ?? max(seenEnd, fork),
                    latest: live?.waitingSince ?? .max, obstacle: !isCurrent ? Self.replaced : isPresent ? nil : Self.abandoned))
        }
        for repository in stanza.repositories {
            if let own = segments[repository.key] { add(repository, segments: own, branches: branches, isCurrent: isCurrent) }
        }
    }

    private mutating func add(_ repository: BackupStanza.Repository, segments: ArchivedSegments, branches: [Branch], isCurrent: Bool) {
        var obstacles: [String: String?] = [:]
        for branch in branches {
            let all: [Reach] = reaches(of: repository.backups, on: branch.path, in: segments)
            periods += periodsOf(all, on: branch, repository: repository.key)
            guard branch.isPresent, let newest = all.last else { continue }
            for reach in all { obstacles.updateValue(branch.obstacle ?? obstacle(of: reach, on: branch), forKey: reach.backup.label) }
            lostSegments[repository.key] = newest.missing.number < branch.end ? newest.missing.name(segmentBytes: segmentBytes) : nil
        }
        for backup in repository.backups {
            let unreached: String = !isCurrent ? Self.replaced : backup.firstSegment == nil ? Self.withoutWAL : Self.abandoned
            backups.append(row(of: backup, in: repository.key, obstacle: obstacles[backup.label] ?? unreached))
        }
    }

    private func obstacle(of reach: Reach, on branch: Branch) -> String? {
        guard reach.missing.number < branch.end || reach.until == nil else { return branch.obstacle }
        return "segment \(reach.missing.name(segmentBytes: segmentBytes)) is missing"
    }

    private func periodsOf(_ reaches: [Reach], on branch: Branch, repository: Int64) -> [RecoverablePeriod] {
        var found: [RecoverablePeriod] = []
        var lastMissing: WALSegment?
        for reach in reaches {
            // A later backup with the same end lies within the period of the first.
            guard let archivedAt = reach.until, reach.missing != lastMissing else { continue }
            lastMissing = reach.missing
            // Source: pgBackRest restores a backup only to a later second than that of its end.
            let first: Int64 = reach.backup.finishedAt + 1
            let until: Int64 = max(first, min(archivedAt, branch.latest))
            guard branch.since <= until else { continue }
            found.append(
                RecoverablePeriod(
                    from: "\(WallTime(seconds: max(first, branch.since)))", until: "\(WallTime(seconds: until))", repository: repository,
                    timeline: branch.path.timeline.rawValue, postgresVersion: version, obstacle: obstacle(of: reach, on: branch)))
        }
        return found
    }

    private static let replaced: String = "another version of PostgreSQL took over"
    private static let abandoned: String = "the cluster is on another history"
    private static let withoutWAL: String = "pgBackRest names no WAL for it"

    /// Of the backups on `path`, oldest first.
    private func reaches(of backups: [BackupStanza.Backup], on path: RecoveryPath, in segments: ArchivedSegments) -> [Reach] {
        func segment(_ number: UInt64) -> WALSegment {
            WALSegment(number: number, towards: path.timeline, history: path.history, segmentBytes: segmentBytes)
        }
        func time(_ number: UInt64) -> Int64? { segments.time(of: segment(number), segmentBytes: segmentBytes) }
        var unbroken: Range<UInt64> = 0..<0
        var found: [Reach] = []
        for backup in backups where path.isReachable(from: backup) {
            guard let first = WALSegment(name: backup.firstSegment ?? "", segmentBytes: segmentBytes)?.number,
                let last = WALSegment(name: backup.lastSegment ?? "", segmentBytes: segmentBytes)?.number
            else { continue }
            if !unbroken.contains(first) {
                var end: UInt64 = first
                while time(end) != nil { end += 1 }
                unbroken = first..<end
            }
            found.append(
                Reach(
                    backup: backup, missing: segment(unbroken.upperBound),
                    until: unbroken.contains(last) ? time(unbroken.upperBound - 1) : nil))
        }
        return found
    }

    private func row(of backup: BackupStanza.Backup, in repository: Int64, obstacle: String?) -> DataInventory.Backup {
        var row = DataInventory.Backup(
            label: backup.label, repository: repository, type: backup.type, finishedAt: "\(WallTime(seconds: backup.finishedAt))",
            postgresVersion: version, obstacle: obstacle)
        (row.timeline, row.databaseBytes, row.hasPageErrors) = (backup.end?.timeline.rawValue, backup.databaseBytes, backup.hasPageErrors)
        return row
    }

    /// `info` does not state the size, but it follows from a backup's last position and the name of that segment.
    private static func segmentBytes(of backups: [BackupStanza.Backup], expected: UInt64?) -> UInt64 {
        let usual: UInt64 = expected ?? 16 << 20
        let sizes: [UInt64] = [usual] + (20...30).map { (bits: Int) -> UInt64 in 1 << bits }
        return sizes.first { (size: UInt64) -> Bool in
            backups.allSatisfy { (backup: BackupStanza.Backup) -> Bool in
                guard let end = backup.end?.lsn.rawValue, end > 0, let last = WALSegment(name: backup.lastSegment ?? "", segmentBytes: size)
                else { return true }
                return last.number == end / size || last.number == (end - 1) / size
            }
        } ?? usual
    }
}
