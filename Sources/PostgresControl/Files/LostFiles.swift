import ClusterModel
import DataCore
import Glibc
import Host

/// AG19: the directories `lost-TIME`, in which rewinds save the diverged WAL and the server's log.
struct LostFiles: Sendable {
    private let input: PostgresSettingsInput
    /// Written last, so it also marks the directory as complete.
    private static let noteFile: String = "pgbastion.lost"
    /// AG29: a line of the note. Such a directory does not expire.
    private static let keptMark: String = "may hold acknowledged commits; kept until you delete this directory\n"

    init(_ input: PostgresSettingsInput) { self.input = input }

    /// Does nothing if an earlier attempt at the same rewind has saved them.
    ///
    /// - Parameters:
    ///   - logDirectory: nil if the log is outside the data directory.
    ///   - keepsWAL: All of it is saved for good, or the rewind fails.
    func save(
        stopped: StoppedServer, fork: WALPosition?, segmentBytes: UInt64, logDirectory: String?, keepsWAL: Bool, reporter: JobReporter
    ) throws(BastionError) {
        let start: String = "timeline \(stopped.end.timeline), from \(min(fork?.lsn ?? stopped.end.lsn, stopped.end.lsn)) "
        let owner: String = "data id \(try DataIdentity.read(input.dataIDFile)?.id.description ?? "unknown")\n"
        for directory in try directories() {
            let note: String = try Files.read(directory + "/" + LostFiles.noteFile) ?? ""
            if note.hasPrefix(start), note.hasSuffix(owner), !keepsWAL || note.contains(LostFiles.keptMark) { return }
        }
        let segments: [String] = try divergedSegments(end: stopped.end, fork: fork, segmentBytes: segmentBytes)
        guard !segments.isEmpty || logDirectory.map(Files.exists) == true else { return }
        let target: String = Paths.unused(
            DataPlace(input.dataDirectory).lostWAL("lost-" + input.timestamp(), ownDirectory: input.ownDirectory))
        try DurableFiles.makeDirectory(target)
        do {
            if let logDirectory { saveLog(from: logDirectory, in: target, reporter: reporter) }
            let count: Int = try saveWAL(segments: segments, segmentBytes: segmentBytes, inFull: keepsWAL, in: target)
            let summary: String = "\(count) of \(segments.count) WAL segments saved"
            let kept: String = keepsWAL && count > 0 ? LostFiles.keptMark : ""
            try DurableFiles.write("\(start)to \(stopped.end.lsn)\n\(summary)\n\(kept)\(owner)", to: target + "/" + LostFiles.noteFile)
            guard count < segments.count else { return }
            reporter.gaveUp("diverged WAL", BastionError(.preconditionFailed, "\(summary) in \"\(target)\": the size limit is reached"))
        } catch {
            try TreeDeleter(input).delete(generated: target, reason: "an unfinished copy of diverged WAL")
            throw error
        }
    }

    /// With the retention of old data (D49).
    ///
    /// - Returns: The deleted directories.
    func deleteExpired(retentionDays days: Int, minimumFreePercent: UInt64) throws(BastionError) -> [String] {
        let policy: OldDataPolicy = OldDataPolicy(now: WallTime.now.seconds)
        var deleted: [String] = []
        for path in try directories() {
            let note: String = try Files.read(path + "/" + LostFiles.noteFile) ?? ""
            guard !note.contains(LostFiles.keptMark), let savedAt: Int = FileStamp(path)?.seconds else { continue }
            let isDiskLow: Bool = Quarantine.isLow(disk: path, minimumFreePercent: minimumFreePercent)
            let data: OldData = OldData(path: path, replacedAt: Int64(savedAt), keepUntil: nil)
            guard let reason = policy.deletionReason(for: data, defaultRetentionDays: days, isDiskLow: isDiskLow) else { continue }
            try TreeDeleter(input).delete(generated: path, reason: "saved before a rewind: " + reason)
            deleted.append(path)
        }
        return deleted
    }

    /// Oldest first.
    private func directories() throws(BastionError) -> [String] {
        let place: DataPlace = DataPlace(input.dataDirectory)
        let (parent, prefix): (String, String) =
            place.isFixed ? (input.ownDirectory, "") : (Paths.parent(of: place.path), Paths.name(of: place.path) + ".")
        return (try Files.list(parent) ?? []).filter { OwnedPath.Purpose.lost.matches(name: $0, prefix: prefix) }
            .map { parent + "/" + $0 }
    }

    private func divergedSegments(end: WALPosition, fork: WALPosition?, segmentBytes: UInt64) throws(BastionError) -> [String] {
        guard let fork, end.lsn > fork.lsn else { return [] }
        return (try Files.list(input.walDirectory) ?? []).filter { name in
            guard let segment = WALSegment(name: name, segmentBytes: segmentBytes), segment.timeline >= fork.timeline else { return false }
            return segment.number >= fork.lsn.rawValue / segmentBytes && segment.number <= end.lsn.rawValue / segmentBytes
        }
    }

    /// - Returns: How many segments were within the limit.
    private func saveWAL(segments: [String], segmentBytes: UInt64, inFull: Bool, in target: String) throws(BastionError) -> Int {
        let free: UInt64 = DiskSpace.freeBytes(at: target) ?? 0
        guard !inFull || RewindPlan.fitsInFull(segments: segments.count, segmentBytes: segmentBytes, freeBytes: free) else {
            throw BastionError(
                .preconditionFailed, "cannot rewind: no room to save \(segments.count) WAL segments that may hold acknowledged commits",
                hint: "enlarge the disk of \"\(Paths.parent(of: target))\"")
        }
        let count: Int = inFull ? segments.count : RewindPlan.savedSegments(of: segments.count, segmentBytes: segmentBytes, freeBytes: free)
        guard count > 0 else { return 0 }
        let histories: [String] = (try Files.list(input.walDirectory) ?? []).filter {
            TimelineHistoryFile.timeline(ofFile: $0) != nil
        }
        for name in histories + segments.prefix(count) { try DurableFiles.copy(input.walDirectory + "/" + name, to: target + "/" + name) }
        return count
    }

    /// A log that cannot be saved must not turn the rewind into a clone.
    private func saveLog(from logDirectory: String, in target: String, reporter: JobReporter) {
        do {
            try ServerLogCopy.save(from: logDirectory, to: target + "/log", freeBytes: DiskSpace.freeBytes(at: target) ?? 0)
        } catch {
            reporter.gaveUp("server log", error)
        }
    }
}
