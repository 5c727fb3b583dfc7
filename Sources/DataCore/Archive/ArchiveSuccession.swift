import ClusterModel

/// D46: what a primary takes over from the last `ArchiveProgress` that its node knows, and when a gap ends.
extension ArchiveProgress {
    /// The segment in which this timeline begins. Earlier ones are in files of its ancestors.
    package var forkSegment: UInt64 { (history.last?.switchPoint ?? .zero).rawValue / segmentBytes }

    /// Carries over what is unresolved.
    ///
    /// - Returns: The segments that the predecessor may not have archived; nil if `known` says nothing about them.
    package mutating func succeed(_ known: ArchiveProgress?) -> Range<UInt64>? {
        guard let known, known.systemIdentifier == systemIdentifier else {
            if let known, known.major < major { awaitsBackupAfterUpgrade = true }
            firstSegment = forkSegment
            return nil
        }
        (gap, awaitsBackupAfterUpgrade, wasInterrupted) = (known.gap, known.awaitsBackupAfterUpgrade, known.wasInterrupted)
        firstSegment = known.firstSegment
        // The marks in `archive_status` are true of a timeline that this node wrote itself.
        let isOwn: Bool = known.primary == primary && (known.timeline == timeline || known.timeline == history.last?.timeline)
        return (isOwn ? forkSegment : min(known.nextSegment, forkSegment))..<forkSegment
    }

    /// - Parameter missing: Segments that the archive is not known to have.
    /// - Returns: The names of those among `files`. The others are recorded as a gap.
    package mutating func take(missing: Range<UInt64>, files: [String]) -> [String] {
        let held: Set<UInt64> = Set(files.compactMap { segment(named: $0) }.filter { missing.contains($0) })
        var lost: Range<UInt64> = missing
        while let first = lost.first, held.contains(first) { lost = lost.dropFirst() }
        while let last = lost.last, held.contains(last) { lost = lost.dropLast() }
        if !lost.isEmpty { gap = min(lost.lowerBound, gap?.lowerBound ?? .max)..<max(lost.upperBound, gap?.upperBound ?? 0) }
        return held.sorted().map { name(segment: $0) }
    }

    /// - Parameter waiting: The names of the files that this node has yet to archive.
    package mutating func note(waiting: [String]) {
        nextSegment = min(nextSegment, waiting.compactMap { segment(named: $0) }.min() ?? .max)
    }

    /// A base backup needs no WAL before its start. pgbastion's own clones and rehearsals are no backups.
    ///
    /// - Parameters:
    ///   - name: Of an archived backup history file.
    ///   - text: Its contents.
    package mutating func note(backupFile name: String, text: String) {
        guard let start = segment(named: String(name.prefix(24))), text.contains("\nSTOP WAL LOCATION: "),
            !text.contains("\nLABEL: pgbastion clone\n"), !text.contains("\nLABEL: pgbastion_rehearsal\n")
        else { return }
        awaitsBackupAfterUpgrade = nil
        if start >= forkSegment { wasInterrupted = nil }
        if let end = gap?.upperBound, start >= end { gap = nil }
    }

    /// Whether a primary has archived the segment of this name, or has found it in the archive.
    package func covers(name: String) -> Bool {
        segment(named: name).map { $0 >= firstSegment ?? 0 && $0 < nextSegment && gap?.contains($0) != true } ?? false
    }
}
