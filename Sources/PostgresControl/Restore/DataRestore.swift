import CLinux
import ClusterModel
import Glibc
import Host

/// Restores a backup with a configured method and recovers it to its target. The daemon and the offline commands both use it.
package struct DataRestore: Sendable {
    package struct ScratchResult: Sendable {
        package let point: RecoveredPoint
        package let rows: [[String?]]
        package let verification: Verification?
    }

    /// A process started as root runs as this user, in all its threads, until the restore returns.
    package var user: String = "postgres"
    /// A backup of another cluster is rejected.
    package var expectedSystemIdentifier: UInt64?
    /// Used if neither the method nor its program provides a `restore_command`.
    package var fallbackRestoreCommand: String?
    /// As in `RecoveryRequest`.
    package var servedTimelines: [WALPosition] = []
    /// How far the archive reached when the state backup was taken.
    package var archivedEnd: WALPosition?
    /// false sets `archive_mode = off`: a new cluster must not write into the archive of one that may still be running.
    package var keepsArchiving: Bool = true
    private let input: PostgresSettingsInput
    private let plan: RestorePlan

    package init(_ input: PostgresSettingsInput, plan: RestorePlan) {
        self.input = input
        self.plan = plan
    }

    package static func hasData(_ directory: String) -> Bool { DataDirectory.state(directory) == .present }

    /// The process of the server that runs in `directory`. A stale `postmaster.pid` names none.
    package static func postmaster(of directory: String) -> Int32? { DataDirectory.postmasterPID(directory) }

    /// Quarantines the data directory of a stopped server with its tablespaces, and returns the new path.
    package static func moveAside(_ input: PostgresSettingsInput, user: String, keepSeconds: UInt64? = nil) async throws(BastionError)
        -> String
    {
        let wasRoot = try switchUser(to: user, owning: [])
        defer { if wasRoot { pgb_resume_root() } }
        try await PostgresServer(input).worker.requireStopped()
        try DurableFiles.remove(input.recoveredPointFile)
        return try Quarantine(input).admitDataDirectory(keepSeconds: keepSeconds)
    }

    /// Fills the missing or empty data directory and leaves it shut down. After a failure it is as empty as before.
    package func intoDataDirectory(progress: @escaping @Sendable (JobReport) -> Void) async throws(BastionError) -> RecoveredPoint {
        try requireEmpty(input.dataDirectory)
        let parent = Paths.parent(of: input.dataDirectory)
        let wasRoot = try DataRestore.switchUser(
            to: user, owning: [input.stateDirectory, parent, input.dataDirectory].filter { !Files.exists($0) })
        defer { if wasRoot { pgb_resume_root() } }
        return try await intoDataDirectory(reporter: JobReporter(kind: "restore", progress))
    }

    /// Restores into a missing or empty directory, tablespaces included, and runs `query` there. The caller deletes the directory.
    ///
    /// - Returns: After a query, also the verification of the copy's pages.
    package func intoScratch(
        _ directory: String, query: String?, database: String = "postgres", progress: @escaping @Sendable (JobReport) -> Void
    ) async throws(BastionError) -> ScratchResult {
        try requireEmpty(directory)
        let wasRoot = try DataRestore.switchUser(to: user, owning: [directory])
        defer { if wasRoot { pgb_resume_root() } }
        try DurableFiles.makeDirectory(directory)
        let scratch = Paths.resolved(directory)
        let reporter = JobReporter(kind: "restore", progress)
        var tool = try await CopyTool(plan.method, into: scratch + "/data", input: input, owner: scratch)
        let backup = try await BackupCatalog.backup(for: plan, of: expectedSystemIdentifier, tool: tool)
        if let backup {
            for space in backup.tablespaces { try tool.map(oid: "\(space.oid)", name: space.name, to: "\(scratch)/\(space.oid)") }
        } else {
            let live = try OutsidePlace.all(of: input.dataDirectory).filter { $0.name != "pg_wal" }
            if !plan.method.mapsTablespaces { try tool.requireUnoccupied(live.map(\.path)) }
            for oid in live.map({ Paths.name(of: $0.name) }) { try tool.map(oid: oid, name: nil, to: "\(scratch)/\(oid)") }
        }
        let settings = try await fetch(backup, with: tool, reporter: reporter)
        if let outside = try OutsidePlace.all(of: tool.directory).first(where: { !$0.path.hasPrefix(scratch + "/") }) {
            throw misplaced(outside, detail: "that is outside the scratch directory")
        }
        let verification: LiveValue<Verification?> = LiveValue(nil)
        let verify: @Sendable (PostgresSettingsInput) async -> Void = { server in
            // Recovery goes on, and the query runs again, if the archive has grown meanwhile.
            guard verification.value == nil else { return }
            reporter.enter("verifying")
            verification.value = await Verifier(input: server, bytesPerSecond: 0, progress: { reporter.read($0) }).run().result
            reporter.enter("recovering")
        }
        let recovered = try await ArchiveRecovery(
            input: input, directory: tool.directory, settings: settings, reporter: reporter, isScratch: true,
            query: query.map { ArchiveRecovery.Query(text: $0, database: database, afterwards: verify) },
            servedTimelines: servedTimelines, archivedEnd: archivedEnd
        ).run()
        return ScratchResult(point: recovered.point, rows: recovered.rows, verification: verification.value)
    }

    func intoDataDirectory(reporter: JobReporter) async throws(BastionError) -> RecoveredPoint {
        guard let staged = try StagedDirectory(input) else {
            if let point = try RestoredData(input: input).recordedPoint() { return point }
            throw notEmpty(input.dataDirectory)
        }
        var tool = try await CopyTool(plan.method, into: staged.path, input: input, owner: input.dataDirectory)
        let backup = try await BackupCatalog.backup(for: plan, of: expectedSystemIdentifier, tool: tool)
        var places: [OutsidePlace] = []
        return try await staged.fill { () throws(BastionError) -> RecoveredPoint in
            for space in backup?.tablespaces ?? [] { places.append(try stage(space, for: &tool)) }
            let start = time(nil)
            let settings = try await fetch(backup, with: tool, reporter: reporter)
            if backup == nil { try requireTablespaces(of: tool, writtenSince: start) }
            if let wal = staged.walDirectory { try tool.moveWAL(to: wal) }
            // PostgreSQL syncs an online backup itself when it starts.
            if !Files.exists(staged.path + "/backup_label") { try tool.flush() }
            var recovery = ArchiveRecovery(input: input, directory: staged.path, settings: settings, reporter: reporter)
            recovery.setAside = try await SetAsideWAL(input, control: try await ControlData(directory: staged.path, input: input))
            (recovery.servedTimelines, recovery.archivedEnd) = (servedTimelines, archivedEnd)
            let point = try await recovery.run().point
            try ArchiveLedger(input: input).write(nil)
            for place in places { try settle(place, tool: tool, reporter: reporter) }
            try AutoConfiguration.delete(["recovery_min_apply_delay"], in: staged.path)
            if !keepsArchiving { try disableArchiving(in: staged.path) }
            try await RestoredData(input: input).record(point, of: staged.path)
            return point
        } discard: { () throws(BastionError) in
            for place in places { try deleteStagedTablespace(in: place) }
        }
    }

    /// Runs the method and returns the settings with which its copy is recovered.
    private func fetch(
        _ backup: BackupCatalog.Backup?, with tool: CopyTool, reporter: JobReporter
    ) async throws(BastionError) -> RecoverySettings {
        var tool = tool
        let directory = tool.directory
        tool.values[.backup] = (plan.backup ?? backup?.label).map { [$0] }
        let untargeted: [String] = ["--type=immediate", "--type=none", "--type=preserve"]
        // Newer versions of pgBackRest check the backup against the timeline, and older ones reject the option for `immediate`.
        if let timeline = backup?.timeline, timeline != "latest", plan.target != .immediate,
            !plan.method.command.contains(where: { $0.hasPrefix("--target-timeline") || untargeted.contains($0) })
        {
            tool.options = ["--target-timeline=" + timeline]
        }
        tool.values[.targetType] = plan.target.type.map { [$0] }
        tool.values[.target] = plan.target.value.map { [$0] }
        reporter.begin(plan.method)
        let nextCount = LiveValue(Deadline.after(.seconds(1)))
        try await tool.run(reporter: reporter) {
            if nextCount.value.isOver {
                reporter.noteCopied(DiskSpace.usedBytes(directory))
                nextCount.value = .after(.seconds(5))
            }
            return DiskSpace.freeBytes(at: directory) ?? .max >= 64 << 20
        }
        try await tool.validate(systemIdentifier: expectedSystemIdentifier)
        let files = [
            ConfigurationLayout(input, major: tool.version.major, copy: directory).configFile, directory + "/postgresql.auto.conf",
        ]
        let written = files.flatMap { OperatorSettings.entries(of: ["restore_command"], in: $0) }.last { !$0.value.isEmpty }
        try tool.undoConfigurationEdits()
        try AutoConfiguration.delete(RecoverySettings.names, in: directory)
        let own = plan.method.restoreCommand.map { ArchiveCommand.filled($0, tool.values) }
        var settings = RecoverySettings(plan: plan, restoreCommand: own ?? written?.value ?? fallbackRestoreCommand)
        if let timeline = backup?.timeline { (settings.timeline, settings.isTimelineChosen) = (timeline, true) }
        return settings
    }

    // MARK: Tablespaces

    /// Maps a tablespace to a staging directory inside its original location, which keeps it on the intended disk.
    private func stage(_ space: BackupCatalog.Tablespace, for tool: inout CopyTool) throws(BastionError) -> OutsidePlace {
        let place = OutsidePlace(name: "pg_tblspc/\(space.oid)", path: space.destination)
        do {
            try DurableFiles.makeDirectory(place.path)
            try deleteStagedTablespace(in: place)
            try tool.map(oid: "\(space.oid)", name: space.name, to: place.aside("init"))
        } catch {
            throw BastionError(
                .preconditionFailed, "cannot restore tablespace \"\(space.name)\" into \"\(place.path)\"", detail: error.detail,
                hint: "create the directory: install -d -m 700 -o \(PostgresSettingsInput.serviceUser.name) \(place.path)")
        }
        return place
    }

    private func deleteStagedTablespace(in place: OutsidePlace) throws(BastionError) {
        try TreeDeleter(input).delete(generated: place.aside("init"), reason: "a staged tablespace that is not used")
    }

    /// Data that are already in the location stay untouched; the restored tablespace then gets a subdirectory.
    private func settle(_ place: OutsidePlace, tool: CopyTool, reporter: JobReporter) throws(BastionError) {
        let (copy, link) = (place.aside("init"), tool.directory + "/" + place.name)
        // Dropped during replay.
        guard Paths.linkTarget(link) == Paths.resolved(copy) else { return try deleteStagedTablespace(in: place) }
        guard try tool.isOccupied(place.path) else { return try place.settle(copy, of: tool.directory) }
        let location = Paths.unused(place.path + "/restored-" + input.timestamp())
        try DurableFiles.move(copy, to: location)
        try DurableFiles.link(link, to: location)
        reporter.read("\"\(place.path)\" holds other data: the tablespace was restored to \"\(location)\"")
    }

    /// A program that copies only the links leaves them pointing to the backup itself, or to another server's files.
    private func requireTablespaces(of tool: CopyTool, writtenSince start: Int) throws(BastionError) {
        for place in try OutsidePlace.all(of: tool.directory) where place.name != "pg_wal" {
            let name = (try Files.list(place.path) ?? []).first { $0.hasPrefix("PG_\(tool.version.major)_") }
            guard let name, let status = FileStatus(of: place.path + "/" + name), status.changed.tv_sec >= start else {
                throw misplaced(place, detail: "the method did not create the files there")
            }
        }
    }

    private func misplaced(_ place: OutsidePlace, detail: String) -> BastionError {
        BastionError(
            .preconditionFailed, "cannot recover the backup: \"\(place.name)\" links to \"\(place.path)\"", detail: detail,
            hint: "let method \"\(plan.method.name)\" restore it into an empty directory and link to that")
    }

    // MARK: The machine

    /// A managed `archive_mode` removes the line and the mark again.
    private func disableArchiving(in directory: String) throws(BastionError) {
        try AutoConfiguration.delete(["archive_mode"], in: directory)
        try SettingsText.edit(file: directory + "/postgresql.auto.conf") { $0.append(line: "archive_mode = 'off'") }
        try DurableFiles.write("", to: input.restoredMark)
    }

    private func requireEmpty(_ directory: String) throws(BastionError) {
        if DataRestore.hasData(directory) { throw notEmpty(directory) }
    }

    private func notEmpty(_ directory: String) -> BastionError {
        BastionError(.preconditionFailed, "cannot restore into \"\(directory)\": it is not empty", hint: "move its contents aside")
    }

    /// As root: creates the directories for `user`, switches to that user and returns true.
    static func switchUser(to user: String, owning directories: [String]) throws(BastionError) -> Bool {
        guard geteuid() == 0 else { return false }
        guard let account = UserAccount(name: user) else {
            throw BastionError(.invalidConfiguration, "cannot restore as user \"\(user)\": no such user", hint: "install PostgreSQL first")
        }
        for directory in directories {
            try DurableFiles.makeDirectory(directory, mode: 0o750)
            guard FileEntry(directory).setOwner(account.owner, followingLink: false) else {
                throw DurableFiles.failure("could not chown", directory)
            }
        }
        guard pgb_suspend_root(user) == 0 else { throw DurableFiles.failure("could not switch to user", user) }
        return true
    }
}
