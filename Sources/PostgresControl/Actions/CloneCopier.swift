import ClusterModel
import Host

/// Makes a copy beside the data directory, by `pg_basebackup` or a program of the operator, and validates the latter's.
actor CloneCopier: ServerComponent {
    let server: LocalServer
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) { self.server = server }

    /// A failed copy is deleted.
    func copy(job: CloneJob, by method: CopyMethod, watcher: CloneWatcher, reporter: JobReporter) async throws(BastionError) {
        do {
            if method.isBaseBackup { try await baseBackup(job, watcher) } else { try await fill(job, by: method, watcher, reporter) }
        } catch {
            try job.deleteCopy(with: TreeDeleter(input))
            throw error
        }
    }

    private func baseBackup(_ job: CloneJob, _ watcher: CloneWatcher) async throws(BastionError) {
        let source = job.source
        let connection = ConnectionText.text(
            source, user: input.replicationUser, passfile: input.jobPassfile, input,
            extra: [("options", SessionOptions.anywhere), ("application_name", "pgbastion_clone")])
        var arguments = [
            "-D", job.target, "-d", connection, "-X", "stream", "--checkpoint=fast", "-P", "-w", "-l", "pgbastion clone",
        ]
        if let slot = job.slot { arguments += ["-S", slot] }
        if let rate = input.cloneMaxRate { arguments.append("--max-rate=\(rate)") }
        for disk in job.disks {
            if let there = disk.sourcePath {
                arguments += ["-T", "\(ClonePlace.escaped(there))=\(ClonePlace.escaped(disk.copy))"]
            } else {
                arguments.append("--waldir=\(disk.copy)")
            }
        }
        let result = try await programs.run("pg_basebackup", arguments, passfile: input.jobPassfile) {
            line throws(BastionError) in try watcher.read(line)
        }
        let place = source.isOutside ? "\(source.host):\(source.port)" : "\"\(source.node)\""
        guard result.succeeded else { throw result.error("could not clone from \(place)") }
    }

    private func fill(
        _ job: CloneJob, by method: CopyMethod, _ watcher: CloneWatcher, _ reporter: JobReporter
    ) async throws(BastionError) {
        var tool = try await CopyTool(method, into: job.target, input: input, owner: input.dataDirectory)
        let source = try await SourceServer(endpoint: job.source, input: input).history()
        tool.values[.host] = [job.source.host]
        tool.values[.port] = ["\(job.source.port)"]
        var plan = RestorePlan(method: method)
        plan.timeline = "\(source.timeline)"
        try mapTablespaces(of: job, in: try await BackupCatalog.backup(for: plan, of: source.system, tool: tool), for: &tool)
        if let bytes = job.copyBytes { reporter.noteTotal(bytes) }
        try await tool.run(reporter: reporter) { watcher.mayGoOn() }
        for disk in job.disks { try arrange(disk, tool) }
        let control = try await tool.validate(systemIdentifier: source.system)
        try tool.undoConfigurationEdits()
        try AutoConfiguration.delete(RecoverySettings.names, in: job.target)
        try tool.flush()
        let end = source.history.first { $0.timeline == control.timeline }?.switchPoint
        guard control.timeline == source.timeline || end.map({ control.checkpointLSN <= $0 }) ?? false else {
            throw BastionError(
                .failed, "method \"\(method.name)\" restored data from an abandoned timeline",
                detail: "timeline \(control.timeline) at \(control.checkpointLSN)", hint: "make a new backup")
        }
    }

    /// Every tablespace of the backup goes to a new directory, never over the data that the copy is to replace.
    private func mapTablespaces(of job: CloneJob, in backup: BackupCatalog.Backup?, for tool: inout CopyTool) throws(BastionError) {
        let disks = job.disks.filter { $0.sourcePath != nil }
        guard let backup else {
            if !tool.method.mapsTablespaces { try tool.requireUnoccupied(disks.compactMap(\.sourcePath) + disks.map(\.place.path)) }
            for disk in disks { try tool.map(oid: Paths.name(of: disk.place.name), name: nil, to: disk.copy) }
            return
        }
        tool.values[.backup] = backup.label.map { [$0] }
        // Replay creates these in their original locations.
        let newer = disks.filter { disk in !backup.tablespaces.contains { disk.place.name == "pg_tblspc/\($0.oid)" } }
        try tool.requireUnoccupied(newer.filter { $0.sourcePath != $0.place.path }.compactMap(\.sourcePath))
        for space in backup.tablespaces {
            if let disk = disks.first(where: { $0.place.name == "pg_tblspc/\(space.oid)" }) {
                try tool.map(oid: "\(space.oid)", name: space.name, to: disk.copy)
            } else {
                // Dropped since the backup: replay empties its location again.
                try tool.requireUnoccupied([space.destination])
            }
        }
    }

    /// Brings WAL to the disk of its own, and sees that tablespaces are where they were asked for.
    private func arrange(_ disk: CloneJob.Disk, _ tool: CopyTool) throws(BastionError) {
        guard disk.sourcePath != nil else { return try tool.moveWAL(to: disk.copy) }
        guard let place = Paths.linkTarget(tool.directory + "/" + disk.place.name) else {
            // Made after the backup: replay makes it.
            return try TreeDeleter(input).delete(generated: disk.copy, reason: "the backup does not have this tablespace")
        }
        guard place == Paths.resolved(disk.copy) else {
            throw BastionError(
                .failed, "method \"\(tool.method.name)\" put a tablespace at \"\(place)\"", detail: "it should be at \"\(disk.copy)\"",
                hint: "give it an argument with {tablespace}, or use basebackup")
        }
    }
}
