import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import Host
import LocalNode
import Operations
import PostgresControl
import RaftIO

/// `archive push` and `postgres set-aside`: what keeps this node's WAL and data before a point-in-time recovery.
package struct LocalData: Sendable {
    private let site: RecoverySite
    private let postgresql: NodeConfiguration.PostgreSQL
    private let input: PostgresSettingsInput
    private let note: @Sendable (String) -> Void

    /// Limit: a shutdown checkpoint.
    private static let stopTimeout: Duration = .seconds(300)

    package init(configurationPath: String, note: @escaping @Sendable (String) -> Void) throws(BastionError) {
        site = try RecoverySite(configurationPath: configurationPath)
        guard let postgresql = site.configuration.postgresql, let directory = postgresql.dataDirectory else {
            throw BastionError(.preconditionFailed, "node \"\(site.node)\" has no PostgreSQL", hint: "run it on a data node")
        }
        self.postgresql = postgresql
        input = site.configuration.postgresInput(postgresql, dataDirectory: directory)
        self.note = note
    }

    private var user: String { ServiceAccount(site.configuration).name }

    // MARK: archive push

    package func push(_ options: ArchivePushInput) async throws(BastionError) -> OperationResult {
        var push = ArchivePush(input, note: note)
        push.checksAll = options.all == true
        if let timeout = options.fileTimeout { push.timeout = timeout.duration }
        push.restoreCommand = { [postgresql, site] command in
            DataSource(postgresql: postgresql, clusterName: site.clusterName, settings: ["archive_command": command])
                .archivingMethod?.restoreCommand
        }
        var hold: DirectoryHold?
        defer { withExtendedLifetime(hold) {} }
        if options.stop == true || !isDaemonRunning {
            try site.requireStopped()
            let state = try clusterState()
            hold = try site.hold()
            if options.stop == true { try await push.prepareStop(as: user) }
            // A guard that outlives its server could let it continue the segment that is about to be archived.
            if options.stop == true || DataRestore.postmaster(of: input.dataDirectory) == nil { try await stopPostgres() }
            let answers = await MemberProbe(configuration: site.configuration).ask(site.otherMembers(in: state))
            push.isClusterStopped = answers.allSatisfy { $0.hello == nil && $0.doubt == nil }
            if let primary = state?.primary {
                push.ownTimeline = primary.node == site.node ? primary.timeline : nil
                push.servedTimeline = primary.phase == .serving ? primary.timeline : nil
            }
        }
        return LocalData.result(try await push.run(as: user))
    }

    private static func result(_ outcome: ArchivePush.Outcome) -> OperationResult {
        func range(_ names: [String]) -> String {
            names.count > 2 ? "\(names.count) files, \(names[0]) to \(names[names.count - 1])" : names.joined(separator: " and ")
        }
        let end = "LSN \(outcome.end.lsn) on timeline \(outcome.end.timeline)"
        let lines = [
            outcome.archived.isEmpty ? nil : "archived \(range(outcome.archived))",
            outcome.reason.map { "not archived: \(range(outcome.left)), with WAL up to \(end); \($0)" }
                ?? "the archive has the WAL of \(outcome.dataDirectory) up to \(end)",
        ]
        return OperationResult(
            text: lines.compactMap(\.self).joined(separator: "\n"),
            data: .record([
                ("data_dir", .string(outcome.dataDirectory)), ("archived", .array(outcome.archived.map { .string($0) })),
                ("left", .array(outcome.left.map { .string($0) })), ("lsn", .string("\(outcome.end.lsn)")),
                ("timeline", .integer(outcome.end.timeline.rawValue)), ("verified", .bool(outcome.isVerified)),
            ]),
            warnings: outcome.isVerified ? [] : ["the archive was not read, because no restore_command is known"],
            exitStatus: outcome.left.isEmpty ? 0 : 2)
    }

    private var isDaemonRunning: Bool {
        do throws(BastionError) { try site.requireStopped() } catch { return true }
        return false
    }

    /// nil after a reset, and if it is damaged: the control file then tells who wrote the WAL.
    private func clusterState() throws(BastionError) -> ClusterState? {
        do throws(BastionError) { return try StoppedDirectory.open(site.directory).complete.state } catch {
            guard error.code == .notFound || error.code == .corrupt else { throw error }
            return nil
        }
    }

    // MARK: postgres set-aside

    package func planSetAside(_ options: SetAsideInput) throws(BastionError) -> OperationRehearsal {
        try site.requireStopped()
        let hasData = DataRestore.hasData(input.dataDirectory)
        let text = "PostgreSQL would be stopped, and \(input.dataDirectory) moved aside and kept for \(try keep(options))"
        return OperationRehearsal(
            OperationResult(text: hasData ? text : nothingToDo), name: site.node.rawValue, subject: "node", hasWork: hasData)
    }

    package func setAside(_ options: SetAsideInput) async throws(BastionError) -> OperationResult {
        let keep = try keep(options)
        try site.requireStopped()
        let hold = try site.hold()
        defer { withExtendedLifetime(hold) {} }
        guard DataRestore.hasData(input.dataDirectory) else {
            return OperationResult(text: nothingToDo, data: .record([("moved_to", .null)]))
        }
        try await stopPostgres()
        let path = try await DataRestore.moveAside(input, user: user, keepSeconds: UInt64(keep.seconds))
        return OperationResult(
            text: "\(input.dataDirectory) is now \(path), and is kept for \(keep)", data: .record([("moved_to", .string(path))]))
    }

    private var nothingToDo: String { "\(input.dataDirectory) is empty: nothing to do" }

    private func keep(_ options: SetAsideInput) throws(BastionError) -> DurationValue {
        let keep = options.keep ?? DurationValue(.seconds(7 * 86_400))
        guard keep.seconds >= 1 else { throw BastionError(.usage, "--keep must be at least 1s", hint: "write a period such as 30d") }
        return keep
    }

    /// The guard stops its server before it exits. A server without a guard gets a fast shutdown.
    private func stopPostgres() async throws(BastionError) {
        func guards() -> [Int32] {
            HostProcess.all(withArguments: ["guard", "--state-dir", site.configuration.node.stateDirectory]).map(\.pid)
        }
        func server() -> Int32? { DataRestore.postmaster(of: input.dataDirectory) }
        if server() != nil { note("stopping PostgreSQL") }
        let deadline = ContinuousClock.now + LocalData.stopTimeout
        var signaled: Set<Int32> = []
        while let (process, signal) = guards().first.map({ ($0, SIGTERM) }) ?? server().map({ ($0, SIGINT) }) {
            if signaled.insert(process).inserted, !HostProcess(pid: process).signal(signal), errno != ESRCH {
                throw BastionError(
                    .io, "could not stop process \(process)", detail: SystemError.last.text, hint: "run it as root")
            }
            guard ContinuousClock.now < deadline else {
                throw BastionError(.timeout, "could not stop PostgreSQL within 5 minutes", hint: "see \"\(input.logFile)\"")
            }
            do { try await Task.sleep(for: .milliseconds(100)) } catch { throw BastionError(.interrupted, "the wait was interrupted") }
        }
    }
}
