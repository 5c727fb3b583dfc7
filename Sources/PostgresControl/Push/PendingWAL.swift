import ClusterModel
import DataCore
import Host

/// Finds the files of one data directory that the archive lacks.
struct PendingWAL {
    let source: PostgresSettingsInput
    let control: ControlData
    let end: WALPosition
    let archive: ArchiveAccess

    /// - Parameters:
    ///   - includesReceived: Also the segments that a primary may be archiving right now. Many commands fail for good on a file that exists.
    ///   - includesReady: false if the server's own archiver takes them.
    /// - Returns: The paths to archive, history files first, and the names of the segments that are left to the primary.
    func files(checksAll: Bool, includesReceived: Bool, includesReady: Bool) async throws(BastionError) -> (
        due: [String], received: [String]
    ) {
        let names = try Files.list(source.walDirectory) ?? []
        let marks = Set(try Files.list(source.walDirectory + "/archive_status") ?? [])
        var due = Set(includesReady ? ArchiveBacklog(files: names, statusFiles: Array(marks)).ready : [])
        var received: [String] = []
        // A history file above this node's timeline may only reserve a number.
        for name in names where TimelineHistoryFile.timeline(ofFile: name).map({ $0 <= end.timeline }) == true {
            guard includesReceived || !includesReady, !marks.contains(name + ".ready") else { continue }
            if try await archive.contains(name) == false { due.insert(name) }
        }
        var isBehindArchived = false
        for name in try completeSegments().reversed() where !marks.contains(name + ".ready") {
            // Without a mark, a primary crashed between finishing the segment and marking it.
            guard try await !(archive.contains(name) ?? marks.contains(name + ".done")) else {
                isBehindArchived = true
                if checksAll { continue } else { break }
            }
            if includesReceived || isBehindArchived { due.insert(name) } else { received.insert(name, at: 0) }
        }
        let setAside = (try Files.list(source.unarchivedWAL) ?? []).filter { ArchiveBacklog.isWALFile(name: $0) }
        let paths = due.map { source.walDirectory + "/" + $0 } + setAside.map { source.unarchivedWAL + "/" + $0 }
        let sorted = paths.sorted { Paths.name(of: $0) < Paths.name(of: $1) }
        // D59: from the top, so that the sequence of history files never ends on a placeholder.
        return (sorted.filter { $0.hasSuffix(".history") }.reversed() + sorted.filter { !$0.hasSuffix(".history") }, received)
    }

    /// The segment in which the WAL ends, unless the archive has it or it holds only a shutdown checkpoint.
    func incompleteSegment() async throws(BastionError) -> String? {
        let bytes = control.segmentBytes
        let segment = WALSegment(timeline: end.timeline, number: end.lsn.rawValue / bytes)
        let isOnlyCheckpoint =
            control.file.state == .shutDown && control.file.checkpointLSN.rawValue == segment.number * bytes + WALAddress.longHeader
        guard end.lsn.rawValue % bytes > WALAddress.longHeader, !isOnlyCheckpoint else { return nil }
        let name = segment.name(segmentBytes: bytes)
        let isArchived = try await archive.contains(name) ?? Files.exists("\(source.walDirectory)/archive_status/\(name).done")
        return isArchived ? nil : name
    }

    /// Along the history of this node's timeline, oldest first.
    private func completeSegments() throws(BastionError) -> [String] {
        var ends = [end.timeline: end.lsn]
        for parent in try TimelineHistoryFile.read(end.timeline, in: source.walDirectory) { ends[parent.timeline] = parent.switchPoint }
        return try WALDirectory(dataDirectory: source.dataDirectory, control: control).segments
            .filter { $0.number < (ends[$0.timeline] ?? .zero).rawValue / control.segmentBytes }
            .map { $0.name(segmentBytes: control.segmentBytes) }
    }
}
