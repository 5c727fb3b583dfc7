import ClusterModel
import DataCore
import Host

/// Reads the history files of the WAL archive for a running server. A failed lookup is an error, never a missing file.
struct HistoryArchive: Sendable {
    private let shell: ArchiveShell
    private let redactor: Redactor
    private let directory: String
    private let segmentBytes: UInt64

    /// - Parameter name: Of a directory for temporary files. Lookups that run at the same time need different ones.
    init(shell: ArchiveShell, restoreCommand: String, segmentBytes: UInt64, name: String) throws(BastionError) {
        redactor = try Redactor(command: restoreCommand, input: shell.input)
        self.shell = shell
        self.segmentBytes = segmentBytes
        directory = shell.input.ownDirectory + "/" + name
        let script = FetchScript(
            restoreCommand: restoreCommand, segmentBytes: segmentBytes, major: 0, binDirectory: shell.input.binDirectory,
            allowsNewTablespaces: false)
        try DurableFiles.makeDirectory(directory)
        try DurableFiles.update(script.text, at: directory + "/fetch", lasting: false)
    }

    func survey(timeline: TimelineID, history: [TimelineSwitch], verified: TimelineID?) async throws(BastionError) -> TimelineSurvey {
        var survey = TimelineSurvey(timeline: timeline, history: history, verified: verified)
        while let lookup = survey.nextLookup {
            switch lookup {
            case .history(let number): survey.record(finding: try await finding(for: number))
            case .segment(let position):
                let number = max(position.rawValue / segmentBytes, 1) - 1
                let name = WALSegment(number: number, towards: timeline, history: history, segmentBytes: segmentBytes)
                    .name(segmentBytes: segmentBytes)
                survey.record(finding: try await fetch(name, reads: false) == nil ? .nothing : .history)
            }
        }
        return survey
    }

    /// The unbroken sequence of numbers after `timeline`, as PostgreSQL searches it.
    func sequence(after timeline: TimelineID) async throws(BastionError) -> [TimelineID] {
        var found: [TimelineID] = []
        while found.count < TimelineSurvey.maximumDepth, try await finding(for: (found.last ?? timeline).next) != .nothing {
            found.append((found.last ?? timeline).next)
        }
        return found
    }

    /// Also looks beyond the numbers that pgbastion skips.
    func newestTimeline(after timeline: TimelineID) async throws(BastionError) -> TimelineID {
        var search = TimelineSearch(after: timeline)
        while let number = search.nextProbe { search.record(finding: try await finding(for: number)) }
        return search.newest
    }

    /// nil if the archive has no such file; empty for a placeholder.
    func history(of timeline: TimelineID) async throws(BastionError) -> [TimelineSwitch]? {
        try await fetch(TimelineHistoryFile.name(timeline), reads: true).map(TimelineHistoryFile.parse)
    }

    private func finding(for timeline: TimelineID) async throws(BastionError) -> TimelineSearch.Finding {
        try await history(of: timeline).map { $0.isEmpty ? .placeholder : .history } ?? .nothing
    }

    private func fetch(_ name: String, reads: Bool) async throws(BastionError) -> String? {
        let copy = directory + "/copy"
        let reports = ["archive-error", "archive-damage"].map { directory + "/" + $0 }
        for path in [copy, directory + "/requests"] + reports { try DurableFiles.remove(path) }
        let result = try await shell.run((["sh", directory + "/fetch", name, copy]).map(ShellWord.quoted).joined(separator: " "))
        if result.succeeded {
            let text = reads ? try Files.read(copy) : nil
            try DurableFiles.remove(copy)
            return text ?? ""
        }
        guard !Files.exists(directory + "/requests") else { return nil }
        var reason = result.status
        for path in reports { reason = try Files.read(path) ?? reason }
        throw BastionError(
            .io, "could not read \(name) from the WAL archive",
            detail: redactor.redact(text: reason).split(whereSeparator: \.isWhitespace).joined(separator: " "),
            hint: "repair the archive or the access to it; a custom restore_command must exit with status 1 for a missing file")
    }
}
