import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import Operations

/// The data backup that precedes the state backup: with `--data`, or when one is due. Every node may run it; the primary's node acts.
struct DataBackupRun {
    private let input: BackupInput
    private let configuration: NodeConfiguration
    private let connection: BackupConnection

    /// nil without `--data`.
    package init?(input: BackupInput, configuration: NodeConfiguration, connection: BackupConnection) throws(BastionError) {
        guard input.data == true else {
            guard input.type == nil else { throw BastionError(.usage, "--type needs --data") }
            return nil
        }
        guard input.noData != true else { throw BastionError(.usage, "--data and --no-data cannot be combined") }
        guard ![input.ifLeader, input.allNodes, input.stale, input.offline].contains(true), input.dir != "-",
            input.copyTo?.contains("-") != true
        else {
            throw BastionError(
                .usage, "--data excludes --if-leader, --all-nodes, --stale, --offline and standard output",
                hint: "run the same command on every node: only the primary's node acts")
        }
        (self.input, self.configuration, self.connection) = (input, configuration, connection)
    }

    /// For a plain `pgbastion backup`; nil if an option asks for a particular state backup, or for no data.
    init?(ifDue input: BackupInput, configuration: NodeConfiguration, connection: BackupConnection) {
        guard input.isPlain, configuration.kind == .data else { return nil }
        (self.input, self.configuration, self.connection) = (input, configuration, connection)
    }

    /// false on a replica, without pgBackRest, and while the newest backup in each repository is recent.
    func isDue() async throws(BastionError) -> Bool {
        let standing: DataStanding = try await DataStanding(asking: connection)
        guard standing.clusterName == configuration.cluster.name, standing.primary == configuration.node.name.rawValue,
            standing.protection?.usesPgBackRest == true
        else { return false }
        // The daemon's knowledge of the repository may be minutes old.
        let (tool, settings) = try await archivingTool()
        guard !settings.isInRecovery else { return false }
        var failure: BastionError?
        for repository in try await tool.repositories(systemIdentifier: settings.systemIdentifier) {
            do throws(BastionError) { if isDue(in: try repository.get()) { return true } } catch { failure = error }
        }
        if let failure { throw failure }
        return false
    }

    func performDue() async throws(BastionError) -> DataBackup { try await perform(where: isDue(in:)) }

    private func isDue(in stored: StoredBackups) -> Bool {
        stored.isDue(maxAgeSeconds: configuration.backup.dataMaxAge.inSeconds, now: Double(WallTime.now.seconds))
    }

    /// A replica skips only if another node serves, and it can itself read a backup of this cluster, as it must after a failover.
    func reasonToSkip() async throws(BastionError) -> String? {
        let primary = try await connection.servingPrimary(seenFrom: configuration).name
        let isPrimary = primary == configuration.node.name
        guard !isPrimary || input.oncePer != nil else { return nil }
        guard configuration.kind == .data else { return "\(primary) is the primary" }
        let (tool, settings) = try await archivingTool()
        if isPrimary {
            let found: [DataBackup?] = try await tool.repositories(systemIdentifier: settings.systemIdentifier).map { repository in
                if case .success(let stored) = repository { backupOfPeriod(in: stored) } else { nil }
            }
            return found.contains(nil) ? nil : found[0].map { "this period already has \($0.text)" }
        }
        let stored = try await tool.stored(systemIdentifier: settings.systemIdentifier)
        guard let newest = stored.backups.last else {
            throw BastionError(
                .preconditionFailed, "the repository has no backup of the data, and this node is not the primary",
                detail: "repo\(stored.key) has none from which the present can be reached",
                hint: "run `pgbastion backup --data` on \(primary)")
        }
        return "\(primary) is the primary; the newest is \(newest.text)"
    }

    func perform() async throws(BastionError) -> DataBackup { try await perform { backupOfPeriod(in: $0) == nil } }

    /// nil without `--once-per`.
    private func backupOfPeriod(in stored: StoredBackups) -> DataBackup? {
        input.oncePer.flatMap { stored.backup(inPeriodOf: $0.duration.components.seconds, now: Double(WallTime.now.seconds)) }
    }

    private func perform(where needsBackup: (StoredBackups) -> Bool) async throws(BastionError) -> DataBackup {
        let (tool, settings) = try await archivingTool()
        guard !settings.isInRecovery else {
            throw BastionError(.unavailable, "no backup was made: this node is no longer the primary", hint: "run it on the new primary")
        }
        let progress = ElapsedTimeNotes.start("backing up the data with pgBackRest", note: connection.note)
        defer { progress.cancel() }
        return try await tool.backUp(type: input.type, systemIdentifier: settings.systemIdentifier, where: needsBackup)
    }

    private func archivingTool() async throws(BastionError) -> (PgBackRest, LocalServer.Settings) {
        guard let server = LocalServer(configuration) else { throw BastionError(.preconditionFailed, "this node has no PostgreSQL") }
        let settings = try await server.settings()
        guard let archive = settings.pgBackRest else {
            throw refusal(
                .preconditionFailed, "no_pgbackrest", "cannot back up the data: this node does not archive its WAL with pgBackRest",
                hint: "see `pgbastion backup setup --help`")
        }
        let named = archive.invocation.first { $0.hasPrefix("--config=") }.map { String($0.dropFirst("--config=".count)) }
        let file = named.map { PgBackRestConfiguration(stanza: archive.stanza, readingFile: $0) }
        let options = file ?? PgBackRestFiles().configuration(stanza: archive.stanza)
        return (PgBackRest(server: server, configuration: options, invocation: archive.invocation), settings)
    }
}

extension BackupInput {
    /// The regular backup of this node, in its configured directory.
    var isPlain: Bool {
        ![data, noData, ifLeader, allNodes, stale, offline].contains(true) && series ?? "default" == "default" && dir == nil
            && copyTo?.contains("-") != true
    }
}

extension StoredBackups {
    /// Early enough that a schedule which runs once per `backup.data_max_age` never finds the last backup too young.
    ///
    /// - Parameter now: Seconds since 1970.
    func isDue(maxAgeSeconds: Double, now: Double) -> Bool {
        backups.last.flatMap { WallTime.seconds(of: $0.startedAt) }.map { now - $0 > maxAgeSeconds * 3 / 4 } ?? true
    }
}

extension BackupConnection {
    /// Waits until the cluster of this node has a primary that accepts writes, and no operation may be about to change it.
    func servingPrimary(seenFrom configuration: NodeConfiguration) async throws(BastionError) -> (name: NodeName, state: StateDocument) {
        let state = try await retrying { () async throws(BastionError) -> StateDocument in
            let state = try JSONText.decode(StateDocument.self, from: try await invoke("state.export"))
            guard state.seenBy == configuration.node.name, state.cluster.name == configuration.cluster.name else {
                throw BastionError(.usage, "this command must connect to the daemon of this machine, not to \"\(state.seenBy)\"")
            }
            guard !state.standby.active else {
                throw refusal(
                    .preconditionFailed, "standby", "cannot back up the data of a standby cluster", hint: "back up its upstream cluster")
            }
            let isMoving = state.operations.active.contains { ["switchover", "failover"].contains($0.name) }
            guard state.raft.hasQuorum, state.primary.acceptingWrites == true, !isMoving else {
                throw BastionError(
                    .busy, "the cluster has no primary that accepts writes", detail: "waited \(DurationValue(leaderWait))",
                    hint: "see `pgbastion status`")
            }
            return state
        }
        return (state.primary.name ?? state.seenBy, state)
    }
}

/// Progress for work that reports none.
package enum ElapsedTimeNotes {
    /// Notes `text` every 30 s until the task is cancelled.
    package static func start(_ text: String, notesAtOnce: Bool = true, note: @escaping @Sendable (String) -> Void) -> Task<Void, any Error>
    {
        if notesAtOnce { note(text) }
        return Task {
            for seconds in stride(from: 30, to: Int.max, by: 30) {
                try await Task.sleep(for: .seconds(30))
                note("\(text): \(DurationValue(.seconds(seconds)))")
            }
        }
    }
}
