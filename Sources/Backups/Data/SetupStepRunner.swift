import CLinux
import ClusterModel
import ConfigFiles
import FoundationEssentials
import Glibc
import Host
import LocalNode
import Operations

/// Performs a `SetupStep` in this process, or on another node through `ssh`. Steps and replies hold secrets, so they travel only
/// on standard input and output.
package struct SetupStepRunner: Sendable {
    private struct Answer: Codable {
        var reply: SetupStep.Reply?
        var key: BackupKey?
        var error: BastionError?
    }

    /// The argument with which the program on the other node serves one step.
    package static let argument: String = "__backup-setup-step"

    package let configurationPath: String
    let localNode: NodeName
    /// Of the other nodes.
    let destinations: [NodeName: String]

    func perform(_ step: SetupStep) async throws(BastionError) -> SetupStep.Reply {
        guard let reply = try await answer(to: step).reply else { throw BastionError(.invalidData, "on \(step.node): the answer is empty") }
        return reply
    }

    func exchangeKey(_ step: SetupStep) async throws(BastionError) -> BackupKey? { try await answer(to: step).key }

    private static func answer(to step: SetupStep, configurationPath: String) async throws(BastionError) -> Answer {
        guard step.clusterName == nil else { return Answer(key: try step.exchangeKey(configurationPath: configurationPath)) }
        return Answer(reply: try await step.perform(configurationPath: configurationPath))
    }

    /// - Throws: An error that names the node.
    private func answer(to step: SetupStep) async throws(BastionError) -> Answer {
        do throws(BastionError) {
            guard step.node != localNode else { return try await Self.answer(to: step, configurationPath: configurationPath) }
            return try await performRemotely(step)
        } catch {
            var failure = error
            failure.message = "on \(step.node): \(error.message)"
            throw failure
        }
    }

    private func performRemotely(_ step: SetupStep) async throws(BastionError) -> Answer {
        guard let destination = destinations[step.node] else { throw BastionError(.failed, "the node joined during the setup") }
        let script = "\(SSHDestinations.announcement); PATH=$PATH:/usr/local/bin; cd /; exec pgbastion \(Self.argument)"
        let input = Array((Data(script.utf8).base64EncodedString() + "\n").utf8) + (try JSONText.encode(step)) + [0x0A]
        let outcome = try await ExternalTool(program: "ssh", timeout: PgBackRest.backupTimeout)
            .run(SSHDestinations.batchOptions + ["--", destination, SSHDestinations.scriptCommand], piping: input)
        let lines = String(decoding: outcome.output, as: UTF8.self).split(separator: "\n").drop { $0 != SSHDestinations.startMarker }
        guard !lines.isEmpty else {
            throw BastionError(
                .unavailable, "no root access to \(destination)", detail: outcome.errorLines.last,
                hint: "ssh must log in without a prompt, as root or with `sudo -n sh`; --ssh-host names another destination")
        }
        guard outcome.exitStatus == 0, let line = lines.dropFirst().last else {
            throw BastionError(
                .failed, "the step did not finish", detail: SSHDestinations.scriptErrors(in: outcome.errorLines).first,
                hint: "every node needs this version of pgbastion; then run the setup again")
        }
        let answer = try JSONText.decode(Answer.self, from: Array(line.utf8))
        if let error = answer.error { throw error }
        return answer
    }

    /// The other node's side: a line of JSON in, a line of JSON out.
    package static func serve() async -> Int32 {
        var answer = Answer()
        do throws(BastionError) {
            let step = try JSONText.decode(SetupStep.self, from: Array((readLine() ?? "").utf8))
            answer = try await Self.answer(to: step, configurationPath: NodeConfiguration.defaultPath)
        } catch {
            answer.error = error
        }
        do throws(BastionError) {
            let bytes = try JSONText.encode(answer) + [0x0A]
            return pgb_write_all(STDOUT_FILENO, bytes, bytes.count) == 0 ? 0 : ErrorCode.io.exitStatus
        } catch {
            return error.code.exitStatus
        }
    }
}
