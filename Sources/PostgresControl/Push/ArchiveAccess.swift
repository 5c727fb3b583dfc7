import ClusterModel
import DataCore
import Host

/// Reads and writes the WAL archive with the operator's commands, from outside the server and the daemon.
struct ArchiveAccess: Sendable {
    private let input: PostgresSettingsInput
    private let workDirectory: String
    /// nil: `archive_library` is set.
    private let archiveCommand: String?
    private let reader: WALArchive?
    private let shell: ProgramRunner
    private let timeout: Duration

    init(
        input: PostgresSettingsInput, control: ControlData, workDirectory: String, archiveCommand: String?, restoreCommand: String?,
        timeout: Duration
    ) throws(BastionError) {
        let major = DataDirectory.version(input.dataDirectory)?.major ?? 0
        var environment = try ServerEnvironment.forCopy(input, major: major, owner: workDirectory)
        // The directory may have been moved, and pgBackRest's asynchronous mode takes only files that the server has marked.
        environment["PGBACKREST_PG1_PATH"] = input.dataDirectory
        environment["PGBACKREST_ARCHIVE_ASYNC"] = "n"
        reader = try restoreCommand.map { command throws(BastionError) in
            let script = FetchScript(
                restoreCommand: command, segmentBytes: control.segmentBytes, major: major, binDirectory: input.binDirectory,
                allowsNewTablespaces: false)
            return try WALArchive(
                script: script, workDirectory: workDirectory, dataDirectory: input.dataDirectory, environment: environment)
        }
        shell = ProgramRunner(binDirectory: "/bin", environment: environment, workingDirectory: input.dataDirectory)
        (self.input, self.workDirectory, self.archiveCommand, self.timeout) = (input, workDirectory, archiveCommand, timeout)
    }

    var canRead: Bool { reader != nil }
    private var fetched: String { workDirectory + "/fetched" }

    /// nil without a `restore_command`. An archive that cannot be read is an error, never "no".
    func contains(_ name: String) async throws(BastionError) -> Bool? {
        guard let reader else { return nil }
        try DurableFiles.remove(fetched)
        let result = try await run([workDirectory + "/fetch", name, fetched], purpose: "restore_command hangs on \(name)")
        do { try reader.checkErrors() } catch {
            throw BastionError(error.code, "could not check whether the WAL archive has \(name)", detail: error.detail, hint: error.hint)
        }
        return result.succeeded
    }

    /// A command such as `true` succeeds without archiving, and pgBackRest drops WAL beyond `archive-push-queue-max`.
    func requirePresent(_ name: String) async throws(BastionError) {
        guard try await contains(name) == false else { return }
        throw BastionError(
            .notFound, "could not archive WAL: archiving succeeded, but restore_command does not find \(name)",
            hint: "check that archive_command stores the file, and that restore_command reads the same archive")
    }

    /// - Parameter mayBeRecycled: A running server may rename and overwrite the file, so a copy is archived.
    func push(_ path: String, mayBeRecycled: Bool) async throws(BastionError) {
        let name = Paths.name(of: path)
        guard let archiveCommand else {
            throw BastionError(
                .preconditionFailed, "cannot archive \(name): only a running primary can call archive_library",
                hint: "copy \"\(path)\" into the archive yourself")
        }
        let isInWAL = path.hasPrefix(input.walDirectory + "/")
        let copy = mayBeRecycled ? workDirectory + "/" + name : nil
        if let copy {
            try DurableFiles.copy(path, to: copy)
            guard Files.exists(path) else {
                throw BastionError(.busy, "could not archive \(name): it was removed meanwhile", hint: "run the command again")
            }
        }
        // In a file, since everybody can read arguments.
        let script = workDirectory + "/push"
        let text = ArchiveCommand.expanded(archiveCommand, path: copy ?? (isInWAL ? "pg_wal/" + name : path), file: name)
        try DurableFiles.write(text, to: script, lasting: false)
        let result = try await run([script], purpose: "archive_command hangs on \(name)")
        if !result.succeeded { try await requireArchived(name, from: copy ?? path, after: result) }
        if let copy { try DurableFiles.remove(copy) }
        guard isInWAL else { return }
        let mark = input.walDirectory + "/archive_status/" + name
        try DurableFiles.update("", at: mark + ".done")
        try DurableFiles.remove(mark + ".ready")
    }

    /// Many commands fail for a file that the archive has already.
    private func requireArchived(_ name: String, from path: String, after result: ProgramResult) async throws(BastionError) {
        let detail = result.error("").detail.map(try Redactor(command: archiveCommand ?? "", input: input).redact(text:))
        var lookup = ArchiveLookupResult.unknown
        if let isThere = try await contains(name) { lookup = isThere ? (Files.areEqual(fetched, path) ? .same : .other) : .nothing }
        guard !lookup.countsAsArchived(refusedFile: name) else { return }
        guard lookup == .other else {
            throw BastionError(
                .io, "could not archive \(name): archive_command failed", detail: detail,
                hint: "repair the archive or the access to it, and run the command again; keep \"\(input.dataDirectory)\" until then")
        }
        throw BastionError(
            .corrupt, "cannot archive \(name): the archive has a different file of that name", detail: detail,
            hint: "keep both, and compare them with pg_waldump: another server may write to this archive")
    }

    private func run(_ arguments: [String], purpose: String) async throws(BastionError) -> ProgramResult {
        let deadline = Deadline.after(timeout)
        let result = try await shell.run("sh", arguments, within: timeout)
        guard result.succeeded || !deadline.isOver else {
            throw BastionError(.timeout, "could not archive WAL: \(purpose)", hint: "check the WAL archive, or raise --file-timeout")
        }
        return result
    }
}
