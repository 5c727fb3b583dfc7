import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import Operations

/// The part of `backup create --data` that precedes the state backup. Every node may run it; the primary's node acts.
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
        guard ![input.ifLeader, input.allNodes, input.stale, input.offline].contains(true), input.dir != "-",
            input.copyTo?.contains("-") != true
        else {
            throw BastionError(
                .usage, "--data excludes --if-leader, --all-nodes, --stale, --offline and standard output",
                hint: "run the same command on every node: only the primary's node acts")
        }
        (self.input, self.configuration, self.connection) = (input, configuration, connection)
    }

    /// A replica skips only if another node serves, and it can itself read a backup of this cluster, as it must after a failover.
    func reasonToSkip() async throws(BastionError) -> String? {
        let primary = try await connection.servingPrimary(seenFrom: configuration).name
        let isPrimary = primary == configuration.node.name
        guard !isPrimary || input.oncePer != nil else { return nil }
        guard configuration.kind == .data else { return "\(primary) is the primary" }
        let (tool, settings) = try await archivingTool()
        let stored = try await tool.stored(systemIdentifier: settings.systemIdentifier)
        if isPrimary, let period = input.oncePer?.duration.components.seconds {
            return stored.backup(inPeriodOf: period, now: Double(WallTime.now.seconds)).map { "this period already has \($0.text)" }
        }
        guard let newest = stored.backups.last else {
            throw BastionError(
                .preconditionFailed, "the repository has no backup of the data, and this node is not the primary",
                hint: "run `pgbastion backup --data` on \(primary)")
        }
        return "\(primary) is the primary; the newest is \(newest.text)"
    }

    func perform() async throws(BastionError) -> DataBackup {
        let (tool, settings) = try await archivingTool()
        guard !settings.isInRecovery else {
            throw BastionError(.unavailable, "no backup was made: this node is no longer the primary", hint: "run it on the new primary")
        }
        let progress = ElapsedTimeNotes.start("backing up the data with pgBackRest", note: connection.note)
        defer { progress.cancel() }
        return try await tool.backUp(type: input.type, systemIdentifier: settings.systemIdentifier)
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
