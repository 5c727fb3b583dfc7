import ClusterModel
import Glibc
import Subprocess
import SystemPackage

/// A program that backups and runbooks delegate to. It inherits the environment and the terminal, so credentials and passphrase prompts work.
struct ExternalTool: Sendable {
    struct Outcome: Sendable {
        /// nil if a signal ended it.
        var exitStatus: Int32?
        var output: [UInt8]
        /// Redacted.
        var errorLines: [String]
    }

    /// Limit: bytes read from each output stream.
    private static let outputLimit: Int = 64 << 20

    /// A name to look up in `PATH`, or an absolute path.
    let program: String
    var environment: [String: String] = [:]
    var timeout: Duration = .seconds(1_800)
    /// Its standard input, which the caller closes. A program that has one is detached from the terminal, so Ctrl-C does not reach it.
    var input: Int32?

    static func variable(_ name: String) -> String? { getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 } }

    /// - Throws: `.preconditionFailed` if it is not installed; `.io` if it cannot be run or exceeds the timeout.
    func run(_ arguments: [String]) async throws(BastionError) -> Outcome {
        let path = try path()
        let finished: Outcome?
        do {
            finished = try await withThrowingTaskGroup(of: Outcome?.self) { group in
                group.addTask { try await execute(path, arguments) }
                group.addTask {
                    try await Task.sleep(for: timeout)
                    return nil
                }
                // Cancellation kills the program.
                defer { group.cancelAll() }
                return try await group.next() ?? nil
            }
        } catch {
            throw BastionError(.io, "could not run \(program)", detail: "\(error)")
        }
        guard let finished else { throw BastionError(.io, "\(program) did not finish within \(DurationValue(timeout))") }
        return finished
    }

    private func path() throws(BastionError) -> String {
        if program.hasPrefix("/") { return program }
        let directories = (Self.variable("PATH") ?? "/usr/bin").split(separator: ":").filter { $0.hasPrefix("/") } + ["/usr/local/bin"]
        guard let path = directories.map({ "\($0)/\(program)" }).first(where: { (path: String) in access(path, X_OK) == 0 }) else {
            throw BastionError(.preconditionFailed, "\(program) is not installed", hint: "install it: apt-get install \(program)")
        }
        return path
    }

    private func execute(_ path: String, _ arguments: [String]) async throws -> Outcome {
        guard let input else { return try await execute(path, arguments, input: .none) }
        return try await execute(path, arguments, input: .fileDescriptor(FileDescriptor(rawValue: input), closeAfterSpawningProcess: false))
    }

    private func execute(_ path: String, _ arguments: [String], input source: some InputProtocol) async throws -> Outcome {
        var options = PlatformOptions()
        options.createSession = input != nil
        var variables: [Environment.Key: String?] = [:]
        for (name, value) in environment { variables[Environment.Key(stringLiteral: name)] = value }
        let result = try await Subprocess.run(
            .path(FilePath(path)), arguments: Arguments(arguments), environment: .inherit.updating(variables), platformOptions: options,
            input: source, output: .bytes(limit: Self.outputLimit), error: .string(limit: Self.outputLimit))
        let secrets = ["AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "RCLONE_CONFIG_PASS"].compactMap(Self.variable).map { Secret($0) }
        let errors = Redactor(secrets: secrets).redact(text: result.standardError).split(separator: "\n").map(String.init)
        var outcome = Outcome(exitStatus: nil, output: result.standardOutput, errorLines: errors)
        if case .exited(let status) = result.terminationStatus { outcome.exitStatus = status }
        return outcome
    }
}
