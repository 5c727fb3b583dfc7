import ClusterModel
import Host

/// The WAL in this node's former data directories. A restore uses a segment from there if the archive lacks it.
struct SetAsideWAL: Sendable {
    /// The path of the longest copy of each segment.
    private(set) var paths: [WALSegment: String] = [:]

    init() {}

    /// - Parameter control: Of the backup that is recovered.
    init(_ input: PostgresSettingsInput, control: ControlData) async throws(BastionError) {
        var reached: [WALSegment: LSN] = [:]
        for directory in try SetAsideWAL.dataDirectories(input) {
            let wal = try WALDirectory(dataDirectory: directory, control: control)
            let reader = WALEnd(
                programs: ProgramRunner(binDirectory: input.binDirectory), walDirectory: wal.path, segmentBytes: control.segmentBytes,
                lookup: try TimelineLookup(directory: wal.path, segmentBytes: control.segmentBytes))
            for (segment, next) in zip(wal.segments, wal.segments.dropFirst().map(Optional.some) + [nil]) {
                let start = LSN(segment.number * control.segmentBytes)
                var end = LSN(start.rawValue + control.segmentBytes)
                if next?.timeline != segment.timeline {
                    // This only ranks the copies: recovery itself judges one that pg_waldump cannot read.
                    do { end = try await reader.lastEnd(from: start, timeline: segment.timeline) ?? start } catch { end = start }
                }
                guard end > reached[segment] ?? .zero else { continue }
                reached[segment] = end
                paths[segment] = wal.path + "/" + segment.name(segmentBytes: control.segmentBytes)
            }
        }
    }

    /// Quarantined directories and `DATA.before-pitr`, newest first.
    ///
    /// Safety: any other neighbor may be a test copy, whose WAL has the same names and other commits.
    static func dataDirectories(_ input: PostgresSettingsInput) throws(BastionError) -> [String] {
        let place = DataPlace(input.dataDirectory)
        let (parent, prefix) = (Paths.parent(of: place.path), Paths.name(of: place.path) + ".before-pitr")
        let renamed = place.isFixed ? [] : (try Files.list(parent) ?? []).filter { $0.hasPrefix(prefix) }.map { parent + "/" + $0 }
        let all = try (renamed + place.quarantined()).filter { hasRun($0) && !DataDirectory.hasPostmaster($0) }
        func lastWritten(_ directory: String) -> Int { FileStamp(directory + "/global/pg_control")?.seconds ?? 0 }
        return all.sorted { (lastWritten($0), $0) > (lastWritten($1), $1) }
    }

    /// A restore that was never started has no commits of its own, but may have a timeline that must not reach the archive.
    static func hasRun(_ directory: String) -> Bool { Files.exists(directory + "/postmaster.opts") }

    /// Makes the segments available to `FetchScript`.
    func link(in workDirectory: String, segmentBytes: UInt64) throws(BastionError) {
        let directory = workDirectory + "/" + FetchScript.localDirectory
        try DurableFiles.makeDirectory(directory)
        for (segment, path) in paths { try DurableFiles.link(directory + "/" + segment.name(segmentBytes: segmentBytes), to: path) }
    }

    /// The segments that `FetchScript` took from here.
    func used(in workDirectory: String, segmentBytes: UInt64) throws(BastionError) -> Set<WALSegment> {
        let log = try Files.read(workDirectory + "/" + FetchScript.localLog) ?? ""
        return Set(log.split(separator: "\n").compactMap { WALSegment(name: String($0), segmentBytes: segmentBytes) })
    }

    /// Hands the complete segments among `used` to the daemon's archiver: without them the archive would have a gap.
    /// The segment in which recovery ended is copied into the next timeline.
    func queueForArchive(_ used: Set<WALSegment>, end: LSN, segmentBytes: UInt64, input: PostgresSettingsInput) throws(BastionError) {
        for (segment, path) in paths where used.contains(segment) && segment.number < end.rawValue / segmentBytes {
            try DurableFiles.makeDirectory(input.unarchivedWAL)
            try DurableFiles.copy(path, to: input.unarchivedWAL + "/.partial")
            try DurableFiles.move(input.unarchivedWAL + "/.partial", to: input.unarchivedWAL + "/" + Paths.name(of: path))
        }
    }
}
