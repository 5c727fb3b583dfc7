import ClusterModel

/// Copies by a program of the operator (`postgresql.clone.methods`), made beside the data directory like a base backup, and judged
/// before they take its place.
extension ServerWorker {
    /// The method whose copy never came to stream is passed over once: the next one may do better.
    func methods(after former: JobMarker?) -> [CopyMethod] {
        let all = CopyMethod.order(input.copyMethods)
        guard let former, former.isComplete, let method = former.method else { return all }
        let rest = all.drop { $0.name != method }.dropFirst()
        return rest.isEmpty ? all : Array(rest)
    }

    func fill(
        _ job: CloneJob, by method: CopyMethod, _ watcher: CloneWatcher, _ reporter: JobReporter
    ) async throws(BastionError) {
        var tool = try await CopyTool(method, into: job.target, input: input, owner: input.dataDirectory)
        let source = try await sourceHistory(job.source)
        tool.values[.host] = [job.source.host]
        tool.values[.port] = ["\(job.source.port)"]
        try await mapTablespaces(of: job, for: &tool)
        if let size = await size(of: job.source) { try watcher.expect(size) }
        try await tool.run(reporter: reporter) { watcher.mayGoOn() }
        for disk in job.disks { try arrange(disk, tool) }
        let control = try await tool.validate(systemIdentifier: source.system)
        try tool.undoConfigurationEdits()
        try AutoConfiguration.delete(RecoverySettings.names, in: job.target)
        try tool.flush()
        let end = source.history.first { $0.timeline == control.timeline }?.switchPoint
        guard control.timeline == source.timeline || end.map({ control.checkpointLSN <= $0 }) ?? false else {
            throw BastionError(
                .failed, "method \"\(method.name)\" delivered data of a branch that the cluster has left",
                detail: "timeline \(control.timeline) at \(control.checkpointLSN)", hint: "make a new backup")
        }
    }

    /// What the databases take on the source; nil when it does not say.
    private func size(of source: PostgresEndpoint) async -> UInt64? {
        guard !source.isOutside else { return nil }
        let session = remoteSession(source, user: input.rewindUser)
        let question = "SELECT sum(pg_database_size(oid)) FROM pg_database WHERE has_database_privilege(oid, 'CONNECT')"
        var size: UInt64?
        do { size = try await session.run(question, within: .seconds(10)).first?.value.flatMap { UInt64($0) } } catch { size = nil }
        await session.close()
        return size
    }

    /// Every tablespace of the backup goes to a new directory, never over the data that the copy is to replace.
    private func mapTablespaces(of job: CloneJob, for tool: inout CopyTool) async throws(BastionError) {
        let disks = job.disks.filter { $0.sourcePath != nil }
        guard let backup = try await BackupCatalog.backup(for: RestorePlan(method: tool.method), tool: tool) else {
            if !tool.method.mapsTablespaces { try tool.requireUnoccupied(disks.compactMap(\.sourcePath) + disks.map(\.place.path)) }
            for disk in disks { try tool.map(oid: DurableFiles.name(of: disk.place.name), name: nil, to: disk.copy) }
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
        guard let place = DurableFiles.linkTarget(tool.directory + "/" + disk.place.name) else {
            // Made after the backup: replay makes it.
            return try TreeDeleter(input).delete(generated: disk.copy, reason: "the backup does not have this tablespace")
        }
        guard place == DurableFiles.resolved(disk.copy) else {
            throw BastionError(
                .failed, "method \"\(tool.method.name)\" put a tablespace at \"\(place)\"", detail: "it should be at \"\(disk.copy)\"",
                hint: "give it an argument with {tablespace}, or use basebackup")
        }
    }
}
