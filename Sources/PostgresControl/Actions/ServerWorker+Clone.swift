import ClusterModel
import DataCore

extension ServerWorker {
    /// AG16: a copy in a new directory, by the first of `postgresql.clone.methods` that delivers one; the old one goes to quarantine before
    /// the new one gets its name.
    func clone(_ source: PostgresEndpoint, _ slot: String?, _ keepOld: UInt64?, _ reporter: JobReporter) async throws(BastionError) {
        try requireStopped()
        try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        let place = DataPlace(input.dataDirectory)
        try place.requireRights()
        try removeOldAttempts(place)
        let former: JobMarker? = try JobMarker.read(input.markerFile)
        let methods = methods(after: former)
        if former?.isComplete != false { try LocalFiles(input).deleteSaved() }
        let followsClone: Bool = former?.kind == .clone
        let keepOldSeconds: UInt64? = try Quarantine(input).keepSeconds(
            requested: keepOld, isRetry: followsClone && former?.isComplete == false)
        let identity = DataIdentity.drawn()
        var marker = JobMarker(kind: .clone, id: identity.id.short, isComplete: false)
        try marker.write(input.markerFile)
        try identity.write(input.dataIDFile)
        var job = CloneJob(source: source, slot: slot, id: marker.id, target: place.aside("clone-" + marker.id))
        job.mayDeleteOldData = keepOldSeconds == 0
        try DurableFiles.makeDirectory(DurableFiles.parent(of: job.target), mode: 0o755)
        try store.writePassfiles(forReceiver: false)
        if source.isOutside { try await prepareOutside(source, slot) }
        job.disks = try await disks(for: job, place)
        let method = try await copy(job, place, methods, reporter)
        // If the last copy never streamed, the node's own files may be why.
        if !followsClone || former?.isComplete == false { try await keepLocalFiles(inCopy: job.target, reporter: reporter) }
        try await makeStandby(of: job.target)
        try replaceDataDirectory(with: job, place, keepingOld: keepOldSeconds)
        try LocalFiles(input).deleteSaved()
        try DurableFiles.remove(input.recoveredPointFile)
        marker.isComplete = true
        marker.method = method.isBaseBackup ? nil : method.name
        try marker.write(input.markerFile)
    }

    private func copy(
        _ job: CloneJob, _ place: DataPlace, _ methods: [CopyMethod], _ reporter: JobReporter
    ) async throws(BastionError) -> CopyMethod {
        var failure = BastionError(.invalidConfiguration, "cannot clone: postgresql.clone.methods names no method")
        for method in methods {
            reporter.begin(method)
            do {
                try await copy(job, place, method, reporter)
                return method
            } catch {
                failure = error
                if methods.count > 1 { reporter.gaveUp(method.name, error) }
            }
        }
        throw failure
    }

    private func copy(
        _ job: CloneJob, _ place: DataPlace, _ method: CopyMethod, _ reporter: JobReporter
    ) async throws(BastionError) {
        let watcher = CloneWatcher(job, reporter: reporter)
        do {
            return try await make(job, method, watcher, reporter)
        } catch {
            try job.deleteCopy(with: TreeDeleter(input))
            // Only in place: what is replaced anyway is kept while there is room for both.
            guard let needed = watcher.shortage, place.isFixed else { throw error }
            guard job.mayDeleteOldData else {
                throw BastionError(
                    error.code, error.message, detail: error.detail,
                    hint: "enlarge the disk, or delete the old data first with `pgbastion node reinit \(input.nodeName) --keep-old 0`")
            }
            if DataDirectory.state(place.path) == .present { try LocalFiles(input).save(beforeRewind: false) }
            guard try Quarantine(input).deleteToFit(neededBytes: needed) else { throw error }
            reporter.gaveUp(method.name, BastionError(error.code, "deleted old data in \"\(place.path)\" to make room (--keep-old 0)"))
        }
        do {
            try await make(job, method, CloneWatcher(job, reporter: reporter), reporter)
        } catch {
            try job.deleteCopy(with: TreeDeleter(input))
            throw error
        }
    }

    private func make(
        _ job: CloneJob, _ method: CopyMethod, _ watcher: CloneWatcher, _ reporter: JobReporter
    ) async throws(BastionError) {
        if method.isBaseBackup { try await baseBackup(job, watcher) } else { try await fill(job, by: method, watcher, reporter) }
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

    /// The disks for WAL and tablespaces that this node has are used again. A new tablespace gets the path it has on the
    /// source, or one beside it when that is taken: then the source is on this machine.
    private func disks(for job: CloneJob, _ place: DataPlace) async throws(BastionError) -> [CloneJob.Disk] {
        let known = try knownPlaces(place)
        var disks = known.filter { $0.name == "pg_wal" }.map { job.disk($0, sourcePath: nil) }
        guard !job.source.isOutside else {
            // Another cluster need not let us ask: `pg_basebackup` uses the same places, or says that it cannot.
            return disks + known.filter { $0.name != "pg_wal" }.map { job.disk($0, sourcePath: $0.path) }
        }
        for (oid, path) in try await tablespaces(of: job.source) {
            let name = "pg_tblspc/" + oid
            let isFree = DataDirectory.state(path) != .present
            let fresh = isFree ? path : ClonePlace.beside(path, for: "\(DurableFiles.name(of: place.path)).clone-\(job.id)")
            let own = known.first { $0.name == name } ?? OutsidePlace(name: name, path: fresh)
            try DurableFiles.makeDirectory(own.path)
            disks.append(job.disk(own, sourcePath: path))
        }
        return disks
    }

    /// Of the data directory, or of the newest one that was moved aside when there is none.
    private func knownPlaces(_ place: DataPlace) throws(BastionError) -> [OutsidePlace] {
        let present = try OutsidePlace.all(of: place.path)
        guard DataDirectory.state(place.path) != .present, let old = try place.quarantined().last else { return present }
        try Quarantine(input).vacateDisks(of: old)
        return try present + OutsidePlace.all(of: old).filter { known in !present.contains { $0.name == known.name } }
    }

    private func tablespaces(of source: PostgresEndpoint) async throws(BastionError) -> [(oid: String, path: String)] {
        let session = remoteSession(source, user: input.rewindUser)
        let question = "SELECT oid, pg_tablespace_location(oid) FROM pg_tablespace WHERE pg_tablespace_location(oid) <> ''"
        do {
            let rows = try await session.run(question, within: .seconds(10)).last?.rows ?? []
            await session.close()
            return rows.compactMap { row in row[0].flatMap { oid in row[1].map { (oid, $0) } } }
        } catch {
            throw error.error("could not ask \"\(source.node)\" for its tablespaces")
        }
    }

    /// The database for connections that have no fallback. If the source does not answer, their own error says why.
    func database(on source: PostgresEndpoint) async -> String {
        let session: SQLSession = remoteSession(source, user: input.rewindUser)
        do {
            let name: String? = try await session.run("SELECT current_database()", within: .seconds(3)).first?.value
            await session.close()
            return name ?? input.database
        } catch {
            return input.database
        }
    }

    func remoteSession(_ source: PostgresEndpoint, user: String, replication: Bool = false) -> SQLSession {
        let input = self.input
        return SQLSession(label: "remote", database: replication ? .exact : .withFileAccess) {
            var parameters = [
                "host": source.host, "port": "\(source.port)", "user": user, "dbname": input.database,
                "passfile": input.jobPassfile, "application_name": "pgbastion",
                "options": SessionOptions.anywhere, "client_encoding": "UTF8",
            ]
            for (key, value) in ConnectionText.security(source, input) { parameters[key] = value }
            if replication { parameters["replication"] = "true" }
            return parameters
        }
    }

    /// D47. A configuration that PostgreSQL rejects may be the reason for the clone, so the source's is used then.
    private func keepLocalFiles(inCopy target: String, reporter: JobReporter) async throws(BastionError) {
        let files: LocalFiles = LocalFiles(input)
        if DataDirectory.state(input.dataDirectory) == .present { try files.save(beforeRewind: false) }
        guard try files.areSaved(forCopy: target) else { return }
        try createSettingsFile()
        let layout = ConfigurationLayout(input, major: DataDirectory.version(target)?.major ?? 0, copy: target)
        let configFile: String = layout.moved(from: target, to: input.savedConfiguration).configFile
        let check = try await programs.run(
            "postgres", ["-C", "port", "-D", input.savedConfiguration, "-c", "config_file=\(configFile)"], within: .seconds(10))
        if !check.succeeded { reporter.gaveUp("local configuration", check.error("PostgreSQL rejects it, so the source's is used")) }
        try files.restore(intoCopy: target, withConfiguration: check.succeeded)
    }

    /// Slots are not part of a base backup; our files and `standby.signal` are put in before the directory gets its name.
    private func makeStandby(of target: String) async throws(BastionError) {
        let major = DataDirectory.version(target)?.major ?? 0
        let layout = ConfigurationLayout(input, major: major, copy: target)
        try DurableFiles.remove(target + "/pg_wal/pgbastion.probe")
        try leaveToItsArchiver(target + "/pg_wal")
        // The copy brings its own configuration: what an earlier one said does not count any more.
        if layout.configFile.hasPrefix(target + "/") { try DurableFiles.remove(input.adoptedFile) }
        LocalFiles(input).restrictKey(inCopy: target, configFile: layout.configFile)
        try await learnStopped(layout, dataDirectory: target)
        let hasRules = DurableFiles.exists(layout.hbaFile)
        try configuration(layout).apply()
        if !hasRules { try writeFirstRules(layout.hbaFile) }
        try DurableFiles.write("", to: target + "/standby.signal")
        try DurableFiles.flushDirectory(target)
    }

    /// The source keeps its access rules outside its data directory, and this node has none: without any, nobody could use
    /// the node once it is the primary.
    func writeFirstRules(_ path: String) throws(BastionError) {
        guard input.managesHBA, let text = try DurableFiles.read(path) else { return }
        try DurableFiles.write(text + LocalConfiguration.firstRules, to: path)
    }

    private func replaceDataDirectory(
        with job: CloneJob, _ place: DataPlace, keepingOld seconds: UInt64?
    ) throws(BastionError) {
        if DataDirectory.state(place.path) == .present { try Quarantine(input).admitDataDirectory(keepSeconds: seconds) }
        for disk in job.disks where DurableFiles.exists(disk.copy) { try disk.place.settle(disk.copy, of: job.target) }
        try place.settle(job.target)
    }

    /// What an interrupted clone of ours left; it never held the node's data.
    func removeOldAttempts(_ place: DataPlace) throws(BastionError) {
        var paths: [String] = try place.unfinishedCopies()
        for disk in try knownPlaces(place) {
            let names: [String] = (try DurableFiles.list(disk.path) ?? []).filter { $0.hasPrefix(DataPlace.inner + "clone-") }
            paths += names.compactMap { OwnedPath(generated: disk.path + "/" + $0)?.path }
        }
        for path in paths { try TreeDeleter(input).delete(generated: path, reason: "the copy of an interrupted clone") }
    }
}
