import ClusterModel
import DataCore
import Host

/// D46: archives the WAL that a former primary left, which PostgreSQL's archiver will not. `ArchiveBacklog` and `ArchivePolicy` decide.
actor WALArchiver: ServerComponent {
    let server: LocalServer
    private let parameters: ParameterReader
    private let inspector: StoppedInspector
    /// nil: nothing is left to archive.
    private var archiving: Task<Void, Never>?
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer, parameters: ParameterReader, inspector: StoppedInspector) {
        self.server = server
        self.parameters = parameters
        self.inspector = inspector
    }

    /// Before a copy replaces the data, which it does in any case: the old directory is kept for a while.
    func archiveBeforeCopy(_ reporter: JobReporter) async {
        guard DataDirectory.state(input.dataDirectory) == .present else { return }
        do {
            try await archiveReadySegments(reporter)
        } catch {
            reporter.read("WAL of the former data directory may be missing in the archive: \(error.message)")
        }
    }

    /// Of a stopped primary; nil for any other server.
    private func lastCompleteSegment() async -> String? {
        do throws(BastionError) {
            guard !DataDirectory.hasPostmaster(input.dataDirectory), let bytes = await reader.controlData()?.segmentBytes else {
                return nil
            }
            let stopped = try await inspector.inspectStopped()
            guard !stopped.wasStandby, stopped.end.lsn.rawValue / bytes > 0 else { return nil }
            let number = stopped.end.lsn.rawValue / bytes - 1
            return WALSegment(timeline: stopped.end.timeline, number: number).name(segmentBytes: bytes)
        } catch {
            return nil
        }
    }

    /// Commands find what they find when the server runs them.
    func archiveShell(policy: ArchivePolicy? = nil) async throws(BastionError) -> ArchiveShell {
        let lines = try await parameters.command(asStandby: true).environment.compactMap { entry -> String? in
            guard let equals = entry.firstIndex(of: "=") else { return nil }
            return "export \(entry[..<equals])=" + ShellWord.quoted(String(entry[entry.index(after: equals)...])) + "\n"
        }
        let shell = ArchiveShell(input: input, restoreCommand: try input.restoreCommand() ?? policy?.impliedRestoreCommand)
        try DurableFiles.update(lines.joined(), at: shell.environment)
        return shell
    }

    /// What cannot be archived is kept in `PostgresSettingsInput.unarchivedWAL`, and the facts tell it as long as it is there.
    func archiveReadySegments(_ reporter: JobReporter) async throws(BastionError) {
        let lastComplete: String? = await lastCompleteSegment()
        let waiting: [String] = try backlog(in: input.walDirectory).waiting(lastCompleteSegment: lastComplete)
        guard !waiting.isEmpty else { return }
        let policy: ArchivePolicy = try await policy()
        switch policy.route {
        case .nowhere: return
        case .library: try setAside(waiting[...], reason: "`archive_library` is set", reporter: reporter)
        case .command where ArchiverHold(input: input).isActive:
            try setAside(waiting[...], reason: "the history files below their timeline are not archived", reporter: reporter)
        case .command(let command):
            let shell: ArchiveShell = try await archiveShell(policy: policy)
            for (number, segment) in waiting.enumerated() {
                let result: ProgramResult = try await shell.archive(segment, at: "pg_wal/" + segment, command)
                guard try await isArchived(segment, in: input.walDirectory, after: result, shell: shell) else {
                    return try setAside(waiting[number...], reason: "`archive_command` failed with \(result.status)", reporter: reporter)
                }
                try markDone(segment)
            }
        }
    }

    /// The source archives the WAL that came with a copy.
    func leaveToSource(walDirectory: String) throws(BastionError) {
        for name in try backlog(in: walDirectory).segmentsNotDone {
            try DurableFiles.remove("\(walDirectory)/archive_status/\(name).ready")
            try DurableFiles.write("", to: "\(walDirectory)/archive_status/\(name).done")
        }
    }

    /// Copies them, once: a job that fails is repeated.
    private func setAside(_ segments: ArraySlice<String>, reason: String, reporter: JobReporter) throws(BastionError) {
        reporter.read("\(segments.count) WAL files are not archived: \(reason)")
        let target: String = input.unarchivedWAL
        try DurableFiles.makeDirectory(target)
        for segment in segments where !Files.exists(target + "/" + segment) {
            // Limit: a disk is never filled with them.
            guard DiskSpace.freeBytes(at: target) ?? 0 > 1 << 30 else {
                throw BastionError(
                    .preconditionFailed, "could not keep WAL that is not archived: not enough free space in \"\(target)\"",
                    detail: reason, hint: "make `archive_command` work again")
            }
            // An interrupted copy must not pass for the segment.
            try DurableFiles.copy(input.walDirectory + "/" + segment, to: target + "/.partial")
            try DurableFiles.move(target + "/.partial", to: target + "/" + segment)
        }
        for segment in segments { try markDone(segment) }
    }

    func markDone(_ segment: String) throws(BastionError) {
        let mark: String = input.walDirectory + "/archive_status/" + segment
        if Files.exists(mark + ".ready") { try DurableFiles.move(mark + ".ready", to: mark + ".done") }
    }

    private func isArchived(
        _ name: String, in directory: String, after result: ProgramResult, shell: ArchiveShell
    ) async throws(BastionError) -> Bool {
        if result.succeeded { return true }
        let lookup: ArchiveLookupResult = try await shell.look(for: name, like: directory + "/" + name)
        // The successor may have archived its own copy.
        return lookup.countsAsArchived(refusedFile: name)
            || (lookup == .unknown && ArchiveLedger(input: input).read()?.covers(name: name) == true)
    }

    private func backlog(in directory: String) throws(BastionError) -> ArchiveBacklog {
        ArchiveBacklog(
            files: try Files.list(directory) ?? [], statusFiles: try Files.list(directory + "/archive_status") ?? [])
    }

    func policy() async throws(BastionError) -> ArchivePolicy {
        let layout: ConfigurationLayout = try layout()
        let mode: String = try await configured("archive_mode", layout)
        guard mode != "off" else { return ArchivePolicy(mode: mode, command: "", library: "") }
        var library: String = ""
        // Versions before 15 do not know the setting.
        do { library = try await configured("archive_library", layout) } catch { library = "" }
        let command: String = HeldArchiveCommand.original(of: try await configured("archive_command", layout))
        return ArchivePolicy(mode: mode, command: command, library: library)
    }

    // MARK: - Beside the running server

    private static let respite = Duration.seconds(2)
    private static let betweenTries = Duration.seconds(60)

    /// Does nothing when nothing is left, or somebody is at it.
    func keepArchiving() {
        guard archiving == nil, hasLeftovers() else { return }
        archiving = Task {
            // A change of roles needs the processor more.
            await self.pause(WALArchiver.respite)
            while await self.isSomethingLeft() {
                await self.pause(ArchiverHold(input: self.input).isActive ? WALArchiver.respite : WALArchiver.betweenTries)
            }
            self.archiving = nil
        }
    }

    private func setAsideFiles() throws(BastionError) -> [String] {
        (try Files.list(input.unarchivedWAL) ?? []).filter(ArchiveBacklog.isWALFile)
    }

    private func hasLeftovers() -> Bool {
        do throws(BastionError) {
            if try !setAsideFiles().isEmpty { return true }
            return Files.exists(input.standbySignal) ? try !backlog(in: input.walDirectory).ready.isEmpty : false
        } catch {
            return false
        }
    }

    private func isSomethingLeft() async -> Bool {
        do throws(BastionError) {
            let policy: ArchivePolicy = try await policy()
            guard case .command(let command) = policy.route else { return false }
            guard !ArchiverHold(input: input).isActive else { return true }
            if policy.isBacklogOrphaned(onStandby: Files.exists(input.standbySignal)) {
                if try !backlog(in: input.walDirectory).ready.isEmpty {
                    try await archiveReadySegments(JobReporter(kind: "archive") { _ in })
                }
            }
            let shell: ArchiveShell = try await archiveShell(policy: policy)
            for name in try setAsideFiles() {
                let result: ProgramResult = try await shell.archive(name, at: input.unarchivedWAL + "/" + name, command)
                guard try await isArchived(name, in: input.unarchivedWAL, after: result, shell: shell) else { return true }
                try TreeDeleter(input).delete(generated: input.unarchivedWAL + "/" + name, reason: "the archive has this WAL file")
            }
            return hasLeftovers()
        } catch {
            // The data directory was replaced meanwhile, or a disk is full: later.
            return hasLeftovers()
        }
    }
}

extension PostgresSettingsInput {
    /// WAL that a rewind or a copy replaced before it could be archived.
    var unarchivedWAL: String { ownDirectory + "/unarchived-wal" }
}
