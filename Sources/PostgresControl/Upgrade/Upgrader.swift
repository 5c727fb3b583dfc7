import ClusterModel
import DataCore
import Host

/// AG27: executes one node's steps of a major upgrade. `UpgradeDuty` chooses them, and `UpgradeJournal` says how far each has come.
actor Upgrader: ServerComponent {
    /// Limit: a checkpoint of a large server.
    private static let checkpointTimeout: Duration = .seconds(1500)
    /// Limit: statistics are a courtesy, and autovacuum completes them.
    private static let analyzeTimeout: Duration = .seconds(24 * 3600)

    let server: LocalServer
    private let parameters: ParameterReader
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.upgrade")
    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(server: LocalServer, parameters: ParameterReader) {
        self.server = server
        self.parameters = parameters
    }

    func perform(step: UpgradeStep, of upgrade: PostgresUpgrade) async throws(BastionError) {
        if step.needsStoppedServer {
            try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
            try requireStopped()
        }
        switch step {
        case .prepare: try await prepare(upgrade: upgrade)
        case .convert: try await replace(upgrade: upgrade, source: nil)
        case .link(let source): try await replace(upgrade: upgrade, source: source)
        case .interrupt: try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        case .restore: try restore(upgrade: upgrade)
        case .quarantine: try await quarantine(upgrade: upgrade)
        case .deleteUnused:
            if upgrade.isRollingBack, upgrade.wasPromoted, upgrade.retained?.rawValue == input.nodeName { await restoreStanza() }
            try deleteUnused(upgrade: upgrade)
        case .analyze: try await finish()
        }
    }

    // MARK: Forward

    private func prepare(upgrade: PostgresUpgrade) async throws(BastionError) {
        if let problem: String = try UpgradeChecker.fileProblem(to: upgrade.to, input: input) { throw BastionError(.failed, problem) }
        var journal: UpgradeJournal = try UpgradeJournal(upgrade: upgrade, input: input)
        let programs: String = try await input.programs.find(major: upgrade.to, preferred: input.upgradeBinDirectory)
        try await input.programs.remember(major: upgrade.to, directory: programs, current: journal.from)
        let swap: VersionSwap = VersionSwap(input: input, journal: journal)
        try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        try swap.deleteNew()
        let input: PostgresSettingsInput = self.input
        let session: SQLSession = SQLSession(label: "upgrade") { LocalConnection.parameters(input) }
        do throws(BastionError) {
            if input.nodeName == upgrade.primary.rawValue {
                let tools = try await UpgradePrograms(newPrograms: programs, to: upgrade.to, parameters: parameters)
                let sessions = DatabaseSessions(parameters: LocalConnection.parameters(input))
                try await tools.writeConfiguration(sessions: sessions)
                try await tools.initialize(
                    directory: swap.directory(.new), walDirectory: swap.walDirectory(.new), isDurable: true, sessions: sessions)
            }
            // Otherwise `flushNew` would write this backlog while clients wait.
            try DurableFiles.flushAll(on: input.dataDirectory)
            _ = try await session.query("CHECKPOINT", purpose: "run a checkpoint", within: Self.checkpointTimeout)
        } catch {
            try swap.deleteNew()
            throw error
        }
        try journal.write(stage: .prepared, input: input)
    }

    /// The primary converts its data with `pg_upgrade`. A replica links its files, beside the old ones.
    ///
    /// - Parameter source: The upgraded primary; nil on the primary itself.
    private func replace(upgrade: PostgresUpgrade, source: PostgresEndpoint?) async throws(BastionError) {
        var journal: UpgradeJournal = try requireJournal(of: upgrade)
        // The servers that `pg_upgrade` starts may have been killed with it.
        guard let replacement = Replacement(resuming: journal.replacementStage, isDisplacementRepeatable: source != nil) else {
            throw BastionError(.failed, "pg_upgrade was interrupted")
        }
        var tools: UpgradePrograms?
        try await replacement.run { (step: Replacement.Step) throws(BastionError) in
            let swap: VersionSwap = VersionSwap(input: input, journal: journal)
            switch step {
            case .inspect:
                journal = try await beginSwap(upgrade: upgrade)
                guard source == nil else { return }
                let programs: String = try await input.programs.find(major: upgrade.to, preferred: nil)
                tools = try await UpgradePrograms(newPrograms: programs, to: upgrade.to, parameters: parameters)
            case .stage: if let source { try await link(swap: swap, source: source) }
            case .record(let stage): try journal.record(stage, input: input)
            case .displace:
                // Before `pg_upgrade`: the guard would take a server in the data directory for one that somebody started by hand.
                try swap.putAside(as: .old)
                if let tools { try await convert(upgrade: upgrade, swap: swap, tools: tools) }
            case .install: try swap.installNew()
            case .verify: try DataDirectory.verify(input.dataDirectory, major: upgrade.to)
            case .retire: break  // The old data stays until the upgrade is finalized.
            case .revert: try journal.write(stage: .prepared, input: input)
            case .discard: if source != nil { try swap.deleteNew() }
            }
        }
    }

    private func convert(upgrade: PostgresUpgrade, swap: VersionSwap, tools: UpgradePrograms) async throws(BastionError) {
        let (old, new): (String, String) = (swap.directory(.old), swap.directory(.new))
        try await tools.upgrade(old: old, new: new, mode: upgrade.mode ?? .link, expendableSlots: upgrade.expendableSlotNames)
            .write(dataDirectory: new)
        try swap.flushNew()
        try ManifestWriter(upgrade: upgrade, oldVersion: swap.journal.from, old: old, new: new).write()
        try copyConfiguration(into: new)
    }

    private func link(swap: VersionSwap, source: PostgresEndpoint) async throws(BastionError) {
        try swap.deleteNew()
        try store.writePassfiles(forReceiver: nil)
        let session: SQLSession = SourceServer(endpoint: source, input: input).session(user: input.rewindUser)
        try await ReplicaLinker(swap: swap, source: session).build()
        await session.close()
        try copyConfiguration(into: swap.directory(.new))
    }

    /// Verifies the stopped server, and saves what the new data directory takes over from it.
    private func beginSwap(upgrade: PostgresUpgrade) async throws(BastionError) -> UpgradeJournal {
        let control: ControlFile = try await ControlData(directory: input.dataDirectory, input: input).file
        guard control.checkpointLSN == upgrade.checkpoint, control.state == .shutDown || control.state == .shutDownInRecovery else {
            throw BastionError(.preconditionFailed, "the server did not stop at the primary's shutdown checkpoint")
        }
        // A tablespace may have been created since the preparation.
        var journal: UpgradeJournal = try UpgradeJournal(upgrade: upgrade, input: input)
        try journal.write(stage: .prepared, input: input)
        try ExternalConfiguration(input: input).remember(layout: try layout())
        try LocalFiles(input).deleteSaved()
        try LocalFiles(input).save(beforeRewind: false)
        return journal
    }

    /// D47: the node keeps its own files, not those of `initdb`.
    private func copyConfiguration(into directory: String) throws(BastionError) {
        for name in ["postgresql.conf", "pg_hba.conf", "pg_ident.conf", "postmaster.opts"] {
            try DurableFiles.remove(directory + "/" + name)
        }
        try LocalFiles(input).restore(intoCopy: directory, withConfiguration: true)
        try LocalFiles(input).deleteSaved()
    }

    /// Beside the clients' work. Archiving is resumed first, and one failure does not prevent the rest.
    ///
    /// - Throws: What the operator must know, which the cluster records. `PostgresUpgradeOutput` shows each line as a warning, or as a
    ///   step if it begins with `next: `.
    private func finish() async throws(BastionError) {
        var lines: [String] = []
        var pgBackRest: PgBackRestUpgrade?
        do throws(BastionError) {
            let found: PgBackRestUpgrade? = try await pgBackRestUpgrade()
            try await found?.upgradeStanza()
            pgBackRest = found
        } catch {
            lines.append(error.description)
        }
        do throws(BastionError) { lines += try await UpgradeWarnings.advice(input: input) } catch { lines.append(error.description) }
        do throws(BastionError) { lines += try await updateExtensions() } catch { lines.append(error.description) }
        do throws(BastionError) { try await analyze() } catch { lines.append("ANALYZE failed: \(error.description)") }
        do throws(BastionError) { try await pgBackRest?.takeFullBackups() } catch {
            lines += ["a repository has no backup of the new version: \(error.description)", "next: run `pgbastion backup --data`"]
        }
        guard lines.isEmpty else { throw BastionError(.failed, lines.map { $0.replacing("\n", with: " ") }.joined(separator: "\n")) }
    }

    /// - Returns: The lines for `finish`.
    private func updateExtensions() async throws(BastionError) -> [String] {
        var connection: [String: String] = LocalConnection.parameters(input)
        // Clients wait behind a statement that waits for a lock.
        let own: [String: String] = ["synchronous_commit": "local", "lock_timeout": "5000"]
        connection["options"] = SessionOptions.text(try version().sessionOptions.merging(own) { $1 })
        return try await ExtensionUpdates(sessions: DatabaseSessions(parameters: connection)).run().flatMap {
            [$0.error.description, "next: in database \"\($0.database)\", run: \($0.statement);"]
        }
    }

    private func analyze() async throws(BastionError) {
        let version: PostgresVersion = try version()
        let options: String = SessionOptions.text(version.sessionOptions.merging(["synchronous_commit": "local"]) { _, own in own })
        let runner: ProgramRunner = ProgramRunner(binDirectory: input.binDirectory, environment: ["PGOPTIONS": options])
        let common: [String] = [
            "--all", "--quiet", "--jobs=\(UpgradePrograms.jobs)", "-h", input.socketDirectory, "-p", "\(input.port)", "-U", input.superuser,
        ]
        for pass in version.analyzePassesAfterUpgrade {
            let result: ProgramResult = try await runner.run("vacuumdb", common + pass, within: Self.analyzeTimeout)
            guard result.succeeded else { throw result.error("could not run vacuumdb") }
        }
        try await analyzePartitionedTables(version: version)
    }

    /// Neither `vacuumdb` nor autovacuum analyzes them. One that fails does not keep the others waiting.
    private func analyzePartitionedTables(version: PostgresVersion) async throws(BastionError) {
        var connection: [String: String] = LocalConnection.parameters(input)
        connection["options"] = SessionOptions.text(version.superuserOptions.merging(["lock_timeout": "0"]) { $1 })
        let sessions = DatabaseSessions(parameters: connection)
        let (statement, condition) = version.analyzesParentAlone ? ("ANALYZE ONLY ", "true") : ("ANALYZE ", "NOT relispartition")
        let question: String = "SELECT oid::regclass FROM pg_class WHERE relkind = 'p' AND relpersistence <> 't' AND \(condition)"
        var failure: BastionError?
        for database in try await sessions.names() {
            for table in try await sessions.run(question, in: database, purpose: "list the partitioned tables")[0].column {
                do {
                    try await sessions.run(statement + table, in: database, purpose: "analyze \(table)", within: Self.analyzeTimeout)
                } catch {
                    failure = failure ?? error
                }
            }
        }
        if let failure { throw failure }
    }

    // MARK: Rollback and end

    /// A rollback does not depend on the repository. If this fails, `status` shows that archiving fails.
    private func restoreStanza() async {
        do throws(BastionError) { try await pgBackRestUpgrade()?.upgradeStanza() } catch { return }
    }

    private func restore(upgrade: PostgresUpgrade) throws(BastionError) {
        var journal: UpgradeJournal = try requireJournal(of: upgrade)
        let swap: VersionSwap = VersionSwap(input: input, journal: journal)
        if journal.progress.stage == .installing || journal.progress.stage == .installed {
            try swap.putAside(as: .new)
            try journal.write(stage: .retiring, input: input)
        }
        try swap.installOld()
        // The new files are deleted while the server runs again.
        try journal.write(stage: .prepared, input: input)
    }

    private func deleteUnused(upgrade: PostgresUpgrade) throws(BastionError) {
        guard let journal = try UpgradeJournal.read(input: input), journal.progress.id == upgrade.id else { return }
        let swap: VersionSwap = VersionSwap(input: input, journal: journal)
        switch journal.progress.stage {
        case .prepared: try swap.deleteNew()
        case .installed: try swap.deleteOld()
        case .retiring, .installing: throw BastionError(.preconditionFailed, "cannot delete anything: no data directory is in place")
        }
        for name in [ManifestWriter.manifestName, ManifestWriter.controlName] {
            try DurableFiles.remove(input.dataDirectory + "/" + name)
        }
        if let target: Int = upgrade.targetVersion { try input.programs.select(current: target) }
        try DurableFiles.remove(input.upgradeJournalFile)
    }

    /// D49. After a rollback this data has writes that exist nowhere else, so a low disk does not shorten its retention.
    private func quarantine(upgrade: PostgresUpgrade) async throws(BastionError) {
        guard let target: Int = upgrade.targetVersion, let own: Int = DataDirectory.version(input.dataDirectory)?.major, own != target
        else { return }
        let programs: String = try await input.programs.find(major: target, preferred: input.upgradeBinDirectory)
        try await input.programs.remember(major: target, directory: programs, current: target)
        try deleteUnused(upgrade: upgrade)
        try ExternalConfiguration(input: input).move(from: own, to: target)
        try Quarantine(input).admitDataDirectory(keepSeconds: upgrade.isRollingBack ? 7 * 86_400 : nil)
    }

    private func requireJournal(of upgrade: PostgresUpgrade) throws(BastionError) -> UpgradeJournal {
        guard let journal = try UpgradeJournal.read(input: input), journal.progress.id == upgrade.id else {
            throw BastionError(.preconditionFailed, "this node was not prepared for the upgrade")
        }
        return journal
    }
}
