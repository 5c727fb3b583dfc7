import ClusterModel
import Glibc
import Host

/// How a program ended: its status and the last lines it wrote.
struct ProgramResult: Sendable {
    var succeeded: Bool
    var status: String
    /// What it answers. PostgreSQL's log goes to standard error and is no part of an answer.
    var output: [String]
    var errors: [String]
    var text: String { output.joined(separator: "\n") }
    /// Both, for people and for programs that answer by their errors.
    var lines: [String] { output + errors }
    /// The one value that was asked for; empty when it is.
    var value: String { output.last ?? "" }

    func error(_ what: String, code: ErrorCode = .failed) -> BastionError {
        // Errors first: progress and clean-up may follow them.
        let errors = lines.filter { line in ["error:", "ERROR:", "FATAL:"].contains { line.contains($0) } }
        let tail = (errors.isEmpty ? lines : errors).suffix(4).joined(separator: "; ")
        return BastionError(code, what, detail: tail.isEmpty ? status : tail)
    }
}

/// Runs PostgreSQL's programs with argument vectors, never through a shell.
struct ProgramRunner: Sendable {
    /// Limit: lines kept of one program; older ones are dropped.
    static let keptLines = 400
    /// No password, and no look into the home directory. A missing file is silent; any other kind makes libpq print.
    static let noPassfile = "/nonexistent/passfile"
    private let directory: @Sendable () -> String
    var binDirectory: String { directory() }
    /// Beside, or instead of, what every program gets.
    var environment: [String: String] = [:]
    /// Not the caller's, which the service user may be unable to read.
    var workingDirectory: String = "/"
    /// Asked every second; false ends the program.
    var mayGoOn: (@Sendable () -> Bool)?
    /// The program is killed, and `timeout` is thrown, once it has made no progress for this long.
    var stallTimeout: Duration?
    /// Limit: a longer line is cut. `pgbackrest info` prints all backups as one line.
    var maximumLineBytes: Int = 16 << 20

    init(binDirectory: String, environment: [String: String] = [:], workingDirectory: String = "/") {
        directory = { binDirectory }
        self.environment = environment
        self.workingDirectory = workingDirectory
    }

    /// The programs for the data directory as it is at each call; a major upgrade changes them.
    init(following input: PostgresSettingsInput) { directory = { input.binDirectory } }

    /// - Parameter onLine: Called for each line; an error it throws ends the program.
    func run(
        _ name: String, _ arguments: [String], passfile: String? = nil, within limit: Duration? = nil,
        onLine: (@Sendable (String) throws(BastionError) -> Void)? = nil
    ) async throws(BastionError) -> ProgramResult {
        let path = binDirectory + "/" + name
        guard Files.isExecutable(path) else {
            throw BastionError(
                .invalidConfiguration, "could not find PostgreSQL's program \"\(path)\"",
                hint: "set `postgresql.bin_dir` to the directory of the installed version")
        }
        do {
            return try await execute(name, arguments, passfile, limit, onLine)
        } catch let error as BastionError {
            throw error
        } catch {
            throw BastionError(.failed, "could not run \"\(name)\"", detail: "\(error)")
        }
    }

    private func execute(
        _ name: String, _ arguments: [String], _ passfile: String?, _ limit: Duration?,
        _ onLine: (@Sendable (String) throws(BastionError) -> Void)?
    ) async throws -> ProgramResult {
        // Nothing is inherited but what a program needs. `LC_ALL=C`: its output is read.
        let variables: [String: String] = [
            "PATH": "\(binDirectory):/usr/bin:/bin", "LC_ALL": "C", "TZ": "UTC", "PGPASSFILE": passfile ?? ProgramRunner.noPassfile,
        ].merging(environment) { _, own in own }
        var child = ChildProcess(path: binDirectory + "/" + name, arguments: arguments, environment: variables, inherits: false)
        (child.workingDirectory, child.timeout, child.stallTimeout, child.mayGoOn) = (workingDirectory, limit, stallTimeout, mayGoOn)
        let result = try await child.run(collector: KeptLines(splitter: LineSplitter(maximumLineBytes: maximumLineBytes), onLine: onLine))
        guard !result.hasStalled else {
            throw BastionError(.timeout, "\"\(name)\" made no progress and was killed", hint: "check the disk of the data directory")
        }
        return ProgramResult(
            succeeded: result.exitStatus == 0, status: "\(name): \(result.statusText)", output: result.output.lines,
            errors: result.errors.lines)
    }

    private struct KeptLines: OutputCollector {
        var splitter: LineSplitter
        let onLine: (@Sendable (String) throws(BastionError) -> Void)?
        var lines: [String] = []

        mutating func take(bytes: UnsafeRawBufferPointer) throws { for line in splitter.lines(endingIn: bytes) { try keep(line) } }
        mutating func finish() throws { if let line = splitter.takeLine() { try keep(line) } }

        private mutating func keep(_ line: String) throws(BastionError) {
            try onLine?(line)
            let text = line.trimmedLine
            if !text.isEmpty { lines.append(text) }
            if lines.count > keptLines { lines.removeFirst(keptLines / 2) }
        }
    }
}
