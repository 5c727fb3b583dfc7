import BackupArchive
import Backups
import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import Host
import LocalNode
import NodeCore
import Operations
import PostgresControl

/// `backup drill`: a restore into a scratch directory, which changes nothing on this node.
package struct BackupDrill {
    let input: BackupDrillInput
    let commands: BackupCommands
    private let started: ContinuousClock.Instant = .now
    private let startedAt: String = WallTime.now.description

    package init(input: BackupDrillInput, commands: BackupCommands) { (self.input, self.commands) = (input, commands) }

    package func run() async throws(BastionError) -> BackupDrillOutput {
        let configuration = try RecoverySite.configurationIfPresent(at: commands.configurationPath)
        var lookup = try ArchiveLookup(location: input.dir, identity: input.identity, configuration: configuration)
        if input.restoresData, let key = configuration?.backup.keyFile, input.override?.contains(ArchiveLookup.keyCheck) != true {
            lookup.requireKey(key)
        }
        let source = try RestoreSource(try await open(in: lookup))
        for warning in source.archive.warnings { commands.note("warning: \(warning)") }
        // /tmp is often in memory, and too small for a database.
        let places: [String] = TemporaryPlace.requested + (input.restoresData ? ["/var/tmp"] : TemporaryPlace.shared)
        let parent: String = input.temp ?? TemporaryPlace.choose(among: places)
        let scratch = try ScratchDirectory(in: parent)
        defer { scratch.delete() }
        let digest = try RestoreRehearsal(manifest: source.manifest, sha256: source.archive.sha256, state: source.state)
            .run(in: scratch.path + "/raft")
        let data = input.restoresData ? try await restoreData(of: source, configuration, into: scratch.path + "/data") : nil
        var output = BackupDrillOutput(
            id: source.manifest.id, stateSHA256: digest, durationSeconds: (ContinuousClock.now - started).inSeconds,
            steps: [
                "verified    \(source.manifest.id), \(source.archive.isSealed ? "good" : "unsealed")",
                "restored    into a private directory, removed again", "started     one isolated member, which committed an entry",
                "compared    the restored state matches the backup",
            ] + (data == nil ? ["skipped     the table data; --data restores them too"] : []), postgres: data?.postgres,
            failures: data?.failures ?? [])
        if output.ok, let node = configuration?.node.name { await record(output, of: source, on: node) }
        if data == nil, commands.warnOperator != nil {
            let connection = BackupConnection(connect: commands.connect)
            if let problem = await DataStanding.problem(ofCluster: source.manifest.cluster.name, asking: connection) {
                (output.ok, output.failures) = (false, [problem])
            }
        }
        return output
    }

    /// A restore falls back to an older backup with a warning. A drill that did so would hide the damage.
    private func open(in lookup: ArchiveLookup) async throws(BastionError) -> VerifiedArchive {
        let found = try await lookup.find(input.archive ?? "latest")
        let chosen = found.copies[0]
        for copy in found.skipped where copy.name != chosen.name {
            guard let failure = try await copy.verify(level: .quick, identityFile: nil).report.failure else { continue }
            throw BastionError(
                failure.code, "the newest backup, \"\(copy.address)\", is damaged", detail: failure.detail,
                hint: "take a new backup; to drill the newest intact one, name it: \(chosen.name)")
        }
        return try await lookup.open(found: found)
    }

    private func restoreData(
        of source: RestoreSource, _ own: NodeConfiguration?, into directory: String
    ) async throws(BastionError) -> (postgres: BackupDrillOutput.Postgres, failures: [String]) {
        let configuration = if let own, own.kind == .data { own } else { try archivedConfiguration(source) }
        guard let recovery = try DataRecovery(configuration, state: source.state, recorded: source.manifest.postgres, options: input) else {
            throw DataSource.noMethod("or set postgresql.clone.methods")
        }
        let query = input.query ?? BackupDrillInput.defaultQuery
        let database: String = input.database ?? configuration.postgresql?.connection.database ?? "postgres"
        let copy = try await recovery.intoScratch(directory, query: query, database: database, note: commands.note)
        let (point, rows) = (copy.point, copy.rows)
        let verification: Verification = copy.verification ?? Verification(error: "the restored server accepted no connection")
        let age = (point.lastCommitAt ?? point.backupStartedAt).flatMap { WallTime.seconds(from: $0, to: startedAt) }
        let postgres = BackupDrillOutput.Postgres(
            method: recovery.plan.method.name, point: point, rows: rows, verification: verification,
            rtoSeconds: (ContinuousClock.now - started).inSeconds - verification.durationSeconds, rpoSeconds: age.map { max(0, $0) })
        // A comparison with an aggregate of an empty table gives NULL, not false.
        return (postgres, postgres.failures(against: input) + (rows == [[nil]] ? ["the query returned NULL"] : []))
    }

    /// For a backup host or a witness.
    private func archivedConfiguration(_ source: RestoreSource) throws(BastionError) -> NodeConfiguration {
        var identity = RestoreInput()
        identity.node = source.state.dataNodes.first?.name.rawValue
        // Only a tool that pushes the data here, as Barman does, uses the address.
        identity.address = OwnPlace.own().first ?? "127.0.0.1"
        return try RestoredNode.configuration(at: commands.configurationPath, from: source, identity).parsed(
            as: "the archived configuration")
    }

    /// A drill needs no daemon; if one runs, the cluster remembers the date.
    private func record(_ output: BackupDrillOutput, of source: RestoreSource, on node: NodeName) async {
        do throws(BastionError) {
            guard let client = try commands.connect() as? any ArchiveClient else { return }
            var line = BackupRecord(
                kind: .drill, id: output.id, series: source.manifest.series, at: wallClockMilliseconds(), node: node, exitStatus: 0)
            line.index = UInt64(clamping: source.manifest.raft.index)
            line.sha256 = source.archive.sha256
            line.stateSHA256 = output.stateSHA256
            line.durationSeconds = output.durationSeconds
            line.isVerified = true
            try await client.record(line, requestID: .random("backup-"))
        } catch {
            commands.note("warning: the date of this drill is not recorded: \(error.message)")
        }
    }
}
