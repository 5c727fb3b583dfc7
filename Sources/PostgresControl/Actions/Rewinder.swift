import ClusterModel
import Glibc

/// Runs `pg_rewind`, after saving what it would overwrite.
actor Rewinder: ServerComponent {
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

    /// The procedure of AG19. After a failure the marker stays and the directory must not be started (D48).
    func rewind(_ source: PostgresEndpoint, _ reporter: JobReporter) async throws(BastionError) {
        try requireStopped()
        try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        let version = try version()
        guard version.rewindRecoversTarget else {
            throw BastionError(.preconditionFailed, "cannot rewind PostgreSQL \(version.major)", hint: "clone instead")
        }
        guard !DurableFiles.exists(input.dataDirectory + "/backup_label") else {
            throw BastionError(
                .preconditionFailed, "cannot rewind: the directory has a backup_label", hint: "clone instead")
        }
        if let retained = try Quarantine(input).retainedWithinDataDirectory() {
            throw BastionError(
                .preconditionFailed, "cannot rewind: pg_rewind would delete the old data in \"\(retained)\"",
                hint: "clone instead, or move or delete that directory")
        }
        let layout = try layout()
        let localFiles: LocalFiles = LocalFiles(input)
        if try JobMarker.read(input.markerFile)?.isComplete != false { try localFiles.deleteSaved() }
        let identity = DataIdentity.drawn()
        var marker = JobMarker(kind: .rewind, id: identity.id.short, isComplete: false)
        try marker.write(input.markerFile)
        try identity.write(input.dataIDFile)
        try store.writePassfiles(forReceiver: false)
        try await archiver.archiveReadySegments(reporter)
        try await exportLostWAL(source)
        try localFiles.save(beforeRewind: true)
        // Single-user recovery of an unclean directory refuses to run with this file.
        try DurableFiles.remove(input.standbySignal)
        try await recover(reporter)
        try await runRewind(source, layout, version, reporter)
        try localFiles.restoreAfterRewind()
        try removeCopiedSlots()
        try await configuration.apply(layout: layout)
        try DurableFiles.write("", to: input.standbySignal)
        try DurableFiles.flushDirectory(input.dataDirectory)
        try rebindIdentity(identity)
        marker.isComplete = true
        try marker.write(input.markerFile)
        try localFiles.deleteSaved()
    }

    /// `pg_rewind` would recover an unclean directory itself, but with the configuration files alone: without what our command line
    /// owns that fails for prepared transactions and logical slots, and it takes `wal_log_hints` back, without which nothing can be
    /// rewound where pages have no checksums.
    private func recover(_ reporter: JobReporter) async throws(BastionError) {
        guard let state = await reader.controlData()?.file.state, state != .shutDown, state != .shutDownInRecovery else { return }
        reporter.read("recovering the data directory")
        try PostmasterLock.disown(input.dataDirectory + "/postmaster.pid", in: input.dataDirectory)
        let arguments = ["--single", "-F"] + (try await parameters.command(asStandby: true)).arguments + ["template1"]
        let result = try await programs.run("postgres", arguments)
        guard result.succeeded else { throw result.error("could not recover \"\(input.dataDirectory)\" for the rewind") }
    }

    private func runRewind(
        _ source: PostgresEndpoint, _ layout: ConfigurationLayout, _ version: PostgresVersion, _ reporter: JobReporter
    ) async throws(BastionError) {
        let sourceDatabase: String = await SourceServer(endpoint: source, input: input).database()
        let connection = ConnectionText.text(
            source, user: input.rewindUser, passfile: input.jobPassfile, input,
            extra: [
                ("dbname", sourceDatabase), ("options", SessionOptions.text(version.sessionOptions)),
                ("application_name", "pgbastion_rewind"),
            ])
        var arguments = ["-D", input.dataDirectory, "--source-server=\(connection)", "-P"]
        if version.rewindTakesConfigFile { arguments.append("--config-file=\(layout.configFile)") }
        if try await !configured("restore_command", layout).isEmpty { arguments.append("--restore-target-wal") }
        let watcher = RewindWatcher(directory: input.dataDirectory, reporter: reporter)
        let result = try await programs.run("pg_rewind", arguments, passfile: input.jobPassfile) {
            line throws(BastionError) in try watcher.read(line)
        }
        guard result.succeeded else {
            throw result.error("could not rewind \"\(input.dataDirectory)\" to \"\(source.node)\"")
        }
    }

    private func removeCopiedSlots() throws(BastionError) {
        for name in try DurableFiles.list(input.dataDirectory + "/pg_replslot") ?? [] {
            try TreeDeleter(input).delete(slot: name, dataDirectory: input.dataDirectory, reason: "a slot from before the rewind")
        }
    }

    /// The directory stayed the same, only its contents are new: the new id is bound to it.
    private func rebindIdentity(_ identity: DataIdentity) throws(BastionError) {
        var bound = identity
        bound.inode = FileStamp(input.dataDirectory)?.inode
        try bound.write(input.dataIDFile)
    }

    /// Copies the WAL that the rewind will lose to `<data_dir>.lost-<time>`, for `salvage`.
    private func exportLostWAL(_ source: PostgresEndpoint) async throws(BastionError) {
        let stopped = try await inspector.inspectStopped()
        let bytes = await reader.controlData()?.segmentBytes ?? 16_777_216
        let theirs = try await SourceServer(endpoint: source, input: input).history()
        let fork = TimelineFork.find(
            stopped.history, stopped.end.timeline, theirs.history, theirs.timeline)
        guard let fork, stopped.end.lsn > fork.lsn else { return }
        let names = (try DurableFiles.list(input.walDirectory) ?? []).filter { name in
            if let timeline = TimelineHistoryFile.timeline(ofFile: name) { return timeline >= fork.timeline }
            guard let segment = WALSegment(name: name, segmentBytes: bytes), segment.timeline >= fork.timeline else {
                return false
            }
            return segment.number >= fork.lsn.rawValue / bytes && segment.number <= stopped.end.lsn.rawValue / bytes
        }
        let target = DataPlace(input.dataDirectory).lostWAL("lost-" + input.timestamp(), ownDirectory: input.ownDirectory)
        try DurableFiles.makeDirectory(target)
        for name in names { try DurableFiles.copy(input.walDirectory + "/" + name, to: target + "/" + name) }
        let note = "timeline \(stopped.end.timeline), from \(fork.lsn) to \(stopped.end.lsn)\n"
        try DurableFiles.write(note, to: target + "/pgbastion.lost")
    }
}

/// Follows the output of `pg_rewind`, and ends it before it changes anything when the disk is too small.
private final class RewindWatcher: Sendable {
    private let directory: String
    private let reporter: JobReporter

    init(directory: String, reporter: JobReporter) {
        self.directory = directory
        self.reporter = reporter
    }

    func read(_ line: String) throws(BastionError) {
        reporter.read(line)
        guard let needed = RewindWatcher.neededMegabytes(line), let free = DurableFiles.freeBytes(at: directory),
            free / 1_048_576 < needed
        else { return }
        throw BastionError(
            .preconditionFailed, "could not rewind: not enough free space in \"\(directory)\"",
            detail: "\(needed) MiB needed, \(free / 1_048_576) MiB free")
    }

    /// `pg_rewind: need to copy 52 MB (total source directory size is 73 MB)`; printed before the first write.
    static func neededMegabytes(_ line: String) -> UInt64? {
        guard let range = line.firstRange(of: "need to copy ") else { return nil }
        return UInt64(line[range.upperBound...].prefix { $0.isNumber })
    }
}
