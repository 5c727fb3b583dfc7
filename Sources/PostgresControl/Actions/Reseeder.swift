import ClusterModel
import DataCore
import Host

/// Replaces the data directory by a copy. It executes a `ReseedPlan` as a `Replacement`, and deletes only what the plan names.
actor Reseeder: ServerComponent {
    private struct Attempt {
        let found: ReseedSurvey.Findings
        let plan: ReseedPlan
        let watcher: CloneWatcher

        init(found: ReseedSurvey.Findings, reporter: JobReporter) throws(BastionError) {
            self.found = found
            plan = try found.plan()
            watcher = CloneWatcher(found.job, reporter: reporter)
        }
    }

    private static let unfinishedCopyReason: String = "the copy of an interrupted clone"
    let server: LocalServer
    private let configuration: ConfigurationKeeper
    private let adopter: ConfigurationAdopter
    private let archiver: WALArchiver
    private let survey: ReseedSurvey
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer, configuration: ConfigurationKeeper, adopter: ConfigurationAdopter, archiver: WALArchiver) {
        self.server = server
        self.configuration = configuration
        self.adopter = adopter
        self.archiver = archiver
        survey = ReseedSurvey(input: server.input)
    }

    /// AG16. `pg_basebackup` may announce more than the source told, and another cluster tells nothing. Then the plan is made once more.
    func clone(source: PostgresEndpoint, slot: String?, keepOldSeconds: UInt64?, reporter: JobReporter) async throws(BastionError) {
        var attempt: Attempt?
        let journal: JobJournal = try JobJournal(kind: .clone, input: input)
        do {
            try await replace(journal: journal, reporter: reporter) { () throws(BastionError) -> Attempt in
                let first: Attempt = try await inspect(
                    source: source, slot: slot, keepOldSeconds: keepOldSeconds, journal: journal, reporter: reporter)
                attempt = first
                return first
            }
        } catch {
            guard let attempt, let bytes = attempt.watcher.unfitBytes else { throw error }
            let second: Attempt = try Attempt(found: await survey.remeasured(attempt.found, copyBytes: bytes), reporter: reporter)
            guard second.plan.deletesData else { throw error }
            try await replace(journal: journal, reporter: reporter) { () throws(BastionError) -> Attempt in second }
        }
    }

    private func replace(
        journal initial: JobJournal, reporter: JobReporter, inspect: () async throws(BastionError) -> Attempt
    ) async throws(BastionError) {
        var journal: JobJournal = initial
        var inspected: Attempt?
        var method: CopyMethod?
        // Staging records what it learns about the copy's configuration in this file.
        let adopted: String? = try Files.read(input.adoptedFile)
        try await Replacement().run { (step: Replacement.Step) throws(BastionError) in
            guard let attempt: Attempt = inspected else {
                inspected = try await inspect()
                return
            }
            switch step {
            case .inspect: break
            case .stage, .displace, .install:
                for part in attempt.plan.steps(during: step) {
                    method = try await execute(step: part, of: attempt, reporter: reporter) ?? method
                }
                // Safety: a guard that was stalled may have carried out an earlier order to start the server.
                if step == .stage { try requireStopped() }
            case .record(let stage): try journal.record(stage, method: method?.isBaseBackup == false ? method?.name : nil)
            case .verify: try DataDirectory.verify(input.dataDirectory, major: nil)
            case .retire:
                try LocalFiles(input).deleteSaved()
                try Quarantine(input).remember(keepSeconds: nil)
            case .revert: try journal.revert()
            case .discard:
                try attempt.found.job.deleteCopy(with: TreeDeleter(input))
                if let adopted {
                    try DurableFiles.update(adopted, at: input.adoptedFile)
                } else {
                    try DurableFiles.remove(input.adoptedFile)
                }
            }
        }
    }

    /// Deletes nothing until the plan stands.
    private func inspect(
        source: PostgresEndpoint, slot: String?, keepOldSeconds: UInt64?, journal: JobJournal, reporter: JobReporter
    ) async throws(BastionError) -> Attempt {
        try requireStopped()
        try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        try DataPlace(input.dataDirectory).requireRights()
        let keepSeconds: UInt64? = try Quarantine(input).keepSeconds(requested: keepOldSeconds, after: journal.former)
        var isPrepared: Bool = true
        // An unfinished copy may fill the disk, so a failure counts only after that is deleted.
        do { try writeRequestFiles(keepSeconds: keepSeconds) } catch { isPrepared = false }
        try requirePasswords(for: source)
        var found: ReseedSurvey.Findings = try await survey.findings(
            source: source, slot: slot, keepOldSeconds: keepSeconds, id: journal.id)
        // If the last copy never streamed, the node's own files may be why.
        found.job.keepsLocalFiles = journal.former?.job != .cloneComplete
        let attempt: Attempt = try Attempt(found: found, reporter: reporter)
        try deleteUnfinishedCopies(plan: attempt.plan)
        if !isPrepared { try writeRequestFiles(keepSeconds: keepSeconds) }
        if source.isOutside, let slot { try await SourceServer(endpoint: source, input: input).create(slot: slot) }
        await archiver.archiveBeforeCopy(reporter)
        if !journal.followsInterruptedJob { try LocalFiles(input).deleteSaved() }
        try store.writePassfiles(forReceiver: false)
        for method in found.facts.methods {
            guard let program = method.missingProgram else { continue }
            reporter.gaveUp(method.name, BastionError(.invalidConfiguration, "could not find \"\(program)\""))
        }
        return attempt
    }

    /// D49: nothing is wiped; the directory gets another name and keeps the reason beside its files.
    func quarantine(_ reason: String) throws(BastionError) {
        try requireStopped()
        try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        if DataDirectory.state(input.dataDirectory) == .present {
            let target = try Quarantine(input).admitDataDirectory()
            try DurableFiles.write(reason + "\n", to: target + "/pgbastion.quarantine")
        }
        try DurableFiles.remove(input.markerFile)
    }

    private func writeRequestFiles(keepSeconds: UInt64?) throws(BastionError) {
        try Quarantine(input).remember(keepSeconds: keepSeconds)
        try store.writePassfiles(forReceiver: nil)
    }

    private func deleteUnfinishedCopies(plan: ReseedPlan) throws(BastionError) {
        for case .deleteUnfinishedCopy(let path) in plan.steps {
            try TreeDeleter(input).delete(generated: path, reason: Reseeder.unfinishedCopyReason)
        }
    }

    /// Nobody can hand us the passwords of another cluster.
    private func requirePasswords(for source: PostgresEndpoint) throws(BastionError) {
        guard source.isOutside, try store.load() == nil else { return }
        throw BastionError(
            .preconditionFailed,
            "cannot clone from \(source.host):\(source.port): the password of its role \"\(input.replicationUser)\" is not known",
            hint: "copy its secrets.json to \(input.secretsFile)")
    }

    /// - Returns: The method that made the copy, if this step makes it.
    private func execute(step: ReseedPlan.Step, of attempt: Attempt, reporter: JobReporter) async throws(BastionError) -> CopyMethod? {
        let job: CloneJob = attempt.found.job
        let place: DataPlace = DataPlace(input.dataDirectory)
        let quarantine: Quarantine = Quarantine(input)
        let reason: String = "old data: --keep-old 0, and the disk has no room for both copies"
        switch step {
        case .deleteUnfinishedCopy(let path): try TreeDeleter(input).delete(generated: path, reason: Reseeder.unfinishedCopyReason)
        case .deleteOldData(let path):
            try quarantine.delete(path: path, reason: reason)
            reporter.gaveUp("old data", BastionError(.preconditionFailed, "deleted \"\(path)\" to make room (--keep-old 0)"))
        case .deleteCurrentData:
            try LocalFiles(input).save(beforeRewind: false)
            // Moved aside first, so that an interruption leaves no half data directory.
            try quarantine.delete(path: try quarantine.admitDataDirectory(), reason: reason)
            reporter.gaveUp("old data", BastionError(.preconditionFailed, "deleted \"\(place.path)\" to make room (--keep-old 0)"))
        case .copy(let names):
            let method: CopyMethod = try await copy(found: attempt.found, methodNames: names, watcher: attempt.watcher, reporter: reporter)
            if job.keepsLocalFiles { try await keepLocalFiles(inCopy: job.target, reporter: reporter) }
            try await makeStandby(of: job.target)
            return method
        case .quarantineCurrentData(let seconds):
            if DataDirectory.state(place.path) == .present { try quarantine.admitDataDirectory(keepSeconds: seconds) }
        case .installCopy:
            try DurableFiles.remove(input.recoveredPointFile)
            for disk in job.disks where Files.exists(disk.copy) { try disk.place.settle(disk.copy, of: job.target) }
            try place.settle(job.target)
        }
        return nil
    }

    private func copy(
        found: ReseedSurvey.Findings, methodNames: [String], watcher: CloneWatcher, reporter: JobReporter
    ) async throws(BastionError) -> CopyMethod {
        let job: CloneJob = found.job
        let place: DataPlace = DataPlace(input.dataDirectory)
        if DataDirectory.state(place.path) != .present, let old = try place.quarantined().last {
            try Quarantine(input).vacateDisks(of: old)
        }
        try DurableFiles.makeDirectory(Paths.parent(of: job.target), mode: 0o755)
        for disk in job.disks where disk.sourcePath != nil && !job.source.isOutside { try DurableFiles.makeDirectory(disk.place.path) }
        var failure: BastionError = BastionError(.internal, "cannot clone: the plan names no method")
        for method in found.methods where methodNames.contains(method.name) {
            reporter.begin(method)
            do {
                try await CloneCopier(server: server).copy(job: job, by: method, watcher: watcher, reporter: reporter)
                return method
            } catch {
                failure = error
                if found.methods.count > 1 { reporter.gaveUp(method.name, error) }
            }
        }
        throw failure
    }

    /// D47. A configuration that PostgreSQL rejects may be the reason for the clone, so the source's is used then.
    private func keepLocalFiles(inCopy target: String, reporter: JobReporter) async throws(BastionError) {
        let files: LocalFiles = LocalFiles(input)
        if DataDirectory.state(input.dataDirectory) == .present { try files.save(beforeRewind: false) }
        guard try files.areSaved(forCopy: target) else { return }
        try await configuration.createSettingsFile()
        let layout = ConfigurationLayout(input, major: DataDirectory.version(target)?.major ?? 0, copy: target)
        let configFile: String = layout.moved(from: target, to: input.savedConfiguration).configFile
        let check = try await programs.show(setting: "port", dataDirectory: input.savedConfiguration, configFile: configFile)
        if !check.succeeded { reporter.gaveUp("local configuration", check.error("PostgreSQL rejects it, so the source's is used")) }
        try files.restore(intoCopy: target, withConfiguration: check.succeeded)
    }

    /// Slots are not part of a base backup; our files and `standby.signal` are put in before the directory gets its name.
    private func makeStandby(of target: String) async throws(BastionError) {
        let major = DataDirectory.version(target)?.major ?? 0
        let layout = ConfigurationLayout(input, major: major, copy: target)
        try DurableFiles.remove(target + "/pg_wal/pgbastion.probe")
        try await archiver.leaveToSource(walDirectory: target + "/pg_wal")
        // The copy brings its own configuration: what an earlier one said does not count any more.
        if layout.configFile.hasPrefix(target + "/") { try DurableFiles.remove(input.adoptedFile) }
        LocalFiles(input).restrictKey(inCopy: target, configFile: layout.configFile)
        try await adopter.learnStopped(layout, dataDirectory: target)
        try AccessRuleFiles(input: input, layout: layout).writeFirstRules()
        try await configuration.apply(layout: layout)
        try DurableFiles.write("", to: target + "/standby.signal")
        try DurableFiles.flushDirectory(target)
    }
}
