import ClusterModel
import DataCore
import Host
import Synchronization

/// Runs `pg_rewind` as a `Replacement`, after saving what it would overwrite.
actor Rewinder: ServerComponent {
    /// What the inspection found.
    private struct Findings {
        let stopped: StoppedServer
        let fork: WALPosition?
        let layout: ConfigurationLayout
        let version: PostgresVersion
        let restoresWAL: Bool
        var recoveryStep: Replacement.Step? { RewindPlan(stopped: stopped, fork: fork).recoveryStep }
    }

    let server: LocalServer
    private let configuration: ConfigurationKeeper
    private let parameters: ParameterReader
    private let inspector: StoppedInspector
    private let archiver: WALArchiver
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(
        server: LocalServer, configuration: ConfigurationKeeper, parameters: ParameterReader, inspector: StoppedInspector,
        archiver: WALArchiver
    ) {
        self.server = server
        self.configuration = configuration
        self.parameters = parameters
        self.inspector = inspector
        self.archiver = archiver
    }

    /// The procedure of AG19. The error is `unavailable` if the source was the cause, so that another attempt may succeed.
    func rewind(_ source: PostgresEndpoint, keepsWAL: Bool, _ reporter: JobReporter) async throws(BastionError) {
        var journal: JobJournal = try JobJournal(kind: .rewind, input: input)
        let localFiles: LocalFiles = LocalFiles(input)
        let watcher: RewindWatcher = RewindWatcher(directory: input.dataDirectory, reporter: reporter)
        var found: Findings?
        try await Replacement().run(wroteNothing: { found?.recoveryStep != .displace && watcher.output.failedWithoutWriting }) {
            (step: Replacement.Step) throws(BastionError) in
            guard let findings: Findings = found else {
                found = try await inspect(source: source)
                return
            }
            switch step {
            case .inspect: break
            case .stage:
                try await stage(findings: findings, keepsWAL: keepsWAL, reporter: reporter)
                // Archiving and recovery may have taken long.
                _ = try await history(of: source)
                if !journal.followsInterruptedJob { try localFiles.deleteSaved() }
                try localFiles.save(beforeRewind: true)
                // Safety: as for a clone, a stalled guard may have started the server since the inspection.
                try requireStopped()
            case .record(let stage): try journal.record(stage)
            case .displace:
                if findings.recoveryStep == .displace { try await recover(reporter) }
                try await runRewind(source: source, findings: findings, watcher: watcher)
            case .install: try await makeStandby(layout: findings.layout)
            case .verify: try DataDirectory.verify(input.dataDirectory, major: findings.version.major)
            case .retire: try localFiles.deleteSaved()
            case .revert: try journal.revert()
            case .discard: if !journal.followsInterruptedJob { try localFiles.deleteSaved() }
            }
        }
    }

    private func inspect(source: PostgresEndpoint) async throws(BastionError) -> Findings {
        try requireStopped()
        try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        let version = try version()
        guard version.rewindRecoversTarget else {
            throw BastionError(.preconditionFailed, "cannot rewind PostgreSQL \(version.major)", hint: "clone instead")
        }
        guard !Files.exists(input.dataDirectory + "/backup_label") else {
            throw BastionError(
                .preconditionFailed, "cannot rewind: the directory has a backup_label", hint: "clone instead")
        }
        if let retained = try Quarantine(input).retainedWithinDataDirectory() {
            throw BastionError(
                .preconditionFailed, "cannot rewind: pg_rewind would delete the old data in \"\(retained)\"",
                hint: "clone instead, or move or delete that directory")
        }
        try store.writePassfiles(forReceiver: false)
        let theirs = try await history(of: source)
        let stopped: StoppedServer = try await inspector.inspectStopped()
        let fork: WALPosition? = TimelineFork.find(stopped.history, stopped.end.timeline, theirs.history, theirs.timeline)
        let layout: ConfigurationLayout = try layout()
        let restoresWAL: Bool = try await !configured("restore_command", layout).isEmpty
        return Findings(stopped: stopped, fork: fork, layout: layout, version: version, restoresWAL: restoresWAL)
    }

    /// Also checks that the source admits the session that `pg_rewind` needs. A clone needs both connections too, so a failure is
    /// never a reason to clone.
    private func history(of source: PostgresEndpoint) async throws(BastionError) -> (timeline: TimelineID, history: [TimelineSwitch]) {
        let remote: SourceServer = SourceServer(endpoint: source, input: input)
        do {
            try await remote.requireSession()
            let found = try await remote.history()
            return (found.timeline, found.history)
        } catch {
            throw BastionError(.unavailable, error.message, detail: error.detail, hint: error.hint)
        }
    }

    private func stage(findings: Findings, keepsWAL: Bool, reporter: JobReporter) async throws(BastionError) {
        try await archiver.archiveReadySegments(reporter)
        let log: String? = LocalFileRule.relativePath(
            of: try await configured("log_directory", findings.layout), dataDirectory: input.dataDirectory)
        try LostFiles(input).save(
            stopped: findings.stopped, fork: findings.fork, segmentBytes: await reader.controlData()?.segmentBytes ?? 16_777_216,
            logDirectory: log.map { input.dataDirectory + "/" + $0 }, keepsWAL: keepsWAL, reporter: reporter)
        if findings.recoveryStep == .stage { try await recover(reporter) }
    }

    /// `pg_rewind` would recover an unclean directory itself, but with the configuration files alone: without what our command line
    /// owns that fails for prepared transactions and logical slots, and it takes `wal_log_hints` back, without which nothing can be
    /// rewound where pages have no checksums.
    private func recover(_ reporter: JobReporter) async throws(BastionError) {
        reporter.read("recovering the data directory")
        // Single-user mode refuses to run with this file. Every start writes it again (AG14).
        try DurableFiles.remove(input.standbySignal)
        try PostmasterLock.disownOrDeleteStale(dataDirectory: input.dataDirectory)
        // Safety: with fsync, unlike `pg_rewind`, because the recovered data may yet be promoted.
        let arguments = ["--single"] + (try await parameters.command(asStandby: true)).arguments + ["template1"]
        let result = try await programs.run("postgres", arguments)
        guard result.succeeded else { throw result.error("could not recover \"\(input.dataDirectory)\" for the rewind") }
    }

    private func runRewind(source: PostgresEndpoint, findings: Findings, watcher: RewindWatcher) async throws(BastionError) {
        let sourceDatabase: String = await SourceServer(endpoint: source, input: input).database()
        let connection = ConnectionText.text(
            source, user: input.rewindUser, passfile: input.jobPassfile, input,
            extra: [
                ("dbname", sourceDatabase), ("options", SessionOptions.text(findings.version.sessionOptions)),
                ("application_name", "pgbastion_rewind"),
            ])
        var arguments = ["-D", input.dataDirectory, "--source-server=\(connection)", "-P"]
        if findings.version.rewindTakesConfigFile { arguments.append("--config-file=\(findings.layout.configFile)") }
        if findings.restoresWAL { arguments.append("--restore-target-wal") }
        let result = try await programs.run("pg_rewind", arguments, passfile: input.jobPassfile) {
            line throws(BastionError) in try watcher.read(line)
        }
        guard result.succeeded else {
            throw result.error(
                "could not rewind \"\(input.dataDirectory)\" to \"\(source.node)\"",
                code: watcher.output.hasLostConnection ? .unavailable : .failed)
        }
    }

    private func makeStandby(layout: ConfigurationLayout) async throws(BastionError) {
        try LocalFiles(input).restoreAfterRewind()
        for name in try Files.list(input.dataDirectory + "/pg_replslot") ?? [] {
            try TreeDeleter(input).delete(slot: name, dataDirectory: input.dataDirectory, reason: "a slot from before the rewind")
        }
        try await configuration.apply(layout: layout)
        try DurableFiles.write("", to: input.standbySignal)
        try DurableFiles.flushDirectory(input.dataDirectory)
    }
}

/// Follows the output of `pg_rewind`, and ends it when the disk is too small.
private final class RewindWatcher: Sendable {
    private let directory: String
    private let reporter: JobReporter
    private let seen: Mutex<RewindOutput> = Mutex(RewindOutput())

    init(directory: String, reporter: JobReporter) {
        self.directory = directory
        self.reporter = reporter
    }

    var output: RewindOutput { seen.withLock { $0 } }

    func read(_ line: String) throws(BastionError) {
        seen.withLock { $0.read(line: line) }
        reporter.read(line)
        guard let needed = RewindOutput.neededMegabytes(line: line), let free = DiskSpace.freeBytes(at: directory),
            free / 1_048_576 < needed
        else { return }
        throw BastionError(
            .preconditionFailed, "could not rewind: not enough free space in \"\(directory)\"",
            detail: "\(needed) MiB needed, \(free / 1_048_576) MiB free")
    }
}
