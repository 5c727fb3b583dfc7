import BackupArchive
import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import Host
import LocalNode
import Operations
import PostgresControl
import Synchronization

/// Restores the PostgreSQL data that belongs to a state backup, for `restore --bootstrap` and `backup drill --data`.
package struct DataRecovery: Sendable {
    package let plan: RestorePlan
    let dataDirectory: String
    private let configuration: NodeConfiguration
    private let restore: DataRestore

    /// nil on a witness, and if no method is known.
    package init?(
        _ configuration: NodeConfiguration, state: ClusterState, recorded: BackupManifest.Postgres, options: some DataRestoreOptions
    ) throws(BastionError) {
        guard let postgresql = configuration.postgresql, let directory = postgresql.dataDirectory else { return nil }
        let settings = state.postgresParameters?.values ?? [:]
        let source = DataSource(postgresql: postgresql, clusterName: configuration.cluster.name, settings: settings)
        guard let plan = try source.plan(options) else { return nil }
        let input = configuration.postgresInput(postgresql, dataDirectory: directory)
        guard Files.isExecutable(input.binDirectory + "/postgres") else {
            throw refusal(
                .preconditionFailed, "postgres_missing", "PostgreSQL is not installed in \"\(input.binDirectory)\"",
                hint: "install the major version that the cluster ran, or correct postgresql.bin_dir")
        }
        var restore = DataRestore(input, plan: plan)
        restore.user = ServiceAccount(configuration).name
        restore.expectedSystemIdentifier = state.systemIdentifier
        restore.fallbackRestoreCommand = settings["restore_command"]
        restore.servedTimelines = state.timelines.served
        if let lsn = recorded.archivedLSN.flatMap({ LSN($0) }), let timeline = recorded.timeline.flatMap({ UInt32(exactly: $0) }) {
            restore.archivedEnd = WALPosition(timeline: TimelineID(timeline), lsn: lsn)
        }
        (self.plan, self.dataDirectory, self.configuration, self.restore) = (plan, directory, configuration, restore)
    }

    /// What `restore --bootstrap` does about the data; nil: nothing. An option that cannot be honoured is refused, never ignored.
    static func planned(for node: RestoredNode, source: RestoreSource, input: RestoreInput) throws(BastionError) -> DataRecovery? {
        let state: ClusterState = source.state
        guard input.noData != true else {
            if input.selectsData { throw BastionError(.usage, "--no-data excludes --method, --data-backup and the --target options") }
            return nil
        }
        // Recovery starts a new timeline, from which a standby cluster could not follow its upstream.
        guard !state.isStandby || input.selectsData else { return nil }
        let configuration = node.site.configuration
        if let directory = configuration.postgresql?.dataDirectory, DataRestore.hasData(directory) {
            guard input.selectsPoint else { return nil }
            throw refusal(
                .preconditionFailed, "data_exists", "cannot restore the data: \"\(directory)\" is not empty",
                hint: "`pgbastion postgres set-aside` stops PostgreSQL and keeps the data; "
                    + "after a restore that was not started, run `pgbastion restore --undo`")
        }
        if let bootstrap = configuration.postgresql?.bootstrap, bootstrap.target != .latest, input.target == nil {
            throw refusal(
                .preconditionFailed, "target_unclear", "postgresql.bootstrap.recovery_target may be left over from an earlier recovery",
                hint: "add `--target latest` to recover everything, or `--target '\(bootstrap.target.text)'`")
        }
        if let recovery = try DataRecovery(configuration, state: state, recorded: source.manifest.postgres, options: input) {
            return recovery
        }
        if let key = node.redactedKeys.first(where: { $0.contains(".method") }) {
            throw DataSource.noMethod("or, as \(key) lost a secret: restore with --no-data, complete the file, and restore again")
        }
        guard input.selectsData || (node.isBare && configuration.kind == .data) else { return nil }
        throw DataSource.noMethod("or add --no-data and fill the data directory yourself")
    }

    func intoDataDirectory(note: @escaping @Sendable (String) -> Void) async throws(BastionError) -> RecoveredPoint {
        try ServiceAccount(configuration).createDirectory(Paths.enclosingDirectory(of: dataDirectory), mode: 0o755)
        return try await restore.intoDataDirectory(progress: progress(note))
    }

    func intoScratch(
        _ directory: String, query: String, database: String, note: @escaping @Sendable (String) -> Void
    ) async throws(BastionError) -> DataRestore.ScratchResult {
        try await restore.intoScratch(directory, query: query, database: database, progress: progress(note))
    }

    /// Limit: one line per phase, then one every 10 s.
    private func progress(_ note: @escaping @Sendable (String) -> Void) -> @Sendable (JobReport) -> Void {
        let last = Mutex<(text: String, at: ContinuousClock.Instant)>(("", .now))
        let (copying, replaying) = ("restoring the data with \(plan.method.name)", "replaying WAL up to \(plan.target.text)")
        return { report in
            let text: String = ["recovering": replaying, "verifying": "verifying the pages"][report.progress.phase] ?? copying
            last.withLock { last in
                guard last.text != replaying || text != copying, last.text != text || last.at + .seconds(10) < .now else { return }
                let copied: UInt64? = report.progress.bytesCopied
                let detail = text == copying ? copied.map { "\($0 >> 20) MiB" } : report.recentOutput.last
                note(last.text == text ? "\(text): \(detail ?? "running")" : text)
                last = (text, .now)
            }
        }
    }
}
