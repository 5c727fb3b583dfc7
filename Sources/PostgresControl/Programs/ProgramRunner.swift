import ClusterModel
import Glibc
import Subprocess
import SystemPackage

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
        guard access(path, X_OK) == 0 else {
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
        var options = PlatformOptions()
        options.processGroupID = 0
        let hasStalled: LiveValue<Bool> = LiveValue(false)
        let result = try await Subprocess.run(
            .path(FilePath(binDirectory + "/" + name)), arguments: Arguments(arguments), environment: variables(passfile),
            workingDirectory: FilePath(workingDirectory), platformOptions: options, input: .none, output: .sequence, error: .sequence
        ) { execution in
            let timer = limit.map { limit in
                Task {
                    try await Task.sleep(for: limit)
                    try execution.send(signal: .kill, toProcessGroup: true)
                }
            }
            let watcher = mayGoOn.map { mayGoOn in
                Task {
                    while mayGoOn() { try await Task.sleep(for: .seconds(1)) }
                    try execution.send(signal: .kill, toProcessGroup: true)
                }
            }
            let monitor = stallTimeout.map { timeout in
                Task {
                    try await ProgressProbe.waitForStall(pid: execution.processIdentifier.value, timeout: timeout)
                    hasStalled.value = true
                    try execution.send(signal: .kill, toProcessGroup: true)
                }
            }
            defer {
                monitor?.cancel()
                timer?.cancel()
                watcher?.cancel()
            }
            // An error of either ends the program, and with it the other one.
            let end: @Sendable () throws -> Void = { try execution.send(signal: .kill, toProcessGroup: true) }
            async let errors = lines(of: execution.standardError, onLine, end)
            let output = try await lines(of: execution.standardOutput, onLine, end)
            let said = try await errors
            return Printed(output: output, errors: said)
        }
        guard !hasStalled.value else {
            throw BastionError(.timeout, "\"\(name)\" made no progress and was killed", hint: "check the disk of the data directory")
        }
        return ProgramResult(
            succeeded: result.terminationStatus.isSuccess, status: "\(name): \(result.terminationStatus)",
            output: result.closureResult.output, errors: result.closureResult.errors)
    }

    private struct Printed: Sendable {
        var output: [String]
        var errors: [String]
    }

    private func lines(
        of stream: SubprocessOutputSequence, _ onLine: (@Sendable (String) throws(BastionError) -> Void)?,
        _ end: @Sendable () throws -> Void
    ) async throws -> [String] {
        var kept: [String] = []
        var splitter = LineSplitter(maximumLineBytes: maximumLineBytes)
        func take(_ line: String) throws(BastionError) {
            try onLine?(line)
            let text = line.trimmedLine
            if !text.isEmpty { kept.append(text) }
            if kept.count > Self.keptLines { kept.removeFirst(Self.keptLines / 2) }
        }
        do {
            for try await buffer in stream {
                let lines = buffer.withUnsafeBytes { splitter.lines(endingIn: $0) }
                for line in lines { try take(line) }
            }
            if let line = splitter.takeLine() { try take(line) }
        } catch {
            try end()
            throw error
        }
        return kept
    }

    /// Nothing is inherited but what a program needs. `LC_ALL=C`: their output is read.
    private func variables(_ passfile: String?) -> Environment {
        var values: [Environment.Key: String] = ["PATH": "\(binDirectory):/usr/bin:/bin", "LC_ALL": "C", "TZ": "UTC"]
        values["PGPASSFILE"] = passfile ?? ProgramRunner.noPassfile
        for (name, value) in environment { values[Environment.Key(stringLiteral: name)] = value }
        return .custom(values)
    }
}

extension String {
    var trimmedLine: String {
        var text = self[...]
        while let last = text.last, last.isWhitespace { text.removeLast() }
        return String(text.drop { $0.isWhitespace })
    }
}
