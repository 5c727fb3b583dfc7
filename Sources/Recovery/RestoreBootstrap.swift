import BackupArchive
import Backups
import ClusterModel
import ConfigFiles
import FailoverCore
import Host
import LocalNode
import NodeCore
import Operations
import PostgresControl
import RaftCore
import RaftIO

/// `restore ARCHIVE --bootstrap`: the checks in their order, then what changes something.
package struct RestoreBootstrap: Sendable {
    /// Everything that is known before something is changed.
    package struct Plan: Sendable {
        package var source: RestoreSource
        package var movesTo: String?
        package var time: WallTime
        package var warnings: [String]
        package var configurationNotes: [String]
        /// nil: the data directory is left as it is.
        package var data: DataRecovery?
        /// Missing files that the data restore needs.
        var toolFiles: [SiteFile]
        /// Missing files that are written once the data is there.
        var siteFiles: [SiteFile]
        var next: [String]

        var createdFiles: [String] { (toolFiles + siteFiles).map(\.path) }

        /// What no backup contains, and where it belongs.
        var missingSecrets: [String] {
            (toolFiles + siteFiles).flatMap(\.missingSecrets)
                + source.manifest.secrets.settings.sorted { $0.key < $1.key }.map {
                    "the setting \($0.key), with `pgbastion pgconfig set`; it was: \($0.value)"
                }
        }
    }

    /// Raft's index jumps by this much: no entry of the old cluster can be taken for one of the new.
    package static let indexGap: UInt64 = 1_000_000

    package let node: RestoredNode
    let source: RestoreSource
    let input: RestoreInput
    var wallClock: @Sendable () -> Int64 = wallClockMilliseconds

    /// Fetches and verifies the archive. Changes nothing.
    package init(configurationPath path: String, input: RestoreInput) async throws(BastionError) {
        guard input.tokenFile != "-" else { throw BastionError(.usage, "--token-file of restore must name a file") }
        let token = try input.tokenFile.map { path throws(BastionError) in try TokenFile.token(in: path) }
        let existing = try RecoverySite.configurationIfPresent(at: path)
        if let existing { try DirectoryHold.requireFree(existing.raft.dataDirectory) }
        self.input = input
        source = try await RestoreSource.open(input, configuration: existing)
        node = try RestoredNode(configurationPath: path, source: source, input: input, token: token)
    }

    var site: RecoverySite { node.site }
    private var configuration: NodeConfiguration { site.configuration }
    private var members: FormerMembers { FormerMembers(site: site, source: source) }

    // MARK: Checks

    /// Changes nothing on disk, whatever it finds.
    package func plan() async throws(BastionError) -> Plan {
        try site.requireStopped()
        try DirectorySwap.refuseUnfinished(site.directory)
        try checkNames()
        let data = try DataRecovery.planned(for: node, source: source, input: input)
        // The full probe waits for machines that are off, so it runs while the data is restored.
        let answers = data == nil ? await members.probe() : await members.probeBriefly()
        if !input.ignoresMembers { try members.requireStopped(answers) }
        try checkPostgres()
        try site.requireRoom(for: Int(source.manifest.files.first?.size ?? 0) * 2 + (32 << 20))
        let time = try site.stamp()
        let isRebuilt = node.isBare || data != nil
        let hasData = configuration.postgresql?.dataDirectory.map(DataRestore.hasData) ?? false
        let runbooks = isRebuilt ? source.files.runbooks(besideConfiguration: site.configurationPath) : []
        let kept = runbooks.filter { $0.exists && Files.text(of: $0.path) != $0.text }
        let kitFiles: [SiteFile] = try source.files.kitFiles(for: configuration, at: site.configurationPath)
        let foreign: [SiteFile] = kitFiles.filter { $0.isSecret && $0.exists && Files.text(of: $0.path) != $0.text }
        let others = source.state.memberNodes.filter { $0.name != site.node }
        return Plan(
            source: source, movesTo: site.swap.exists ? site.swap.sibling("pre-restore", time.compact) : nil, time: time,
            warnings: warnings(answers) + foreign.map { "kept, although it differs from the recovery kit: \($0.path)" },
            configurationNotes: configurationNotes() + kept.map { "kept, although it differs from the backup: \($0.path)" }, data: data,
            toolFiles: isRebuilt || input.kit != nil ? source.files.pgBackRestFiles.filter { !$0.exists } : [],
            siteFiles: (runbooks + kitFiles).filter { !$0.exists } + node.files,
            next: isRebuilt && !hasData
                ? RecoveryText.nextAfterRebuild(site, input: input, others: others)
                : RecoveryText.next(site, others: others))
    }

    /// The archive is of this cluster, and knows this node, which is the one that was meant.
    private func checkNames() throws(BastionError) {
        guard source.manifest.cluster.name == site.clusterName else {
            throw refusal(
                .preconditionFailed, "cluster_name_mismatch",
                "the backup belongs to cluster \"\(source.manifest.cluster.name)\", the configuration names \"\(site.clusterName)\"",
                hint: "restore the right backup, or correct cluster.name in \"\(site.configurationPath)\"")
        }
        let here = site.node.rawValue
        guard input.node ?? here == here else {
            throw refusal(
                .preconditionFailed, "other_node", "this is node \"\(here)\", and the restore is meant for \"\(input.node ?? here)\"",
                hint: "run it on the node that is to be the first voter")
        }
        let members = source.state.memberNodes.map(\.name)
        guard members.contains(site.node) || input.asNewNode == true else {
            throw refusal(
                .preconditionFailed, "node_unknown", "node \"\(site.node)\" is not a member in the backup",
                detail: "members: \(members.map(\.rawValue).joined(separator: ", "))",
                hint: "restore on one of them, or add --as-new-node")
        }
    }

    /// The data that are here belong to it.
    private func checkPostgres() throws(BastionError) {
        guard let expected = source.manifest.postgres.systemIdentifier,
            let directory = configuration.postgresql?.dataDirectory,
            let found = ControlFileHeader(dataDirectory: directory)?.systemIdentifier
        else { return }
        guard String(found) == expected else {
            throw refusal(
                .integrity, "system_id_mismatch", "the PostgreSQL data in \"\(directory)\" does not belong to the backup's cluster",
                detail: "system identifier \(found), the backup has \(expected)",
                hint: "restore a backup of this cluster, or put the right data directory there")
        }
    }

    private func warnings(_ answers: [MemberProbe.Answer]) -> [String] {
        var list = source.archive.warnings + node.warnings + source.files.kitWarnings
        let age = Duration.milliseconds(wallClock() - source.manifest.createdAt.seconds * 1000)
        if age > configuration.backup.maxAge {
            list.append("the backup is \(RecoveryText.age(age)) old; backup.max_age is \(RecoveryText.age(configuration.backup.maxAge))")
        }
        if source.manifest.source.mode == .stale {
            list.append("the backup was made without a Raft leader (--stale): it may lack the newest changes")
        }
        if source.manifest.source.assumedCommitted { list.append("the backup has entries that were assumed to be committed") }
        if let newer = source.archive.newerID { list.append("there is a newer valid backup: \(newer)") }
        let silent = answers.filter { $0.hello == nil }.map(\.name)
        if !silent.isEmpty { list.append("not reached: \(silent.joined(separator: ", ")); make sure that pgbastion is stopped there") }
        if configuration.postgresql?.dataDirectory == nil { list.append("this node has no PostgreSQL: it is a witness") }
        if !source.archive.isSealed { list.append("the checksum file is missing (--override unsealed)") }
        if input.ignoresMembers {
            let alive = answers.filter { $0.belongs(to: source.clusterID) }.map(\.name)
            list.append("--assume-dead: members that run are ignored" + (alive.isEmpty ? "" : ": \(alive.joined(separator: ", "))"))
        }
        return list
    }

    /// The configuration here is not overwritten: what differs from the archived one, and which secrets it has to have.
    private func configurationNotes() -> [String] {
        guard !node.isBare else { return [] }
        let keys = source.files.configuration.redactedKeys
        let secrets = keys.map { "not in the backup: \($0) is taken from the local configuration file" }
        let archived: NodeConfiguration
        do throws(BastionError) { archived = try source.files.configuration.parsed(as: "the archived configuration") } catch {
            return secrets
        }
        let own = Set(["node.name", "node.address", "raft.bootstrap", "raft.join", "api.auth_token"] + keys)
        let changes = ConfigurationChanges(from: archived, to: configuration)
        let differing = (changes.reloadable + changes.needsRestart).filter { !own.contains($0.key) }.sorted { $0.key < $1.key }
        return secrets + differing.map { "differs from the archived configuration: \($0)" }
    }

    // MARK: Actions

    package struct Outcome: Sendable {
        package var clusterID: ClusterID
        package var parentID: ClusterID?
        package var epoch: UInt32
        package var movedTo: String?
        /// Ids of directives that were pending or running.
        package var cancelledDirectives: [String]
        package var droppedMembers: [NodeName]
        package var claimedPrimary: NodeName?
        package var warnings: [String]
        package var next: [String]
        var recovered: RecoveredPoint?
    }

    /// - Throws: `.io`; whatever it throws, the directory is the old one as a whole, or the new one as a whole.
    package func carryOut(_ plan: Plan, note: @escaping @Sendable (String) -> Void) async throws(BastionError) -> Outcome {
        var warnings = plan.warnings
        if !node.isBare, site.swap.exists, try !site.swap.content().isEmpty {
            // Best effort, and before the lock is taken: the directory is read like that of any stopped daemon.
            warnings += await SafetyBackup.make(site, series: "pre-restore").warnings
        }
        let account = ServiceAccount(configuration)
        for directory in [configuration.node.stateDirectory, Paths.enclosingDirectory(of: site.directory)] {
            try account.createDirectory(directory, mode: 0o750)
        }
        let hold = try site.hold()
        defer { withExtendedLifetime(hold) {} }
        // The step most likely to fail comes first: until it succeeds the machine stays bare, and a retry may use other options.
        for file in plan.toolFiles where !file.exists { try file.write(for: account) }
        let recovered = try await restoreData(plan, note: note)
        for file in plan.siteFiles where !file.exists { try file.write(for: account) }
        if node.isBare { warnings += account.createBackupDirectory(configuration.backup) }
        var change = RestoredDirectory(
            site: site, kind: "pre-restore", time: plan.time, former: source.state,
            from: RestoredFrom(archiveID: source.manifest.id, sha256: source.archive.sha256, by: by(input), manner: .restore),
            index: LogIndex(UInt64(source.manifest.raft.index) + RestoreBootstrap.indexGap))
        if plan.data != nil || !plan.createdFiles.isEmpty {
            change.receipt = RestoreReceipt(files: plan.createdFiles, dataDirectory: plan.data?.dataDirectory)
        }
        let made: RestoredDirectory.Made
        do throws(BastionError) { made = try change.putInPlace() } catch { throw asCommandError(error) }
        var outcome = outcome(plan, made, warnings)
        outcome.recovered = recovered
        return outcome
    }

    private func restoreData(_ plan: Plan, note: @escaping @Sendable (String) -> Void) async throws(BastionError) -> RecoveredPoint? {
        guard let data = plan.data else { return nil }
        async let answers = input.ignoresMembers ? nil : members.probe()
        let point: RecoveredPoint
        do throws(BastionError) { point = try await data.intoDataDirectory(note: note) } catch {
            var failure = error
            let secrets = plan.toolFiles.flatMap(\.missingSecrets)
            let remedy = secrets.isEmpty ? error.hint ?? "correct the cause" : "supply \(secrets.joined(separator: ", "))"
            failure.hint = "\(remedy); then run the restore again"
            throw failure
        }
        if let answers = await answers { try members.requireStopped(answers) }
        return point
    }

    private func by(_ input: RestoreInput) -> String {
        var notes = (input.override ?? []).map { "--override \($0)" }
        if input.ignoresMembers { notes.append("--assume-dead") }
        return notes.isEmpty ? site.by : "\(site.by) (\(notes.joined(separator: ", ")))"
    }

    private func outcome(_ plan: Plan, _ made: RestoredDirectory.Made, _ warnings: [String]) -> Outcome {
        let former = plan.source.state
        return Outcome(
            clusterID: made.state.cluster?.id ?? made.clusterID, parentID: former.cluster?.id, epoch: made.state.cluster?.epoch ?? 1,
            movedTo: made.movedTo, cancelledDirectives: former.directives.filter(\.isOpen).map { "\($0.id)" },
            droppedMembers: former.memberNodes.map(\.name).filter { $0 != site.node }, claimedPrimary: former.primary?.node,
            warnings: warnings, next: plan.next)
    }
}
