import ClusterModel
import Subprocess
import Synchronization
import SystemPackage

/// Receives one output stream of a `ChildProcess`. An error that it throws kills the process.
package protocol OutputCollector: Sendable {
    mutating func take(bytes: UnsafeRawBufferPointer) throws
    mutating func finish() throws
}

/// Runs a program with an argument vector, never through a shell, until it ends. Cancellation kills it.
package struct ChildProcess: Sendable {
    package enum Isolation: Sendable {
        /// It shares the terminal, so prompts and Ctrl-C reach it.
        case none
        case processGroup
        case session
    }

    package struct Outcome<Collector: OutputCollector>: Sendable {
        /// nil if a signal ended it.
        package let exitStatus: Int32?
        package let statusText: String
        /// It was killed for `stallTimeout`.
        package let hasStalled: Bool
        package let output: Collector
        package let errors: Collector
    }

    private final class Flag: Sendable {
        let isSet: Atomic<Bool> = Atomic(false)
    }

    private let path: String
    private let arguments: [String]
    private let environment: Environment
    package var isolation: Isolation = .processGroup
    /// nil: that of this process.
    package var workingDirectory: String?
    /// Its standard input, which the caller closes.
    package var input: Int32?
    /// It is killed after this time.
    package var timeout: Duration?
    /// It is killed once it has made no progress for this long.
    package var stallTimeout: Duration?
    /// Asked every second; false kills it.
    package var mayGoOn: (@Sendable () -> Bool)?

    /// - Parameter inherits: It also gets the variables of this process.
    package init(path: String, arguments: [String], environment: [String: String], inherits: Bool) {
        self.path = path
        self.arguments = arguments
        let variables = Dictionary(uniqueKeysWithValues: environment.map { (Environment.Key(stringLiteral: $0.key), $0.value) })
        self.environment = inherits ? .inherit.updating(variables.mapValues { $0 }) : .custom(variables)
    }

    /// - Parameter collector: Each stream gets a copy.
    package func run<Collector: OutputCollector>(collector: Collector) async throws -> Outcome<Collector> {
        guard let input else { return try await run(collector: collector, source: .none) }
        return try await run(
            collector: collector, source: .fileDescriptor(FileDescriptor(rawValue: input), closeAfterSpawningProcess: false))
    }

    private func run<Collector: OutputCollector>(collector: Collector, source: some InputProtocol) async throws -> Outcome<Collector> {
        var options = PlatformOptions()
        if isolation == .processGroup { options.processGroupID = 0 }
        options.createSession = isolation == .session
        let stall = Flag()
        let result = try await Subprocess.run(
            .path(FilePath(path)), arguments: Arguments(arguments), environment: environment,
            workingDirectory: workingDirectory.map { FilePath($0) }, platformOptions: options, input: source, output: .sequence,
            error: .sequence
        ) { execution in
            let kill: @Sendable () throws -> Void = { try execution.send(signal: .kill, toProcessGroup: isolation != .none) }
            let watchers = watch(process: HostProcess(pid: execution.processIdentifier.value), stall: stall, kill: kill)
            defer { for watcher in watchers { watcher.cancel() } }
            async let errors = Self.collect(stream: execution.standardError, into: collector, kill: kill)
            let output = try await Self.collect(stream: execution.standardOutput, into: collector, kill: kill)
            return [output, try await errors]
        }
        var exitStatus: Int32?
        if case .exited(let status) = result.terminationStatus { exitStatus = status }
        return Outcome(
            exitStatus: exitStatus, statusText: "\(result.terminationStatus)", hasStalled: stall.isSet.load(ordering: .acquiring),
            output: result.closureResult[0], errors: result.closureResult[1])
    }

    private func watch(process: HostProcess, stall: Flag, kill: @escaping @Sendable () throws -> Void) -> [Task<Void, any Error>] {
        var waits: [@Sendable () async throws -> Void] = []
        if let timeout { waits.append { try await Task.sleep(for: timeout) } }
        if let mayGoOn { waits.append { while mayGoOn() { try await Task.sleep(for: .seconds(1)) } } }
        if let stallTimeout {
            waits.append {
                try await Self.waitForStall(of: process, timeout: stallTimeout)
                stall.isSet.store(true, ordering: .releasing)
            }
        }
        return waits.map { wait in
            Task {
                try await wait()
                try kill()
            }
        }
    }

    private static func waitForStall(of process: HostProcess, timeout: Duration) async throws {
        let interval = Duration.seconds(1)
        var meter = ProgressMeter()
        var stalled = Duration.zero
        while stalled < timeout {
            try await Task.sleep(for: interval)
            let samples = process.sample.map { [process.pid: $0] } ?? [:]
            stalled = meter.record(samples: samples, elapsed: interval) ? .zero : stalled + interval
        }
    }

    private static func collect<Collector: OutputCollector>(
        stream: SubprocessOutputSequence, into collector: Collector, kill: @Sendable () throws -> Void
    ) async throws -> Collector {
        var collector = collector
        do {
            for try await buffer in stream { try buffer.withUnsafeBytes { try collector.take(bytes: $0) } }
            try collector.finish()
        } catch {
            // That ends the other stream too.
            try kill()
            throw error
        }
        return collector
    }
}
