import ClusterModel
import Host

/// Finds the end of the last whole WAL record of a stopped server with `pg_waldump` (AG18).
struct WALEnd: Sendable {
    let programs: ProgramRunner
    let walDirectory: String
    let segmentBytes: UInt64
    let lookup: TimelineLookup

    /// The end of the one record that begins at `start`.
    func end(ofRecordAt start: LSN, timeline: TimelineID) async throws(BastionError) -> LSN {
        let result = try await dump(timeline, start, ["-n", "1"])
        guard let record = result?.lines.compactMap(WALRecordLine.init).first, record.start == start else {
            let what = "could not read the WAL record at \(start)"
            throw result?.error(what, code: .corrupt) ?? BastionError(.corrupt, what, detail: "there is no such file")
        }
        return end(of: record)
    }

    /// The end of the shutdown checkpoint at `start`, which the control file vouches for: its length is all that is to be read.
    func end(ofShutdownAt start: LSN, timeline: TimelineID) async throws(BastionError) -> LSN {
        let segment = WALSegment(timeline: timeline, number: start.rawValue / segmentBytes).name(segmentBytes: segmentBytes)
        guard let length = WALRecordHead.length(at: start.rawValue % segmentBytes, in: walDirectory + "/" + segment) else {
            return try await end(ofRecordAt: start, timeline: timeline)
        }
        return WALAddress.end(ofRecordAt: start, length: length, segmentBytes: segmentBytes)
    }

    func isShutdownCheckpoint(endingAt position: WALPosition) async throws(BastionError) -> Bool {
        // Such a record has 120 bytes, and may span a page header of up to 40.
        let start: LSN = LSN(max(position.lsn.rawValue, 160) - 160)
        guard let lines = try await dump(position.timeline, start, ["-n", "16"])?.lines,
            let line = lines.last(where: { WALRecordLine($0) != nil }), let record = WALRecordLine(line)
        else { return false }
        return line.hasPrefix("rmgr: XLOG") && line.contains("desc: CHECKPOINT_SHUTDOWN") && end(of: record) >= position.lsn
    }

    /// The end of the last whole record at or after `start`; nil when there is none.
    func lastEnd(from start: LSN, timeline: TimelineID) async throws(BastionError) -> LSN? {
        guard let quiet = try await dump(timeline, start, ["-q"]) else { return nil }
        if let record = quiet.lines.compactMap(WALRecordLine.lastRead).last {
            return record == .zero ? nil : try await end(ofRecordAt: record, timeline: timeline)
        }
        guard try foundRecord(quiet, from: start), let last = lookup.lastSegment(of: timeline) else { return nil }
        // WAL that reaches the end of its last segment, as after a full disk, gives no error that would name the last record.
        let record = try await lastRecord(from: start, lastSegment: last, timeline: timeline)
        return try await end(ofRecordAt: record, timeline: timeline)
    }

    /// Where the last whole record begins, by bisection; a listing of all records would be larger than the WAL itself.
    ///
    /// - Precondition: The WAL is valid from `start` to the end of `lastSegment`, and has a whole record there.
    private func lastRecord(from start: LSN, lastSegment: UInt64, timeline: TimelineID) async throws(BastionError) -> LSN {
        // The segment first: nothing is found in the padding after a switch record, although later segments may have records.
        var segment = lastSegment
        while segment * segmentBytes > start.rawValue {
            if try await hasRecord(from: LSN(segment * segmentBytes), timeline: timeline) { break }
            segment -= 1
        }
        // Invariant: a whole record begins at or after `low`, and none at or after `high`. Both count in units of the alignment.
        var low = (max(start.rawValue, segment * segmentBytes) + WALAddress.alignment - 1) / WALAddress.alignment
        var high = (segment + 1) * segmentBytes / WALAddress.alignment
        while low + 1 < high {
            let middle = low + (high - low) / 2
            if try await hasRecord(from: LSN(middle * WALAddress.alignment), timeline: timeline) { low = middle } else { high = middle }
        }
        return LSN(low * WALAddress.alignment)
    }

    private func hasRecord(from position: LSN, timeline: TimelineID) async throws(BastionError) -> Bool {
        guard let probe = try await dump(timeline, position, ["-q", "-n", "1"]) else {
            throw BastionError(.corrupt, "could not read the WAL from \(position) on", detail: "there is no such file")
        }
        return try foundRecord(probe, from: position)
    }

    /// Safety: only the program's own word counts as "no record". Any other failure would make the WAL seem shorter than it is.
    private func foundRecord(_ result: ProgramResult, from start: LSN) throws(BastionError) -> Bool {
        if result.succeeded { return true }
        // The last two: the first segment was created in advance, and is still empty.
        let messages = ["could not find a valid record", "header specifies 0 bytes", "\" (0 bytes)"]
        if result.lines.contains(where: { line in messages.contains { line.contains($0) } }) { return false }
        throw result.error("could not read the WAL from \(start) on", code: .corrupt)
    }

    /// A switch record counts to the end of its segment.
    private func end(of record: WALRecordLine) -> LSN {
        let end = WALAddress.end(ofRecordAt: record.start, length: record.length, segmentBytes: segmentBytes)
        guard record.isSwitch else { return end }
        return LSN((end.rawValue + segmentBytes - 1) / segmentBytes * segmentBytes)
    }

    /// nil when no segment of `timeline` has `start`.
    ///
    /// The first and the last segment are named: otherwise the program learns their size from any of them, and gives up when that is
    /// one that was made in advance and holds nothing. Without an end it would wait 5 s for a segment that does not exist.
    private func dump(_ timeline: TimelineID, _ start: LSN, _ arguments: [String]) async throws(BastionError) -> ProgramResult? {
        let first = WALSegment(timeline: timeline, number: start.rawValue / segmentBytes)
        guard lookup.segments.contains(first), let last = lookup.lastSegment(of: timeline) else { return nil }
        let bounds = ["-p", walDirectory, "-s", "\(start)", "-e", "\(LSN((last + 1) * segmentBytes))"]
        let names = [first, WALSegment(timeline: timeline, number: last)].map { $0.name(segmentBytes: segmentBytes) }
        // It reads all WAL since the last checkpoint, which can be hundreds of gigabytes.
        var runner: ProgramRunner = programs
        runner.stallTimeout = .seconds(120)
        // It prints a logical message in full, and only the start of a line is needed.
        runner.maximumLineBytes = 8192
        return try await runner.run("pg_waldump", bounds + arguments + names)
    }
}

/// One line of `pg_waldump`.
struct WALRecordLine: Sendable {
    var start: LSN
    /// All bytes of the record, without page headers.
    var length: UInt64
    var isSwitch: Bool

    /// `rmgr: XLOG len (rec/tot): 114/ 114, tx: 0, lsn: 0/01000028, prev 0/00000000, desc: …`
    init?(_ line: String) {
        guard line.hasPrefix("rmgr:"), let sizes = WALRecordLine.text(after: "(rec/tot):", until: ",", in: line),
            let total = sizes.split(separator: "/").last.flatMap({ UInt64(String($0).trimmedLine) }),
            let position = WALRecordLine.text(after: "lsn: ", until: ",", in: line).flatMap({ LSN($0) })
        else { return nil }
        start = position
        length = total
        isSwitch = line.hasPrefix("rmgr: XLOG") && line.contains("desc: SWITCH")
    }

    /// The record read last before an error: `pg_waldump: error: error in WAL record at 0/3000028: invalid record length …`
    static func lastRead(_ line: String) -> LSN? {
        text(after: "error in WAL record at ", until: ":", in: line).flatMap { LSN($0) }
    }

    private static func text(after mark: String, until end: Character, in line: String) -> Substring? {
        guard let range = line.firstRange(of: mark) else { return nil }
        return line[range.upperBound...].prefix { $0 != end }
    }
}
