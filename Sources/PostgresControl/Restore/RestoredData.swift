import ClusterModel
import Glibc
import Host

/// A data directory that came from a backup: whether it still needs archive recovery, and where that recovery ended.
struct RestoredData: Sendable {
    let input: PostgresSettingsInput

    /// For how long `status` shows the result of a recovery.
    private static let shownSeconds: Int = 7 * 86_400

    func complete(_ facts: inout PostgresFacts) {
        if input.restorePlan != nil { facts.hasBootstrapMethod = true }
        guard facts.dataDirectory == .present else {
            if input.restorePlan != nil, Files.exists(input.doubtMark) { facts.isRecoveryDoubtful = true }
            return
        }
        if facts.server == nil { facts.pendingRecovery = pendingRecovery }
        if facts.pendingRecovery != nil, Files.exists(input.doubtMark) { facts.isRecoveryDoubtful = true }
        guard facts.pendingRecovery == nil, let stamp = FileStamp(input.recoveredPointFile),
            time(nil) - stamp.seconds < RestoredData.shownSeconds
        else { return }
        // The record only informs: an unreadable one is left out.
        do { facts.recovered = try recordedPoint() } catch { facts.recovered = nil }
    }

    var pendingRecovery: PendingRecovery? {
        let directory = input.dataDirectory
        guard !DataDirectory.hasPostmaster(directory) else { return RecoveryServer.runs(in: directory) ? .running : nil }
        if Files.exists(directory + "/recovery.signal") { return .signalFile }
        // A clone or rewind leaves a label too, and continues by streaming.
        return Files.exists(directory + "/backup_label") && !Files.exists(input.markerFile) ? .backupLabel : nil
    }

    /// Recovers what an operator restored into the data directory; nil if that needs no recovery.
    func recover(_ request: RecoveryRequest, reporter: JobReporter) async throws(BastionError) -> RecoveredPoint? {
        let directory = input.dataDirectory
        try await stopLeftoverServer()
        guard pendingRecovery != nil else { return nil }
        // pgBackRest writes pg_control last, so a restore that is still running fails here.
        let found = try await ControlData(directory: directory, input: input).file.systemIdentifier
        if let expected = request.systemIdentifier, found != expected {
            throw BastionError(
                .preconditionFailed, "cannot recover \"\(directory)\": it is a backup of another cluster",
                detail: "system identifier \(found), this cluster has \(expected)", hint: "restore a backup of this cluster")
        }
        let bootstrapCommand = input.restorePlan.flatMap { plan in
            plan.method.restoreCommand.map { ArchiveCommand.filled($0, input.placeholders(plan.method, directory)) }
        }
        let settings = try RecoverySettings(
            restoredDirectory: directory, configFile: layout(of: directory).configFile,
            fallbackCommand: [request.restoreCommand, bootstrapCommand, input.methodRestoreCommand].compactMap { $0 }.first { !$0.isEmpty })
        guard request.allowsTarget || !settings.startsTimeline else {
            throw BastionError(
                .preconditionFailed, "cannot recover to target \(settings.targetText): one member cannot go back in time alone",
                hint: "to take the cluster back, stop pgbastion on all nodes and run `pgbastion backup --offline` and "
                    + "`pgbastion restore latest --bootstrap` here; to make it a replica, run `pgbastion node reinit \(input.nodeName)`")
        }
        // SE1: even in the same directory these are other data, which may lack commits that this node acknowledged.
        try DataIdentity.drawn().write(input.dataIDFile)
        try DurableFiles.remove(input.markerFile)
        var recovery = ArchiveRecovery(input: input, directory: directory, settings: settings, reporter: reporter)
        recovery.servedTimelines = request.servedTimelines ?? []
        recovery.requiresWholeArchive = request.allowsTarget && request.isAccepted != true
        let point = try await recovery.run().point
        if request.allowsTarget { try ArchiveLedger(input: input).write(nil) }
        if request.allowsTarget { try AutoConfiguration.delete(["recovery_min_apply_delay"], in: directory) }
        try await record(point, of: directory)
        return point
    }

    /// An immediate shutdown also ends the server's child processes, which SIGKILL would leave behind.
    private func stopLeftoverServer() async throws(BastionError) {
        guard RecoveryServer.runs(in: input.dataDirectory) else { return }
        let result = try await ProgramRunner(binDirectory: input.binDirectory)
            .run("pg_ctl", ["stop", "-m", "immediate", "-D", input.dataDirectory], within: .seconds(70))
        if RecoveryServer.runs(in: input.dataDirectory) { throw result.error("could not stop an earlier recovery", code: .busy) }
    }

    /// Stores the result, and creates the configuration files that a backup of Debian's layout lacks.
    func record(_ point: RecoveredPoint, of directory: String) async throws(BastionError) {
        let layout = layout(of: directory)
        try DurableFiles.remove(input.doubtMark)
        if layout.configFile.hasPrefix(directory + "/") { try DurableFiles.remove(input.adoptedFile) }
        try AccessRuleFiles(input: input, layout: layout).writeFirstRules()
        if !Files.exists(layout.configFile) {
            let segmentBytes: UInt64 = try await ControlData(directory: directory, input: input).segmentBytes
            try DurableFiles.write(RecoverySettings.walSizes(segmentBytes: segmentBytes), to: layout.configFile)
        }
        try DurableFiles.write(try OwnJSON.encode(point, input.recoveredPointFile), to: input.recoveredPointFile)
    }

    func recordedPoint() throws(BastionError) -> RecoveredPoint? {
        guard let text = try Files.read(input.recoveredPointFile) else { return nil }
        return try OwnJSON.decode(RecoveredPoint.self, text, input.recoveredPointFile)
    }

    private func layout(of directory: String) -> ConfigurationLayout {
        ConfigurationLayout(input, major: DataDirectory.version(directory)?.major ?? 0, copy: directory)
    }
}

extension PostgresSettingsInput {
    /// An archive recovery has ended, or would end, without WAL that the archive may have.
    var doubtMark: String { ownDirectory + "/recovery-doubtful" }
}
