import ClusterModel
import DataCore
import Host

/// The WAL archive as one recovery sees it through its `FetchScript`: what was requested, what failed, and what lies beyond a gap.
struct WALArchive: Sendable {
    private let script: FetchScript
    private let workDirectory: String
    private let dataDirectory: String
    private let shell: ProgramRunner
    private let redactor: Redactor

    /// Limit: `restore_command` cannot list files. These distances behind the last segment are always probed, and the others up to
    /// `farthestProbe` for as long as `probeTime` lasts.
    private static let segmentProbes: [UInt64] = [1, 2, 3] + (2...14).map { (power: UInt64) -> UInt64 in 1 << power }
    private static let farthestProbe: UInt64 = 128
    private static let probeTime: Duration = .seconds(1)

    init(script: FetchScript, workDirectory: String, dataDirectory: String, environment: [String: String]) throws(BastionError) {
        self.script = script
        redactor = Redactor(words: FreeText.words(ofCommand: script.restoreCommand), environment: environment)
        self.workDirectory = workDirectory
        self.dataDirectory = dataDirectory
        shell = ProgramRunner(binDirectory: "/bin", environment: environment, workingDirectory: dataDirectory)
        try DurableFiles.write(script.text, to: workDirectory + "/fetch", lasting: false)
    }

    /// The `restore_command` of the recovery server.
    var command: String { "/bin/sh \(workDirectory)/fetch %f %p %r" }

    /// The segments that were requested since `deleteRequestLog`, in order.
    func requests(lastBytes: Int = .max) throws(BastionError) -> [(segment: WALSegment, isRestored: Bool)] {
        let log = (try Files.readBytes(workDirectory + "/requests") ?? []).suffix(lastBytes)
        return String(decoding: log, as: UTF8.self).split(separator: "\n").compactMap { line in
            WALSegment(name: String(line.prefix(24)), segmentBytes: script.segmentBytes).map { ($0, line.hasSuffix("restored")) }
        }
    }

    func deleteRequestLog() throws(BastionError) { try DurableFiles.remove(workDirectory + "/requests") }

    /// Throws the reason for which the script aborted recovery, if it did.
    func checkErrors() throws(BastionError) {
        func reason(_ file: String) throws(BastionError) -> String? {
            try Files.read(workDirectory + "/" + file)
                .map { redactor.redact(text: $0).split(whereSeparator: \.isWhitespace).joined(separator: " ") }
        }
        if let reason = try reason("archive-damage") {
            throw BastionError(
                .corrupt, "could not recover the backup: a file in the WAL archive is damaged", detail: reason,
                hint: "move that file out of the archive and keep it, then run `pgbastion archive push --all` on every node that "
                    + "still exists; without another copy, recovery ends before that file")
        }
        if let reason = try reason("archive-error") {
            throw BastionError(
                .io, "could not recover the backup: reading the WAL archive failed", detail: reason,
                hint: "this does not mean that WAL is missing: repair the access to the archive; "
                    + "a custom restore_command must exit with status 1 for a missing file")
        }
        guard let location = try Files.read(workDirectory + "/tablespace-error")?.trimmedLine else { return }
        throw BastionError(
            .preconditionFailed, "cannot recover the backup: its WAL creates a tablespace in \"\(location)\"",
            detail: script.allowsNewTablespaces ? "that directory already holds data" : "that is outside the scratch directory",
            hint: (script.allowsNewTablespaces ? "move its contents aside, or " : "") + "use a backup taken after CREATE TABLESPACE")
    }

    /// PostgreSQL stops looking for newer timelines at the first missing history file. Placeholders in `pg_wal` bridge such gaps.
    func bridgeTimelineGaps(after timeline: TimelineID) async throws(BastionError) {
        var search = TimelineSearch(after: timeline)
        var bridged = timeline
        while let candidate = search.nextProbe {
            let text = try await fetch(TimelineHistoryFile.name(candidate)) { path throws(BastionError) in try Files.read(path) ?? ""
            }
            search.record(finding: text.map { TimelineHistoryFile.isReservation($0) ? .placeholder : .history } ?? .nothing)
            guard search.newest == candidate else { continue }
            for skipped in (bridged.rawValue + 1)..<candidate.rawValue {
                let path = dataDirectory + "/pg_wal/" + TimelineHistoryFile.name(TimelineID(skipped))
                if !Files.exists(path) { try DurableFiles.write(TimelineHistoryFile.reservation, to: path) }
            }
            bridged = candidate
        }
    }

    /// Describes the gap at which the last run of the recovery server stopped; nil if no later WAL is found.
    func findGap(followsLatest: Bool) async throws(BastionError) -> String? {
        let requests = try requests()
        guard let last = requests.map(\.segment.number).max() else { return nil }
        let requested = requests.map(\.segment.timeline).max() ?? TimelineID(1)
        let (timeline, history) = followsLatest ? try followedTimeline(atLeast: requested) : (requested, [])
        func name(_ number: UInt64) -> String {
            WALSegment(number: number, towards: timeline, history: history, segmentBytes: script.segmentBytes)
                .name(segmentBytes: script.segmentBytes)
        }
        let isRestored = requests.contains { $0.segment.number == last && $0.isRestored }
        let problem = "segment \(name(last)) is \(isRestored ? "damaged" : "missing")"
        if let fork = history.last?.switchPoint, fork.rawValue / script.segmentBytes > last {
            return "\(problem), but timeline \(timeline) begins later, at \(fork)"
        }
        let deadline = Deadline.after(WALArchive.probeTime)
        let distances: [UInt64] = Set(1...WALArchive.farthestProbe).union(WALArchive.segmentProbes).sorted()
        for distance in distances where !deadline.isOver || WALArchive.segmentProbes.contains(distance) {
            if try await contains(name(last + distance)) { return "\(problem), but the archive has \(name(last + distance))" }
        }
        return nil
    }

    /// Recovery keeps the history file of its target timeline in `pg_wal`.
    private func followedTimeline(atLeast requested: TimelineID) throws(BastionError) -> (TimelineID, [TimelineSwitch]) {
        let directory = dataDirectory + "/pg_wal"
        for timeline in (try Files.list(directory) ?? []).compactMap(TimelineHistoryFile.timeline(ofFile:)).sorted(by: >) {
            let history = try TimelineHistoryFile.read(timeline, in: directory)
            if timeline == requested || history.contains(where: { $0.timeline == requested }) { return (timeline, history) }
        }
        return (requested, [])
    }

    func contains(_ name: String) async throws(BastionError) -> Bool { try await fetch(name) { _ in true } ?? false }

    /// What `read` makes of a temporary copy; nil if the archive does not have the file.
    private func fetch<Value: Sendable>(
        _ name: String, read: (_ path: String) throws(BastionError) -> Value
    ) async throws(BastionError) -> Value? {
        // The path that PostgreSQL uses, and deletes before each use.
        let copy = "pg_wal/RECOVERYXLOG"
        try DurableFiles.remove(dataDirectory + "/" + copy)
        let timeout = Duration.seconds(600)
        let deadline = Deadline.after(timeout)
        let result = try await shell.run("sh", [workDirectory + "/fetch", name, copy], within: timeout)
        let value = result.succeeded ? try read(dataDirectory + "/" + copy) : nil
        try DurableFiles.remove(dataDirectory + "/" + copy)
        try checkErrors()
        guard !deadline.isOver else {
            throw BastionError(.timeout, "could not recover the backup: restore_command hangs on \(name)", hint: "check the WAL archive")
        }
        return value
    }
}
