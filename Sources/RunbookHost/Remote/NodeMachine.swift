import Backups
import ClusterModel
import Digests
import FoundationEssentials
import Host
import LocalNode
import Operations
import Runbooks

/// Runs scripts as root on the machine of one node, after that machine has proved to be the node.
struct NodeMachine: Sendable {
    struct Output: Sendable {
        /// nil for this machine.
        var destination: String?
        var text: String
        var errorLines: [String]
    }

    /// What a machine knows of an earlier attempt.
    enum Record {
        case finished(Result<Output, BastionError>)
        case absent
        /// It has ended without a result.
        case killed
        /// It is still at work, or the machine cannot be asked.
        case open
    }

    private enum Answer {
        case finished(Output)
        case other(MachineScript.End)
        case lost(String)
    }

    let node: String
    /// The node's address, if it is known.
    let host: String?
    /// The name of its cluster, if that is known.
    let cluster: String?
    /// Tried in this order; nil is this machine.
    let destinations: [String?]
    let console: RunConsole

    /// Limit: for a machine to answer again after the connection was lost, and bytes of output that are shown and journaled.
    private static let reconnectTimeout: Duration = .seconds(60)
    private static let outputLimit: Int = 4 << 10

    /// - Throws: `unavailable` if nothing was run, `timeout` if the connection was lost.
    func read(_ script: MachineScript, timeout: Duration = .seconds(120)) async throws(BastionError) -> Output {
        switch try await run(script, mode: .read, attemptID: "", timeout: timeout) {
        case .finished(let output): return output
        case .lost(let reason): throw BastionError(.timeout, "the connection to \(node) was lost", detail: reason)
        case .other(let end): throw BastionError(.internal, "\(node) answered \"\(end)\"")
        }
    }

    /// - Parameter reboots: It has succeeded when the machine has booted again.
    /// - Throws: `unavailable` only if nothing was run.
    func change(_ script: MachineScript, attemptID: String, timeout: Duration, reboots: Bool = false) async throws(BastionError) -> Output {
        let deadline: ContinuousClock.Instant = .now + timeout
        let progress = ElapsedTimeNotes.start("  still working on \(node)", notesAtOnce: false, note: console.note)
        defer { progress.cancel() }
        let answer: Answer = try await run(script, mode: .change, attemptID: attemptID, timeout: timeout)
        if case .finished(let output) = answer { return output }
        if case .lost = answer, !reboots { console.note("  the connection to \(node) was lost; asking it for the outcome") }
        switch await record(of: attemptID, until: deadline, reboots: reboots) {
        case .finished(let result): return try result.get()
        case .absent: throw BastionError(.unavailable, "the connection to \(node) was lost before anything was run")
        case .killed: throw .unknownOutcome("it was killed on \(node)", detail: nil)
        case .open: throw .unknownOutcome("\(node) is still at work, or does not answer", detail: nil)
        }
    }

    /// Waits until the deadline while the attempt is at work, but only briefly for a machine that does not answer.
    func record(of attemptID: String, until deadline: ContinuousClock.Instant, reboots: Bool) async -> Record {
        var lastAnswer: ContinuousClock.Instant = .now
        while true {
            do throws(BastionError) {
                switch try await run(MachineScript(body: "true"), mode: .check, attemptID: attemptID, timeout: .seconds(60)) {
                case .finished(let output): return .finished(.success(output))
                case .other(.absent): return .absent
                case .other(.rebooted) where reboots: return .finished(.success(Output(text: "\(node) has booted", errorLines: [])))
                case .other(.killed) where !reboots, .other(.rebooted): return .killed
                case .other: lastAnswer = .now
                case .lost: break
                }
            } catch {
                if error.code == .failed { return .finished(.failure(error)) }
            }
            guard .now < deadline, reboots || .now < lastAnswer + Self.reconnectTimeout, console.signals.all.isEmpty else { return .open }
            do { try await Task.sleep(for: .seconds(1)) } catch { return .open }
        }
    }

    static func shown(_ text: String) -> String {
        let tail: String = String(decoding: Redactor().redact(text: text).utf8.suffix(outputLimit), as: UTF8.self)
        return tail.split(whereSeparator: \.isNewline).map { VisibleText.line(String($0)) }.joined(separator: "\n")
    }

    /// - Throws: `unavailable` without access, `precondition_failed` for another machine, `failed` for a script that has failed.
    private func run(_ script: MachineScript, mode: MachineScript.Mode, attemptID: String, timeout: Duration) async throws(BastionError)
        -> Answer
    {
        var failures: [String] = []
        for destination in destinations {
            let place: String = destination ?? "this machine"
            let isAddress: Bool = host != nil && destination?.split(separator: "@").last.map(String.init) == host
            let variables: [String: String] = [
                "node": node, "host": host ?? "", "cluster": cluster ?? "", "was_reached_at_address": isAddress ? "yes" : "",
                "attempt": String(SHA256.hex(attemptID).prefix(32)),
            ]
            let input: OpenFile = try Self.unnamedFile(containing: script.input(mode: mode, extra: variables))
            let outcome: ExternalTool.Outcome
            do throws(BastionError) { outcome = try await Self.execute(input: input, on: destination, timeout: timeout) } catch {
                guard error.code != .preconditionFailed else { throw BastionError(.unavailable, error.message, hint: error.hint) }
                return .lost(error.message)
            }
            let printed: String = String(decoding: outcome.output, as: UTF8.self)
            guard let start = printed.firstRange(of: SSHDestinations.startMarker + "\n") else {
                failures.append("\(place): \(Self.shown(outcome.errorLines.last ?? "no answer"))")
                continue
            }
            let errors: [String] = SSHDestinations.scriptErrors(in: outcome.errorLines)
            guard let end = printed.ranges(of: "\n" + MachineScript.endMarker).last else { return .lost(errors.last ?? "") }
            let word: String = String(printed[end.upperBound...].prefix { !$0.isNewline })
            let output: Output = Output(
                destination: destination, text: String(printed[start.upperBound..<end.lowerBound]), errorLines: errors)
            if word == MachineScript.End.stranger.rawValue, destination == nil { continue }
            return try answer(word: word, output: output)
        }
        throw BastionError(
            .unavailable, "no root access to \(node)", detail: failures.joined(separator: "; "),
            hint: "ssh must log in without a prompt, as root or with `sudo -n sh`; --ssh-host names another destination")
    }

    private func answer(word: String, output: Output) throws(BastionError) -> Answer {
        let place: String = output.destination ?? "this machine"
        let lines: [String] = output.errorLines.isEmpty ? output.text.split(separator: "\n").map(String.init) : output.errorLines
        let detail: String = Self.shown(lines.suffix(8).joined(separator: "; "))
        switch MachineScript.End(rawValue: word) {
        case .stranger?:
            throw BastionError(
                .preconditionFailed, "nothing was run on \(place)", detail: detail, hint: "name the right machine with --ssh-host")
        case let end?: return .other(end)
        case nil where word == "0": return .finished(output)
        case nil: throw BastionError(.failed, "failed on \(place)", detail: detail)
        }
    }

    private static func execute(input: OpenFile, on destination: String?, timeout: Duration) async throws(BastionError)
        -> ExternalTool.Outcome
    {
        let arguments: [String] = destination.map { SSHDestinations.batchOptions + ["--", $0] } ?? ["-c"]
        return try await ExternalTool(program: destination == nil ? "/bin/sh" : "ssh", timeout: timeout, input: input)
            .run(arguments + [SSHDestinations.scriptCommand])
    }

    /// It may hold the API token, so it has no name.
    private static func unnamedFile(containing data: Data) throws(BastionError) -> OpenFile {
        let directory: String = TemporaryPlace.choose(bytes: TemporaryPlace.usualBytes + UInt64(data.count))
        // A write at an offset leaves the position at the start.
        guard let file = OpenFile(unnamedIn: directory), file.write(Array(data), at: 0) else {
            throw DurableFiles.failure("could not write a temporary file in", directory)
        }
        return file
    }
}

/// Finds the machine of a node.
struct MachineLocator: Sendable {
    let destinations: SSHDestinations
    let console: RunConsole
    /// The node that this machine claims to be.
    var localNode: String?
    /// State documents, the newest first. An earlier one still has the nodes that the run has removed.
    var states: [JSONValue] = []

    func entry(of node: String) -> JSONValue? {
        states.flatMap { [$0["nodes"], $0.value(at: ["local", "members"])] }.flatMap { $0?.elements ?? [] }
            .first { $0["name"]?.string == node }
    }

    func machine(node: String, address: String? = nil) throws(BastionError) -> NodeMachine {
        guard NodeName(node) != nil else { throw BastionError(.invalidRequest, "\"\(VisibleText.line(node))\" is not the name of a node") }
        let host: String? = (address ?? entry(of: node)?["address"]?.string).flatMap { HostAndPort($0, defaultPort: 22)?.host.text }
        // An operator's ssh configuration may know the machine only by its name.
        let (byAddress, byName) = (
            try destinations.destination(node: node, host: host), try destinations.destination(node: node, host: nil)
        )
        let cluster: JSONValue? = states.compactMap { $0["cluster"] }.first { $0["id"]?.string != nil }
        return NodeMachine(
            node: node, host: host, cluster: cluster?["name"]?.string,
            destinations: (node == localNode ? [nil] : []) + [byAddress] + (byName == byAddress ? [] : [byName]), console: console)
    }
}
