import ClusterModel
import DataCore
import Glibc
import Host

/// Runs the program of a `CopyMethod`, and validates the data directory that it delivers.
struct CopyTool: Sendable {
    let method: CopyMethod
    /// The directory to fill.
    let directory: String
    let version: PostgresVersion
    var values: [CopyMethod.Placeholder: [String]]
    /// Added to the method's command.
    var options: [String] = []
    private let program: String
    private let runner: ProgramRunner
    private let postgres: ProgramRunner
    private let deleter: TreeDeleter
    private let redactor: Redactor

    /// Fails if the program is not installed.
    ///
    /// - Parameter owner: The data directory under which `LeftoverPrograms` finds the program.
    init(_ method: CopyMethod, into directory: String, input: PostgresSettingsInput, owner: String) async throws(BastionError) {
        postgres = ProgramRunner(binDirectory: input.binDirectory)
        let version: PostgresVersion = try await CopyTool.installedVersion(input: input)
        let environment = try ServerEnvironment.forCopy(input, major: version.major, owner: owner)
        let name = method.command.first ?? ""
        guard let path = CopyTool.locate(program: name, environment: environment) else {
            throw BastionError(
                .invalidConfiguration, "could not find \"\(FreeText.shown(command: name))\", the program of method \"\(method.name)\"",
                hint: "install it, or correct the method's command")
        }
        self.method = method
        self.directory = directory
        self.version = version
        deleter = TreeDeleter(input)
        redactor = Redactor(words: method.isPreset ? [] : FreeText.words(ofArguments: method.command), environment: environment)
        values = input.placeholders(method, directory)
        program = Paths.name(of: path)
        runner = ProgramRunner(binDirectory: Paths.parent(of: path), environment: environment)
    }

    /// nil if the method's program is installed.
    static func missingProgram(of method: CopyMethod, input: PostgresSettingsInput) async throws(BastionError) -> String? {
        guard !method.isBaseBackup else { return Files.isExecutable(input.program("pg_basebackup")) ? nil : input.program("pg_basebackup") }
        let major: Int = try await installedVersion(input: input).major
        let environment: [String: String] = try ServerEnvironment.forCopy(input, major: major, owner: input.dataDirectory)
        let name: String = method.command.first ?? ""
        return locate(program: name, environment: environment) == nil ? FreeText.shown(command: name) : nil
    }

    private static func installedVersion(input: PostgresSettingsInput) async throws(BastionError) -> PostgresVersion {
        let printed = try await ProgramRunner(binDirectory: input.binDirectory).run("postgres", ["--version"], within: .seconds(10))
        guard let version = PostgresVersion(programVersion: printed.text) else {
            throw printed.error("could not read PostgreSQL's version")
        }
        return version
    }

    private static func locate(program name: String, environment: [String: String]) -> String? {
        let folders = (environment["PATH"] ?? "").split(separator: ":") + ["/usr/local/bin", "/usr/bin", "/bin"]
        let candidates: [String] = name.hasPrefix("/") ? [name] : folders.map { "\($0)/\(name)" }
        return candidates.first { Files.isExecutable($0) }
    }

    /// Tells the program to restore a tablespace into `path`.
    mutating func map(oid: String, name: String?, to path: String) throws(BastionError) {
        try DurableFiles.makeDirectory(path)
        values[.tablespace, default: []].append("\(oid)=\(path)")
        if let name { values[.namedTablespace, default: []].append(ShellWord.quoted("\(name):\(path)")) }
    }

    /// Whether `location` holds a tablespace of this PostgreSQL version.
    func isOccupied(_ location: String) throws(BastionError) -> Bool {
        (try Files.list(location) ?? []).contains { $0.hasPrefix("PG_\(version.major)_") }
    }

    /// A program that is given no mapping restores tablespaces to their original locations.
    func requireUnoccupied(_ locations: [String]) throws(BastionError) {
        for location in locations where try isOccupied(location) {
            throw BastionError(
                .preconditionFailed, "cannot run method \"\(method.name)\": it could overwrite the tablespace in \"\(location)\"",
                hint: "give its command an argument with {tablespace}, or use another method")
        }
    }

    /// Runs the program with other arguments, to ask it something.
    func output(of arguments: [String]) async throws(BastionError) -> [String] {
        let result = try await runner.run(program, arguments.flatMap { CopyMethod.filled($0, values) }, within: .seconds(300))
        guard result.succeeded else { throw failure(result) }
        return result.output
    }

    /// - Parameter hasSpace: Asked every second; false kills the program.
    func run(reporter: JobReporter, while hasSpace: @escaping @Sendable () -> Bool) async throws(BastionError) {
        try DurableFiles.makeDirectory(directory)
        var runner = runner
        for (name, value) in values where value.count == 1 { runner.environment["PGBASTION_" + name.rawValue.uppercased()] = value[0] }
        runner.mayGoOn = hasSpace
        let deadline = Deadline.after(method.timeLimit)
        let added: [String] = options + CopyTool.linkOptions(for: method.command)
        let arguments = method.command.dropFirst().flatMap { CopyMethod.filled($0, values) } + added
        let result = try await runner.run(program, arguments, within: method.timeLimit) { line throws(BastionError) in
            reporter.read(redactor.redact(text: line))
        }
        if result.succeeded { return try applyTablespaceMap() }
        guard hasSpace() else {
            throw BastionError(
                .preconditionFailed,
                "method \"\(method.name)\" was stopped: almost no free space is left in \"\(Paths.parent(of: directory))\"",
                hint: "remove quarantined directories or enlarge the disk")
        }
        guard !deadline.isOver else {
            throw BastionError(
                .timeout, "method \"\(method.name)\" did not end within \(TypedQuantity.text(method.timeLimit))",
                detail: result.lines.last.map(redactor.redact(text:)), hint: "raise its `time_limit`")
        }
        throw failure(result)
    }

    /// Safety: `link-all` and `link-map` in pgBackRest's configuration or environment aim a restore at the directories of the live
    /// server, which `delta` then overwrites. Only the method's own command may ask for links.
    static func linkOptions(for command: [String]) -> [String] {
        guard command.first.map(Paths.name(of:)) == "pgbackrest", command.contains("restore") else { return [] }
        // pgBackRest rejects an option that is given twice.
        let given: [Substring] = command.compactMap { $0.prefixMatch(of: /--(?:no-|reset-)?(link-all|link-map)/)?.1 }
        return (given.contains("link-all") ? [] : ["--no-link-all"]) + (given.contains("link-map") ? [] : ["--reset-link-map"])
    }

    private func failure(_ result: ProgramResult) -> BastionError {
        var error = result.error("method \"\(method.name)\" failed")
        error.detail = error.detail.map(redactor.redact(text:))
        error.hint = "check that user \(PostgresSettingsInput.serviceUser.name) can read the backup with \"\(program)\""
        return error
    }

    /// At its first start PostgreSQL would point all links back to the locations in `tablespace_map`. Links that the program made win.
    private func applyTablespaceMap() throws(BastionError) {
        for line in (try Files.read(directory + "/tablespace_map") ?? "").split(separator: "\n") {
            guard let match = line.wholeMatch(of: /(\d+) (\/.*)/) else { continue }
            let link = "\(directory)/pg_tblspc/\(match.1)"
            let mapped = values[.tablespace]?.first { $0.hasPrefix(match.1 + "=") }?.dropFirst(match.1.count + 1)
            guard !Files.exists(link) else { continue }
            let isMapped = try isOccupied(String(mapped ?? ""))
            try DurableFiles.link(link, to: String(isMapped ? mapped ?? match.2 : match.2))
        }
        try DurableFiles.remove(directory + "/tablespace_map")
    }

    /// Checks that the copy is complete, readable, of this version and this cluster, and deletes what belongs to its source server.
    @discardableResult
    func validate(systemIdentifier expected: UInt64?) async throws(BastionError) -> ControlFile {
        func refusal(_ reason: String, hint: String? = nil) -> BastionError {
            BastionError(.corrupt, "method \"\(method.name)\" delivered no usable data directory", detail: reason, hint: hint)
        }
        for name in ["PG_VERSION", "global/pg_control", "global/pg_filenode.map", "base", "pg_xact", "pg_wal"] {
            guard Files.exists(directory + "/" + name) else { throw refusal("\"\(name)\" is missing") }
        }
        if let foreign = Files.foreign(in: directory) {
            throw refusal(
                "\"\(foreign)\" belongs to another user", hint: "let the program run as \(PostgresSettingsInput.serviceUser.name)")
        }
        let delivered = DataDirectory.version(directory)
        guard delivered == version else {
            throw refusal("it is of version \(delivered?.major ?? 0), and version \(version.major) is installed here")
        }
        let result = try await postgres.run("pg_controldata", [directory], within: .seconds(10))
        guard result.succeeded, !result.lines.contains(where: { $0.contains("CRC checksum") }) else {
            throw refusal("pg_controldata cannot read it")
        }
        let control = try ControlData(result.text).file
        guard control.state == .shutDown || control.state == .shutDownInRecovery || Files.exists(directory + "/backup_label") else {
            throw refusal("it has no backup_label: it is a copy of files that were in use")
        }
        if let expected, control.systemIdentifier != expected {
            throw BastionError(
                .corrupt, "method \"\(method.name)\" delivered the data of another cluster",
                detail: "system identifier \(control.systemIdentifier), this cluster has \(expected)",
                hint: "let it name this cluster's backups")
        }
        try deleteSourceState()
        return control
    }

    private func deleteSourceState() throws(BastionError) {
        for name in ["postmaster.pid", "postmaster.opts", "recovery.signal", "standby.signal", "recovery.conf"] {
            try DurableFiles.remove(directory + "/" + name)
        }
        for name in try Files.list(directory + "/pg_replslot") ?? [] {
            try deleter.delete(slot: name, dataDirectory: directory, reason: "a slot of the backup's source")
        }
        // PostgreSQL takes `--allow-group-access` from the directory's mode. Not every tool restores that, but the files show it.
        let mode: mode_t = LocalConfiguration.mode(of: directory + "/global/pg_control") == 0o640 ? 0o750 : 0o700
        guard FileEntry(directory).setMode(mode) else { throw DurableFiles.failure("could not chmod", directory) }
    }

    /// Barman sets `archive_command = false` in the files it restores, and keeps the originals beside them.
    func undoConfigurationEdits() throws(BastionError) {
        guard Files.exists(directory + "/.barman-recover.info") else { return }
        for path in [directory + "/postgresql.conf", directory + "/postgresql.auto.conf"] where Files.exists(path + ".origin") {
            try DurableFiles.move(path + ".origin", to: path)
        }
    }

    /// Moves the copy's WAL to a disk of its own.
    func moveWAL(to target: String) throws(BastionError) {
        let wal = directory + "/pg_wal"
        guard Paths.linkTarget(wal) != Paths.resolved(target) else { return }
        try DurableFiles.makeDirectory(target)
        for name in try Files.list(wal) ?? [] { try DurableFiles.copy(wal + "/" + name, to: target + "/" + name) }
        try deleter.delete(OwnedPath(walOfCopy: directory), reason: "the WAL was copied to \"\(target)\"")
        try DurableFiles.link(wal, to: target)
    }

    /// Not every program waits for the disk.
    func flush() throws(BastionError) {
        for place in [directory] + (try OutsidePlace.all(of: directory).map(\.path)) { try DurableFiles.flushAll(on: place) }
    }
}
