import ClusterModel
import Host
import Operations

/// `backup create --all-nodes`: each member stores its own backup, with its own configuration file and in its own locations.
package struct AllNodesBackup: Sendable {
    private let connection: BackupConnection
    private let input: BackupInput
    private var options: [String] = []

    package init(input: BackupInput, connection: BackupConnection) throws(BastionError) {
        (self.input, self.connection) = (input, connection)
        for field in try JSONText.value(of: input).members ?? [] where field.value != .bool(false) {
            let name = field.name.replacing("_", with: "-")
            let values = field.value.elements ?? [field.value]
            // These decide whether and when the command runs, here.
            guard !["all-nodes", "if-leader", "once-per", "splay", "no-data"].contains(name), !values.isEmpty else { continue }
            guard BackupOnNodeOperation.forwardedOptions.contains(name) else {
                throw BastionError(
                    .usage, "--\(name) cannot be combined with --all-nodes",
                    hint: "each node uses the backup section of its own configuration")
            }
            options += values.map { value in value.bool == true ? name : "\(name)=\(value.string ?? value.description)" }
        }
    }

    /// One node at a time, since nodes may share a directory and its lock.
    ///
    /// - Throws: If no node stored a backup.
    package func run() async throws(BastionError) -> BackupCreateOutput {
        var output = BackupCreateOutput(series: input.series ?? "default", mode: input.stale == true ? "stale" : "linearizable")
        let began = ContinuousClock.now
        var failures: [BastionError] = []
        for node in try await connection.invoke("peer.list")["peers"]?.elements?.compactMap({ $0["name"]?.string }) ?? [] {
            connection.note("backing up on \(node)")
            var row = BackupCreateOutput.Node(node: node)
            do throws(BastionError) {
                let stored = try await store(on: node)
                (row.id, row.path, row.copies) = (stored.id, stored.path, stored.copies)
                output.warnings += stored.warnings.map { "\(node): \($0)" }
            } catch {
                row.error = error.oneLine
                output.warnings.append("\(node): \(error.oneLine)")
                failures.append(error)
            }
            output.nodes.append(row)
        }
        guard failures.count(where: { $0.code != .incomplete }) < output.nodes.count else {
            throw BastionError(
                failures.first?.code ?? .unavailable, "no node stored a backup", detail: output.warnings.joined(separator: "\n"))
        }
        output.verified = failures.isEmpty
        output.durationSeconds = (ContinuousClock.now - began).inSeconds
        return output
    }

    package func store(on node: String) async throws(BastionError) -> BackupCreateOutput {
        let answer = try await connection.invoke(
            BackupOnNodeOperation.definition.name, input: ["node": .string(node), "options": .array(options.map { .string($0) })],
            timeout: BackupOnNodeOperation.timeout + .seconds(10))
        return try JSONText.decode(BackupCreateOutput.self, from: answer)
    }

    /// The daemon's side. The backup runs in a child process, so that a stalled backup disk cannot block the daemon.
    ///
    /// - Returns: `BackupCreateOutput` as JSON.
    package static func storeOnThisNode(options: [String], configurationPath: String) async throws(BastionError) -> String {
        guard options.allSatisfy({ BackupOnNodeOperation.forwardedOptions.contains(String($0.prefix { $0 != "=" })) }) else {
            throw BastionError(.invalidRequest, "allowed options are \(BackupOnNodeOperation.forwardedOptions.joined(separator: ", "))")
        }
        let words: [String] = ["backup", "create", "--splay=0s", "--no-data"] + options.map { "--" + $0 }
        return try await runOwnProgram(words, configurationPath: configurationPath, timeout: BackupOnNodeOperation.timeout).description
    }

    /// - Returns: The `data` of the command that `words` begins with.
    static func runOwnProgram(_ words: [String], configurationPath: String, timeout: Duration) async throws(BastionError) -> JSONValue {
        let tool = ExternalTool(program: HostProcess.ownProgram, environment: ["PGBASTION_CONFIG": configurationPath], timeout: timeout)
        let outcome = try await tool.run(words + ["--output=json", "--no-input"])
        guard !outcome.output.isEmpty else {
            throw BastionError(
                .failed, "\(words.prefix(2).joined(separator: " ")) failed", detail: outcome.errorLines.joined(separator: " "))
        }
        return try OperationEnvelope(parsing: outcome.output).get()
    }
}
