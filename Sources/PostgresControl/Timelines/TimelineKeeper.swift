import ClusterModel
import DataCore
import Host

/// D59: keeps the sequence of history files in the WAL archive unbroken up to this server's timeline, and learns which numbers
/// the archive has beyond it. `TimelineSurvey` decides. No promotion waits for the archive.
actor TimelineKeeper: ServerComponent {
    let server: LocalServer
    private let archiver: WALArchiver
    private let hold: ArchiverHold
    /// What `verified` and `newest` are true of.
    private var subject: Subject?
    /// The archive has every history file that recovery needs to reach this timeline.
    private var verified: TimelineID?
    /// The highest number in the archive.
    private var newest: TimelineID?
    private var failingSince: ContinuousClock.Instant?
    private var isWriting: Bool = false
    private var isRepairing: Bool = false
    private var inspection: Task<ArchiveTimelines?, Never>?
    private var lastInspection: ArchiveTimelines?
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    private struct Subject: Hashable {
        var route: ArchivePolicy.Route
        var restoreCommand: String?
        var systemIdentifier: UInt64?
    }

    /// Limit: an archive that takes the new timeline's history file, but not the others, delays WAL for no longer.
    private static let holdTimeout: Duration = .seconds(120)
    /// Limit: for an archive module to take one file.
    private static let moduleTimeout: Duration = .seconds(120)

    init(server: LocalServer, archiver: WALArchiver) {
        self.server = server
        self.archiver = archiver
        hold = ArchiverHold(input: server.input)
    }

    // MARK: - Before a promotion

    /// Before `settings` are written. A standby without an upstream may be promoted next.
    func prepare(for settings: ManagedSettings, startsServer: Bool) async throws(BastionError) {
        if startsServer, subject?.route == .nowhere { subject = nil }
        guard settings.upstream == nil, settings.usesArchive != true else { return try hold.end() }
        guard startsServer || Files.exists(input.standbySignal), subject?.route != .nowhere else { return }
        let current = (try Files.list(input.walDirectory) ?? []).compactMap(TimelineHistoryFile.timeline(ofFile:)).max()
        await beginHold(promotingTo: (current ?? TimelineID(1)).next)
    }

    /// On the running standby, once the number is known.
    func prepare(promotingTo timeline: TimelineID) async throws(BastionError) {
        guard await beginHold(promotingTo: timeline) else { return }
        try await query("SELECT pg_reload_conf()", "reload the settings")
    }

    /// A promotion matters more than the hold, so errors leave the archiver free.
    @discardableResult
    private func beginHold(promotingTo timeline: TimelineID) async -> Bool {
        guard subject?.route != .nowhere, !hold.isActive, TimelineSurvey.holdsArchiver(promotingTo: timeline, verified: verified) else {
            return false
        }
        failingSince = nil
        do throws(BastionError) {
            var route = subject?.route
            if route == nil { route = try await archiver.policy().route }
            guard case .command(let command) = route else { return false }
            return try hold.begin(before: command)
        } catch {
            return false
        }
    }

    // MARK: - Beside the running server

    /// One round of background work.
    ///
    /// - Returns: The highest number in the archive, if known, and when the next round is due.
    func check(server facts: ServerFacts) async -> (newest: TimelineID?, delay: Duration) {
        do throws(BastionError) {
            let subject = try await currentSubject(facts)
            let isPrimary = !facts.isInRecovery
            if isPrimary, hold.isActive { try await renewHold(route: subject.route) }
            guard subject.route != .nowhere else { return (nil, .seconds(30)) }
            // PostgreSQL archives this file itself. Placeholders below it would be the end of the sequence until then.
            guard !isPrimary || !isReady(facts.timeline) else { return (newest, .milliseconds(200)) }
            let archive = try await open(subject, name: "timelines")
            if isPrimary {
                // If it lacks the file that was just archived, `restore_command` reads another archive.
                let isOther = hold.isActive ? try await archive?.history(of: facts.timeline) == nil : false
                // `repair` has waited for its turn, and would otherwise find this round writing.
                guard !isRepairing else { return (newest, .milliseconds(200)) }
                try await fill(facts, subject: subject, archive: isOther ? nil : archive, verified: verified)
            } else if try await archive?.survey(timeline: facts.timeline, history: facts.history, verified: verified).gaps().isEmpty ?? true
            {
                verified = facts.timeline
            }
            guard let archive else { return (nil, .seconds(30)) }
            var known = max(newest ?? facts.timeline, facts.timeline)
            if newest == nil { known = try await archive.newestTimeline(after: known) }
            // Limit: a command that returns a file for every name must not use up the numbers.
            let limit = TimelineID(facts.timeline.rawValue + TimelineSurvey.maximumDepth)
            newest = min(known < limit ? try await archive.sequence(after: known).last ?? known : known, limit)
            return (newest, .seconds(verified == facts.timeline ? 10 : 30))
        } catch {
            guard !facts.isInRecovery, hold.isActive else { return (newest, .seconds(30)) }
            let since = failingSince ?? .now
            failingSince = since
            if ContinuousClock.now - since >= TimelineKeeper.holdTimeout {
                do throws(BastionError) { try await endHold() } catch { return (newest, .seconds(2)) }
            }
            return (newest, .seconds(2))
        }
    }

    /// Asks the archive anew, and changes nothing. nil if the server does not archive.
    ///
    /// - Parameter timeout: Then the check continues in the background, and the answer is that of the previous one.
    func inspect(server facts: ServerFacts, timeout: Duration) async -> ArchiveTimelines? {
        let task = inspection ?? Task { await self.inspect(server: facts) }
        inspection = task
        if let result = await FirstResult.of(within: timeout, { await task.value }) { return result }
        if let lastInspection, lastInspection.timeline == facts.timeline { return lastInspection }
        var late = ArchiveTimelines(timeline: facts.timeline)
        late.error = "the WAL archive is slow; the check continues in the background"
        return late
    }

    private func inspect(server facts: ServerFacts) async -> ArchiveTimelines? {
        var result = ArchiveTimelines(timeline: facts.timeline)
        result.skipsNumbers = Int(facts.timeline.rawValue) > facts.history.count + 1
        defer { (inspection, lastInspection) = (nil, result) }
        do throws(BastionError) {
            let subject = try await currentSubject(facts)
            guard subject.route != .nowhere else { return nil }
            guard let archive = try await open(subject, name: "timelines-doctor") else { throw TimelineKeeper.cannotRead }
            result.foreign = try await archive.sequence(after: facts.timeline)
            if let own = try await archive.history(of: facts.timeline), own != facts.history {
                result.foreign.insert(facts.timeline, at: 0)
            }
            result.gaps = try await archive.survey(timeline: facts.timeline, history: facts.history, verified: nil).gaps()
        } catch {
            result.error = [error.message, error.detail].compactMap(\.self).joined(separator: ": ")
        }
        return result
    }

    /// - Returns: The history files that were missing.
    func repair(server facts: ServerFacts, isDryRun: Bool) async throws(BastionError) -> [String] {
        let subject = try await currentSubject(facts)
        guard subject.route != .nowhere else {
            throw BastionError(.preconditionFailed, "the primary does not archive WAL", hint: "see `pgbastion backup setup --help`")
        }
        let deadline = Deadline.after(.seconds(60))
        while isWriting || isRepairing || isReady(facts.timeline) {
            guard !deadline.isOver else {
                throw BastionError(
                    .timeout, "the archive has not accepted the history files of timeline \(facts.timeline)",
                    hint: "see PostgreSQL's log on the primary for the error of `archive_command`")
            }
            await pause(.milliseconds(100))
        }
        isRepairing = true
        defer { (isRepairing, lastInspection) = (false, nil) }
        guard let archive = try await open(subject, name: "timelines-repair") else { throw TimelineKeeper.cannotRead }
        guard !isDryRun else {
            return try await archive.survey(timeline: facts.timeline, history: facts.history, verified: nil).gaps().map(
                TimelineHistoryFile.name)
        }
        return try await fill(facts, subject: subject, archive: archive, verified: nil).map(TimelineHistoryFile.name)
    }

    // MARK: - Parts

    private static let cannotRead: BastionError = BastionError(
        .preconditionFailed, "the WAL archive cannot be read without restore_command", hint: "set it with `pgbastion pgconfig set`")

    @discardableResult
    private func fill(
        _ facts: ServerFacts, subject: Subject, archive: HistoryArchive?, verified known: TimelineID?
    ) async throws(BastionError) -> [TimelineID] {
        guard !isWriting else { throw BastionError(.busy, "history files are being archived", hint: "run the command again") }
        isWriting = true
        defer { isWriting = false }
        let parent = hold.isActive ? facts.history.last?.timeline : nil
        // Without lookups, only the numbers that this promotion skipped: `archive_command` must refuse to overwrite a file.
        let skipped = parent.map { stride(from: facts.timeline.rawValue - 1, to: $0.rawValue, by: -1).map { TimelineID($0) } } ?? []
        let gaps =
            try await archive?.survey(timeline: facts.timeline, history: facts.history, verified: known).gaps(above: parent) ?? skipped
        for number in gaps {
            try await push(number, history: facts.history, route: subject.route)
            guard let archive, try await archive.history(of: number) == nil else { continue }
            throw BastionError(
                .failed, "\(TimelineHistoryFile.name(number)) was archived, but restore_command does not find it",
                hint: "make archive_command and restore_command use the same archive")
        }
        verified = facts.timeline
        try await endHold()
        return gaps
    }

    /// An ancestor's history file is a prefix of ours. Any other number gets a placeholder, unless `pg_wal` has its file.
    private func push(_ timeline: TimelineID, history: [TimelineSwitch], route: ArchivePolicy.Route) async throws(BastionError) {
        let name = TimelineHistoryFile.name(timeline)
        if !Files.exists(input.walDirectory + "/" + name) {
            let switches = history.contains { $0.timeline == timeline } ? history.filter { $0.timeline < timeline } : []
            try DurableFiles.write(TimelineHistoryFile.text(of: switches), to: input.walDirectory + "/" + name)
        }
        guard case .command(let command) = route else { return try await pushThroughModule(timeline) }
        let result = try await archiver.archiveShell().archive(name, at: "pg_wal/" + name, command)
        guard result.succeeded else {
            throw BastionError(
                .io, "could not archive \(name): archive_command failed with \(result.status)",
                detail: try Redactor(command: command, input: input).redact(text: result.lines.suffix(2).joined(separator: "; ")),
                hint: "repair the archive or the access to it, and run `pgbastion archive repair`")
        }
    }

    private func pushThroughModule(_ timeline: TimelineID) async throws(BastionError) {
        try DurableFiles.write("", to: readyMark(timeline))
        try await query("SELECT pg_reload_conf()", "wake the archiver")
        let deadline = Deadline.after(TimelineKeeper.moduleTimeout)
        while isReady(timeline), !deadline.isOver { await pause(.milliseconds(100)) }
        guard isReady(timeline) else { return }
        // A file that the module refuses would block all WAL behind it.
        try DurableFiles.remove(readyMark(timeline))
        throw BastionError(.timeout, "archive_library has not archived \(TimelineHistoryFile.name(timeline))", hint: "see PostgreSQL's log")
    }

    private func readyMark(_ timeline: TimelineID) -> String {
        "\(input.walDirectory)/archive_status/\(TimelineHistoryFile.name(timeline)).ready"
    }

    private func isReady(_ timeline: TimelineID) -> Bool { Files.exists(readyMark(timeline)) }

    /// The hold contains a copy of `archive_command`, which the operator may correct meanwhile.
    private func renewHold(route: ArchivePolicy.Route) async throws(BastionError) {
        guard case .command(let command) = route else { return try await endHold() }
        if try hold.begin(before: command) { try await query("SELECT pg_reload_conf()", "reload the settings") }
    }

    private func endHold() async throws(BastionError) {
        guard hold.isActive else { return }
        try hold.end()
        try await query("SELECT pg_reload_conf()", "reload the settings")
    }

    private func currentSubject(_ facts: ServerFacts) async throws(BastionError) -> Subject {
        let question = """
            SELECT current_setting('archive_mode'), current_setting('archive_library', true),
              CASE WHEN strpos(command, '\(HeldArchiveCommand.signature)') = 0 THEN command ELSE (
                SELECT setting FROM pg_file_settings WHERE lower(name) = 'archive_command'
                  AND strpos(setting, '\(HeldArchiveCommand.signature)') = 0 ORDER BY seqno DESC LIMIT 1) END
            FROM current_setting('archive_command') command
            """
        let row = (try await query(question, "read the archive settings", within: .seconds(2)).rows.first ?? []).map { $0 ?? "" }
        guard row.count == 3 else { throw BastionError(.internal, "could not read the archive settings") }
        let policy = ArchivePolicy(mode: row[0], command: row[2], library: row[1])
        let current = Subject(
            route: policy.route, restoreCommand: try input.restoreCommand() ?? policy.impliedRestoreCommand,
            systemIdentifier: facts.systemIdentifier)
        if current != subject || verified ?? facts.timeline > facts.timeline { (verified, newest) = (nil, nil) }
        subject = current
        return current
    }

    /// nil if nothing says how to read the archive.
    private func open(_ subject: Subject, name: String) async throws(BastionError) -> HistoryArchive? {
        guard let command = subject.restoreCommand else { return nil }
        guard let bytes = await reader.controlData()?.segmentBytes else { throw BastionError(.io, "could not read pg_control") }
        return try HistoryArchive(shell: try await archiver.archiveShell(), restoreCommand: command, segmentBytes: bytes, name: name)
    }
}
