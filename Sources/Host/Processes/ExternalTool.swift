import CLinux
import ClusterModel
import Glibc

/// A program that backups and runbooks delegate to. It inherits the environment and the terminal, so credentials and passphrase prompts work.
package struct ExternalTool: Sendable {
    package struct Outcome: Sendable {
        /// nil if a signal ended it.
        package var exitStatus: Int32?
        package var output: [UInt8]
        /// Redacted.
        package var errorLines: [String]
    }

    /// Limit: bytes read from each output stream.
    private static let outputLimit: Int = 64 << 20
    /// Limit: what a pipe holds before its reader has started.
    private static let pipeBytes: Int = 60 << 10

    private let program: String
    private let environment: [String: String]
    private let timeout: Duration
    private let input: OpenFile?
    private var pipedInput: Int32?

    /// - Parameters:
    ///   - program: A name to look up in `PATH`, or an absolute path.
    ///   - input: Its standard input. A program that has one is detached from the terminal, so Ctrl-C does not reach it.
    package init(program: String, environment: [String: String] = [:], timeout: Duration = .seconds(1_800), input: OpenFile? = nil) {
        (self.program, self.environment, self.timeout, self.input) = (program, environment, timeout, input)
    }

    package static func variable(_ name: String) -> String? {
        getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
    }

    /// - Throws: `.preconditionFailed` if it is not installed; `.io` if it cannot be run or exceeds the timeout.
    package func run(_ arguments: [String]) async throws(BastionError) -> Outcome {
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

    /// The bytes reach the program's standard input without touching a disk.
    package func run(_ arguments: [String], piping bytes: [UInt8]) async throws(BastionError) -> Outcome {
        var ends: [Int32] = [-1, -1]
        guard bytes.count <= Self.pipeBytes else { throw BastionError(.tooLarge, "the input of \(program) exceeds 60 KiB") }
        guard pipe(&ends) == 0 else { throw BastionError(.io, "could not create a pipe", detail: String(cString: strerror(errno))) }
        defer { close(ends[0]) }
        let isWritten = fcntl(ends[1], F_SETFL, O_NONBLOCK) == 0 && pgb_write_all(ends[1], bytes, bytes.count) == 0
        close(ends[1])
        guard isWritten else { throw BastionError(.io, "could not write the input of \(program)") }
        var tool = self
        tool.pipedInput = ends[0]
        return try await tool.run(arguments)
    }

    private func path() throws(BastionError) -> String {
        if program.hasPrefix("/") { return program }
        let directories = (Self.variable("PATH") ?? "/usr/bin").split(separator: ":").filter { $0.hasPrefix("/") } + ["/usr/local/bin"]
        guard let path = directories.map({ "\($0)/\(program)" }).first(where: Files.isExecutable) else {
            throw BastionError(.preconditionFailed, "\(program) is not installed", hint: "install it: apt-get install \(program)")
        }
        return path
    }

    private func execute(_ path: String, _ arguments: [String]) async throws -> Outcome {
        var variables: [String: String] = environment
        let temporary: String = TemporaryPlace.choose()
        if temporary != Self.variable("TMPDIR") ?? "/tmp" { variables["TMPDIR"] = temporary }
        var child = ChildProcess(path: path, arguments: arguments, environment: variables, inherits: true)
        (child.input, child.isolation) = (input?.descriptor ?? pipedInput, input == nil && pipedInput == nil ? .none : .session)
        let result = try await child.run(collector: Output())
        let secrets = ["AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "RCLONE_CONFIG_PASS"].compactMap(Self.variable).map { Secret($0) }
        let errors = Redactor(secrets: secrets).redact(text: String(decoding: result.errors.bytes, as: UTF8.self))
        return Outcome(
            exitStatus: result.exitStatus, output: result.output.bytes, errorLines: errors.split(separator: "\n").map(String.init))
    }

    private struct Output: OutputCollector {
        var bytes: [UInt8] = []

        mutating func take(bytes piece: UnsafeRawBufferPointer) throws {
            guard bytes.count + piece.count <= outputLimit else { throw BastionError(.tooLarge, "its output exceeds 64 MiB") }
            bytes += piece
        }

        func finish() {}
    }
}
