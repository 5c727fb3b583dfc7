import Glibc
import PostgresTestKit
import Testing

/// The machines of the guide's reader, in the lab of `Tests/Lab`; `Machine/serve.py` keeps them running. Needs root.
final class Lab: Sendable {
    let machines: [Machine]
    /// Machines beside the cluster.
    let others: [Machine]
    private let server: TestProcess
    /// What the server prints. It ends when this file is renamed, or when this process ends.
    private let log: String = "/tmp/pgbastion-guide-\(getpid()).log"

    /// - Parameters:
    ///   - names: Machine k (from 1) gets the address 10.0.1.k.
    ///   - others: They get the addresses after those.
    init(_ names: [String], others: [String] = [], program: String) throws {
        let log = self.log
        unlink(log)
        let server = TestProcess.start(
            [GuideText.machineFolder + "/serve.py", program, log] + names + others,
            environment: ["PATH=/usr/sbin:/usr/bin:/sbin:/bin"], logFile: log)
        var ready: Substring?
        try eventually("the machines to boot; see \(log)", seconds: 180) {
            ready = Command.text(log).split(separator: "\n").first { $0.hasPrefix("ready ") }
            return ready != nil || server.waitForExit(within: .zero) != nil
        }
        guard let ready else { throw GuideFailure("there is no lab: \(Command.text(log))") }
        let processes = ready.split(separator: " ").compactMap { Int32($0) }
        let made = zip(names + others, processes).enumerated().map { index, machine in
            Machine(name: machine.0, address: "10.0.1.\(index + 1)", first: machine.1)
        }
        self.server = server
        machines = Array(made.prefix(names.count))
        self.others = Array(made.dropFirst(names.count))
    }

    /// Ends the machines, after the lab's closing checks.
    func end() {
        let ended = log + ".ended"
        rename(log, ended)
        defer { unlink(ended) }
        if server.waitForExit(within: .seconds(180)) != 0 { Issue.record("the lab's closing checks failed: \(Command.text(ended))") }
    }

    subscript(_ name: String) -> Machine {
        guard let machine = (machines + others).first(where: { $0.name == name }) else { preconditionFailure("no machine \(name)") }
        return machine
    }
}

/// One machine of the lab.
struct Machine: Sendable {
    let name: String
    let address: String
    /// Process 1 of the machine, as this system numbers it.
    let first: Int32

    /// Kills daemon, guard and server at once; they stay down.
    func crash() throws { try succeed("systemctl kill --signal=KILL pgbastion; systemctl stop pgbastion") }

    /// Runs a script as a person at this machine does.
    func run(_ script: String, as user: String = "root", environment: [String: String] = [:], limit: Duration = .seconds(180))
        -> Command.Result
    {
        var enter = ["/usr/bin/nsenter", "-t", "\(first)", "-m", "-u", "-i", "-n", "-p", "-r", "-w"]
        if user != "root" { enter += ["/usr/bin/setpriv", "--reuid=\(user)", "--regid=\(user)", "--init-groups", "--"] }
        return Command.run(enter + ["/bin/bash", "-c", script], environment: environment, limit: limit)
    }

    /// The output of a script that must succeed.
    @discardableResult
    func succeed(_ script: String, environment: [String: String] = [:]) throws -> String {
        let result = run(script, environment: environment)
        try hold(result.status == 0, "\(name): `\(script)` ended with \(result.status): \(result.output) \(result.errors)")
        return result.output
    }

    /// One value of a route's answer, by a jq filter.
    func ask(_ path: String, _ filter: String) throws -> String {
        try succeed("curl -s --max-time 5 'http://127.0.0.1:8080\(path)' | jq -r '\(filter)'").trimmed
    }

    func write(_ text: String, to path: String, mode: String = "0644") throws {
        try succeed("printf '%s' \"$TEXT\" > '\(path)' && chmod \(mode) '\(path)'", environment: ["TEXT": text])
    }

    var journal: String { run("journalctl -u pgbastion").output }
}
