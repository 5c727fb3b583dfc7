import BackupArchive
import ClusterModel
import ConfigFiles
import FoundationEssentials
import Glibc
import Host
import LocalNode
import Operations

/// `backup create`: nothing has its final name before it is whole and verified.
extension BackupCommands {
    func create(_ input: BackupInput, dryRun: Bool) async throws(BastionError) -> OperationResult {
        let configuration = try configuration()
        var run = try BackupRun(commands: self, configuration: configuration, input: input)
        let allNodes = input.allNodes == true ? try AllNodesBackup(input: input, connection: run.connection) : nil
        let data = try DataBackupRun(input: input, configuration: configuration, connection: run.connection)
        guard !dryRun else { return OperationResult(text: run.intention, data: run.intentionData) }
        do throws(BastionError) {
            // Before the delay: nodes that looked at different times could each find that another one leads.
            if let reason = data == nil ? try await run.reasonToSkip() : try await data?.reasonToSkip() {
                return try OperationResult(BackupCreateOutput(series: run.series, mode: run.mode, skipped: reason))
            }
            await run.splay()
            if let allNodes {
                let output = try await allNodes.run()
                await run.warnOfMissingDataBackup()
                return try OperationResult(output)
            }
            await run.ping(.start)
            let dataBackup: DataBackup? = try await run.backUpData(requested: data)
            if let dataBackup { note("stored \(dataBackup.text)") }
            var output = try await run.carryOut()
            output.dataBackup = dataBackup
            if let dataBackup, dataBackup.hasPageErrors {
                let damage = BastionError(
                    .integrity, "backup \(dataBackup.label) was stored, but the database has pages with a wrong checksum",
                    hint: "`pgbackrest info --set=\(dataBackup.label)` with the stanza lists the files; keep the older backups")
                run.data = .failed(damage)
                throw damage
            }
            await run.finish(exitStatus: 0)
            output.warnings = run.warnings
            if dataBackup == nil { await run.warnOfMissingDataBackup() }
            guard run.targets.usesStandardOutput else { return try OperationResult(output) }
            (output.warnings.map { "warning: \($0)" } + [output.text]).forEach(note)
            return .printed(0)
        } catch {
            await run.finish(exitStatus: error.code.exitStatus, error)
            // On success they stand in the result.
            run.warnings.forEach { note("warning: \($0)") }
            throw error
        }
    }
}

/// One run of `backup create`.
struct BackupRun {
    /// What became of the backup of the table data.
    fileprivate enum DataOutcome {
        case notNeeded, stored
        /// The run could not find out whether one is due.
        case undecided(BastionError)
        /// One was due, and could not be made.
        case missed(BastionError)
        /// The error ends the run, and says nothing about its state backup.
        case failed(BastionError)

        /// It is reported after the state backup has been stored.
        var deferredFailure: BastionError? {
            switch self {
            case .undecided(let error), .missed(let error): error
            case .notNeeded, .stored, .failed: nil
            }
        }

        /// For the catalogue. The command that holds pgBackRest's lock records its own result.
        var recordedFailure: BastionError? {
            switch self {
            case .missed(let error), .failed(let error): error.code == .locked ? nil : error
            case .notNeeded, .stored, .undecided: nil
            }
        }

        var isStored: Bool { if case .stored = self { true } else { false } }
        var endsRun: Bool { if case .failed = self { true } else { false } }
    }

    let commands: BackupCommands
    package let configuration: NodeConfiguration
    package let input: BackupInput
    let targets: BackupTargets
    package let connection: BackupConnection
    let began = ContinuousClock.now
    let startedAt = wallClockMilliseconds()
    package private(set) var warnings: [String] = []
    private var created: BackupRepository.Created?
    private var storedSize: Int64 = 0
    private var goodCount = 0
    private var copiesFailed = 0
    /// What was said, for the ping: at most its last 10 kB.
    private var log: [String] = []
    private var isRecorded = false
    fileprivate var data: DataOutcome = .notNeeded

    package init(commands: BackupCommands, configuration: NodeConfiguration, input: BackupInput) throws(BastionError) {
        self.commands = commands
        self.configuration = configuration
        self.input = input
        targets = try BackupTargets(
            input: input, stores: ArchiveStores(configuration: configuration, lockWait: input.lockWait?.duration, passed: commands.passed))
        var connection = BackupConnection(connect: commands.connect, note: commands.note)
        // `--stale` is for a cluster without a leader.
        connection.leaderWait = input.leaderWait?.duration ?? (input.stale == true ? .zero : connection.leaderWait)
        self.connection = connection
        if targets.usesStandardOutput, input.ifLeader == true || input.oncePer != nil {
            throw BastionError(.usage, "--if-leader and --once-per would leave standard output empty on other nodes")
        }
        if let window = input.oncePer?.duration, window < .seconds(1) || !isOnline {
            throw BastionError(.usage, "--once-per needs a time of at least 1s and a running daemon")
        }
    }

    package var series: String { input.series ?? "default" }
    package var mode: String { input.offline == true ? "offline" : input.stale == true ? "stale" : "linearizable" }
    private var directory: String { targets.main.location }
    private var isOnline: Bool { input.offline != true }
    private var elapsed: Double { (ContinuousClock.now - began).inSeconds }

    // MARK: before

    var intention: String {
        (input.data == true ? "if this node is the primary, would back up the data with pgBackRest, and " : "")
            + (dueData == nil ? "" : "if a data backup is due on this node, would take it, and ")
            + "would store a \(mode) backup of series \(series) in \(directory)\(copyDirectories.map { ", and in \($0)" }.joined())"
            + (input.allNodes == true ? ", and likewise on every other node" : "") + (input.noPrune == true ? "" : ", then apply retention")
    }
    var intentionData: JSONValue {
        .record([
            ("dir", .string(directory)), ("mode", .string(mode)), ("series", .string(series)),
            ("copy_to", .array(copyDirectories.map { .string($0) })), ("prunes", .bool(input.noPrune != true)),
        ])
    }

    func splay() async {
        let limit = input.splay?.duration ?? configuration.backup.splay
        guard limit > .zero else { return }
        do { try await Task.sleep(for: limit * Double.random(in: 0..<1)) } catch {}
    }

    /// `--if-leader`, `--once-per`: why there is nothing to do here.
    func reasonToSkip() async throws(BastionError) -> String? {
        if input.ifLeader == true, isOnline, let leader = try await connection.otherLeader() { return "\(leader) is the Raft leader" }
        guard let seconds = input.oncePer?.duration.components.seconds else { return nil }
        let claim = BackupClaim(
            series: series, window: wallClockMilliseconds() / 1_000 / seconds, windowSeconds: seconds, by: configuration.node.name)
        let (client, id) = (try connection.client(), RequestID.random("backup-"))
        let isClaimed = try await connection.retrying(also: [.unavailable]) { () async throws(BastionError) in
            try await client.claim(claim, requestID: id)
        }
        return isClaimed ? nil : "series \(series) already has a backup for this period"
    }

    // MARK: table data

    private var dueData: DataBackupRun? {
        commands.warnOperator == nil ? nil : DataBackupRun(ifDue: input, configuration: configuration, connection: connection)
    }

    /// The one of `--data`, or else one that is due. Only the failure of the former ends the run.
    mutating func backUpData(requested: DataBackupRun?) async throws(BastionError) -> DataBackup? {
        do throws(BastionError) {
            if requested == nil, try await dueData?.isDue() != true { return nil }
        } catch {
            data = .undecided(error)
            return nil
        }
        do throws(BastionError) {
            let backup: DataBackup? = if let requested { try await requested.perform() } else { try await dueData?.performDue() }
            data = .stored
            return backup
        } catch {
            data = requested == nil ? .missed(error) : .failed(error)
            if data.endsRun { throw error }
            return nil
        }
    }

    func warnOfMissingDataBackup() async {
        guard let warn = commands.warnOperator, mode == "linearizable",
            let problem = await DataStanding.problem(ofCluster: configuration.cluster.name, asking: connection)
        else { return }
        warn("warning: \(problem)")
    }

    // MARK: the protocol

    package mutating func carryOut() async throws(BastionError) -> BackupCreateOutput {
        if input.assumeCommitted == true || input.dataDir != nil, isOnline {
            throw BastionError(.usage, "--data-dir and --assume-committed need --offline")
        }
        let policy = commands.policy(configuration, keepWithin: input.retention?.duration)
        // R14 before anything is written.
        _ = try policy.plan(for: [], clusterID: "", series: series, now: .now)
        let main = BackupTargets.Target(store: try targets.main.store?.locked())
        let archive = try await fetch(existing: try await main.store?.list() ?? [])
        commands.passed(.fetched)
        let created = try await main.write(archive)
        (self.created, storedSize) = (created, archive.storedSize)
        created.notes.forEach { warn($0) }
        if let notice = created.manifest.secrets.omissionNotice(isEncrypted: archive.isEncrypted) { warnEvenIfQuiet(notice) }
        for (file, reason) in created.manifest.secrets.entries(of: .omittedFile).sorted(by: <) {
            warn("\(file) is not in the backup: \(reason)")
        }
        var output = output(created)
        var incomplete = [created.incomplete].compactMap { $0?.detail ?? $0?.message }
        if input.note != nil, input.keep != true { warn("--note is ignored without --keep") }
        do throws(BastionError) { try await pin(created, in: main) } catch { incomplete.append(error.oneLine) }
        for target in targets.copies {
            do throws(BastionError) {
                try await copy(archive, to: target, expecting: created)
                output.copies.append(target.location)
            } catch {
                incomplete.append(error.oneLine)
                copiesFailed += 1
            }
        }
        commands.passed(.copied)
        if !archive.isEncrypted, let notice = await targets.missingKeyNotice(for: created.manifest) { warnEvenIfQuiet(notice) }
        if incomplete.isEmpty, input.noPrune != true {
            // Further directories are pruned only on request, with `backup prune --dir`.
            for store in ([main] + targets.copies.filter { $0.store is RemoteStore }).compactMap(\.store) {
                do throws(BastionError) {
                    let pruned = try await store.prune(policy, clusterID: created.manifest.cluster.id, series: series, dryRun: false)
                    output.pruned += store.location == main.location ? pruned.deleted : pruned.deleted.map { store.address(of: $0) }
                    pruned.plan.warnings.forEach { warn($0) }
                    pruned.quarantined.forEach { warn("\($0) failed verification and was quarantined") }
                    if let failure = pruned.incomplete { throw failure }
                } catch {
                    incomplete.append(error.oneLine)
                }
            }
        }
        commands.passed(.pruned)
        goodCount = 1
        do throws(BastionError) {
            let good = try await main.store?.list().filter { $0.status == .good }.compactMap(\.manifest)
            if let good { goodCount = good.count { $0.cluster.id == created.manifest.cluster.id && $0.series == series } }
        } catch {
            incomplete.append(error.oneLine)
        }
        output.kept = goodCount
        await record(exitStatus: incomplete.isEmpty && data.deferredFailure == nil ? 0 : 7, &incomplete)
        output.durationSeconds = elapsed
        if let dataFailure = data.deferredFailure {
            throw BastionError(
                .incomplete, "state backup \(created.manifest.id) was stored, but the table data could not be backed up",
                detail: ([dataFailure.oneLine] + incomplete).joined(separator: "; "),
                hint: "correct the cause, then run `pgbastion backup --data`")
        }
        guard incomplete.isEmpty else {
            throw BastionError(
                .incomplete, "backup \(created.manifest.id) was stored, but a later step failed",
                detail: incomplete.joined(separator: "; "), hint: "`pgbastion backup list --all`, then `pgbastion backup prune --dry-run`")
        }
        return output
    }

    /// Everything that is needed to go on without the daemon, or nothing.
    private mutating func fetch(existing: [BackupRepository.Entry]) async throws(BastionError) -> NewArchive {
        let recipients = configuration.backup.recipients(replacingConfigured: input.encryptTo)
        // Unencrypted bytes stay in memory if the archive is to be encrypted.
        let folder: String = targets.main.store is DirectoryStore ? directory : StagingDirectory.parent
        let spool = Spool(folder: folder, memoryLimit: recipients.isEmpty ? Spool.memoryLimit : .max)
        var request = try self.request(existing)
        request.keepsFreeText = recipients.isEmpty ? nil : true
        guard isOnline else {
            let directory = input.dataDir ?? configuration.raft.dataDirectory
            let (contents, notes) = try OfflineArchive.contents(
                dataDirectory: directory, configuration: configuration, path: commands.configurationPath, request: request,
                assumesCommitted: input.assumeCommitted == true)
            notes.forEach { warn($0) }
            let prepared = try contents.prepared()
            try ArchiveWriter.write(prepared) { (piece) throws(BastionError) in try spool.append(piece) }
            return NewArchive(name: prepared.manifest.archiveName, spool: spool, recipients: recipients)
        }
        let client = try connection.client()
        // An error after the first byte is `integrity` and is not retried, so the spool is still empty at a retry.
        let name = try await connection.retrying { () async throws(BastionError) in
            try await client.fetchPermittedArchive(request, timeout: .seconds(3_600)) { (bytes) throws(BastionError) in
                try spool.append(bytes)
            }
        }
        return NewArchive(name: name, spool: spool, recipients: recipients)
    }

    private func request(_ entries: [BackupRepository.Entry]) throws(BastionError) -> ArchiveRequest {
        var labels: [String: String] = [:]
        for text in input.label ?? [] {
            let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2 else { throw BastionError(.usage, "the label \"\(text)\" is not KEY=VALUE") }
            labels[String(parts[0])] = String(parts[1])
        }
        waitForNextSecond(entries)
        let newest = entries.filter { entry in
            entry.status == .good && entry.manifest?.series == series && entry.manifest?.cluster.name == configuration.cluster.name
        }.compactMap(\.retained).max { $1.isOlder(than: $0) ? false : $0.isOlder(than: $1) }
        let previous = entries.first { $0.name == newest?.name }?.manifest
        return ArchiveRequest(
            mode: input.stale == true ? .stale : .linearizable, series: series, labels: labels, previousID: previous?.id,
            previousClusterID: previous?.cluster.id, includesConfiguration: input.noConfig != true,
            includesRunbooks: input.noRunbooks != true && configuration.backup.includesRunbooks,
            createdAt: getenv("SOURCE_DATE_EPOCH").flatMap { Int64(String(cString: $0)) })
    }

    /// Names count seconds: a second archive of the same state in the same second would need the name of the first.
    private func waitForNextSecond(_ entries: [BackupRepository.Entry]) {
        let now = WallTime.now.compact
        guard getenv("SOURCE_DATE_EPOCH") == nil, entries.contains(where: { $0.name.contains(now) }) else { return }
        pause(milliseconds: UInt32(1_005 - wallClockMilliseconds() % 1_000))
    }

    private func output(_ created: BackupRepository.Created) -> BackupCreateOutput {
        let manifest = created.manifest
        var output = BackupCreateOutput(series: manifest.series, mode: manifest.source.mode.rawValue)
        output.id = manifest.id
        output.path = targets.main.store?.address(of: created.name) ?? directory
        output.sizeBytes = storedSize
        output.encrypted = ArchiveName.isEncrypted(created.name)
        output.sha256 = created.sha256
        output.term = manifest.raft.term
        output.index = manifest.raft.index
        output.stateSHA256 = manifest.state.sha256
        output.agreedBy = manifest.state.agreedBy
        output.unreachable = manifest.state.unreachable
        output.verified = true
        return output
    }

    // MARK: follow-ups

    private var copyDirectories: [String] { targets.copies.map(\.location) }

    private func copy(_ archive: NewArchive, to target: BackupTargets.Target, expecting original: BackupRepository.Created)
        async throws(BastionError)
    {
        if target.store is RemoteStore { commands.note("uploading to \(target.location)") }
        let copied = try await target.write(archive)
        guard copied.sha256 == original.sha256 else { throw BastionError(.integrity, "the copy in \"\(target.location)\" differs") }
        if let incomplete = copied.incomplete { throw incomplete }
        try await pin(copied, in: target)
    }

    private func pin(_ created: BackupRepository.Created, in target: BackupTargets.Target) async throws(BastionError) {
        guard input.keep == true else { return }
        try await target.store?.setPin(.init(at: .now, by: BackupCommands.user, note: input.note ?? ""), on: created.name)
    }

    private mutating func warn(_ text: String) {
        warnings.append(text)
        log.append("warning: \(text)")
    }

    private mutating func warnEvenIfQuiet(_ text: String) {
        guard let warnOperator = commands.warnOperator else { return warn(text) }
        warnOperator("warning: \(text)")
        log.append("warning: \(text)")
    }

    private func catalogueLine(exitStatus: Int32) -> BackupRecord {
        var line = BackupRecord(
            id: created?.manifest.id ?? "", series: series, at: wallClockMilliseconds(), node: configuration.node.name,
            exitStatus: exitStatus)
        line.durationSeconds = elapsed
        line.goodCount = goodCount
        line.copiesFailed = copiesFailed
        guard let created else { return line }
        line.index = UInt64(clamping: created.manifest.raft.index)
        line.sizeBytes = UInt64(clamping: storedSize)
        line.sha256 = created.sha256
        line.stateSHA256 = created.manifest.state.sha256
        line.isVerified = true
        return line
    }

    /// Stale and offline there may be nobody to tell.
    private mutating func record(exitStatus: Int32, _ failures: inout [String]) async {
        isRecorded = true
        do throws(BastionError) {
            guard isOnline else { throw BastionError(.unavailable, "the daemon is stopped") }
            let (client, line, id) = (try connection.client(), catalogueLine(exitStatus: exitStatus), RequestID.random("backup-"))
            try await connection.retrying(also: [.unavailable]) { () async throws(BastionError) in
                try await client.record(line, requestID: id)
            }
        } catch {
            let text = "could not record the backup in the cluster: \(error.message)"
            if mode == "linearizable" { failures.append(text) } else { warn(text) }
        }
        commands.passed(.recorded)
    }

    /// Whom to tell of the end, and the catalogue line of a run that failed: none of them changes the exit status.
    package mutating func finish(exitStatus: Int32, _ error: BastionError? = nil) async {
        if let error { log.append("\(error.code.rawValue): \(error.message)\(error.detail.map { ": \($0)" } ?? "")") }
        let stateLine: BackupRecord? = data.endsRun && created == nil ? nil : catalogueLine(exitStatus: data.endsRun ? 0 : exitStatus)
        let dataLine: BackupRecord? = data.recordedFailure.map {
            BackupRecord(
                id: "", series: BackupStanding.dataSeries, at: wallClockMilliseconds(), node: configuration.node.name,
                exitStatus: $0.code.exitStatus)
        }
        for line in [isRecorded ? nil : stateLine, dataLine].compactMap(\.self) where error != nil && isOnline {
            do throws(BastionError) { try await connection.client().record(line, requestID: .random("backup-")) } catch {
                log.append("could not record the run in the cluster: \(error.message)")
            }
        }
        if let path = configuration.backup.textfile {
            do throws(BastionError) {
                for line in [stateLine, dataLine].compactMap(\.self) {
                    try BackupTextfile(line: line, startedAt: startedAt, hasDataBackup: data.isStored).write(to: path)
                }
            } catch {
                warn("the metrics could not be written to \"\(path)\": \(error.message)")
            }
        }
        commands.passed(.measured)
        await ping([0, 7].contains(exitStatus) && data.deferredFailure == nil ? .success : .failure)
        commands.passed(.pinged)
    }

    mutating func ping(_ kind: BackupPing.Kind) async {
        guard let url = configuration.backup.pingURL?.revealed else { return }
        let tail = log.joined(separator: "\n") + "\nrid=\(created?.manifest.id ?? "")\n"
        do throws(BastionError) {
            try await BackupPing(url: url).send(kind, Array(tail.utf8.suffix(10_000)))
        } catch {
            // The address may hold a secret and is not named.
            warn("could not ping the backup monitor: \(error.message)")
        }
    }
}
