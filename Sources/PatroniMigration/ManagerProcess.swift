import ClusterModel
import ConfigFiles
import Glibc
import Host

/// A process of another HA manager on this machine, as `/proc` shows it.
struct ManagerProcess: Sendable {
    package enum Kind: String, Sendable, CaseIterable {
        case patroni, repmgrd
        case autoFailover = "pg_autoctl"

        var title: String { self == .patroni ? "Patroni" : rawValue }
    }

    package let kind: Kind
    let pid: Int32
    /// Those behind the program's name.
    package let arguments: [String]

    /// nil for any other program, such as `patronictl` or an editor that has `patroni.yml` open.
    package init?(pid: Int32, commandLine: [String]) {
        var words: ArraySlice<String> = commandLine[...]
        if words.first.map(Self.programName)?.hasPrefix("python") == true { words = words.dropFirst().drop { $0.hasPrefix("-") } }
        guard let kind = words.first.map(Self.programName).flatMap(Kind.init(rawValue:)) else { return nil }
        // Of pg_autoctl, `run` manages a server, and so do the processes that have rewritten their title.
        guard kind != .autoFailover || words.contains("run") || words.first?.contains(":") == true else { return nil }
        self.kind = kind
        self.pid = pid
        arguments = Array(words.dropFirst())
    }

    static func all() -> [ManagerProcess] { HostProcess.all.compactMap { ManagerProcess(pid: $0.pid, commandLine: $0.arguments) } }

    static func controlling(dataDirectory: String) -> [ManagerProcess] { all().filter { $0.controls(dataDirectory: dataDirectory) } }

    /// `patroni` of `/usr/bin/patroni` and `patroni.py`; `pg_autoctl` of the title `pg_autoctl: node active`.
    private static func programName(_ word: String) -> String {
        let name: Substring = word.prefix { $0 != ":" }.split(separator: "/").last ?? ""
        return String(name.hasSuffix(".py") ? name.dropLast(3) : name)
    }

    /// Empty if this user may not read it.
    var environment: [String: String] {
        let pairs: [[Substring]] = process.environment.map { $0.split(separator: "=", maxSplits: 1) }
        return Dictionary(pairs.filter { $0.count == 2 }.map { (String($0[0]), String($0[1])) }) { first, _ in first }
    }

    private var process: HostProcess { HostProcess(pid: pid) }
    var workingDirectory: String? { process.workingDirectory }

    /// Patroni's file or directory; nil if it is configured by variables alone.
    package var configurationPath: String? { arguments.first { !$0.hasPrefix("-") }.map(absolute) }

    /// The systemd service that it runs in.
    var unit: String? { process.unit }

    // MARK: Its data directory

    /// Safety: if its configuration cannot be read, the files that it leaves in a data directory decide.
    func controls(dataDirectory: String) -> Bool {
        let ours: FileStatus? = FileStatus(of: dataDirectory)
        guard let configured = configuredDataDirectory else {
            let hasMark: Bool = marks.isEmpty || marks.contains { Files.isReachable("\(dataDirectory)/\($0)") }
            return hasMark && ours != nil && ours?.owner.user == process.user
        }
        let theirs: FileStatus? = FileStatus(of: process.root + configured)
        return Self.isSameDirectory(ours: ours, theirs: theirs, isSamePath: configured == dataDirectory)
    }

    /// The same path proves nothing if only one of the two sees a directory there: the manager may run in a container.
    static func isSameDirectory(ours: FileStatus?, theirs: FileStatus?, isSamePath: Bool) -> Bool {
        guard let theirs else { return ours == nil && isSamePath }
        return theirs.isSameFile(as: ours)
    }

    private var marks: [String] {
        switch kind {
        case .patroni: ["patroni.dynamic.json"]
        case .autoFailover: ["postgresql-auto-failover.conf"]
        case .repmgrd: []
        }
    }

    private var configuredDataDirectory: String? {
        switch kind {
        case .patroni:
            do throws(BastionError) {
                let local: JSONValue = try PatroniConfiguration.load(
                    path: configurationPath.map { process.root + $0 }, environment: environment)
                return local.text(at: "postgresql.data_dir").map(absolute)
            } catch {
                return nil
            }
        case .autoFailover: return (option(names: ["--pgdata", "-D"]) ?? environment["PGDATA"]).map(absolute)
        case .repmgrd:
            let file: String = option(names: ["--config-file", "-f"]).map(absolute) ?? "/etc/repmgr.conf"
            let line: Substring? = Files.text(of: process.root + file)?.split(separator: "\n").last { $0.hasPrefix("data_directory") }
            return line?.split(whereSeparator: { " \t='\"#".contains($0) }).dropFirst().first.map { absolute(String($0)) }
        }
    }

    private func absolute(_ path: String) -> String {
        Paths.absolute(path.hasPrefix("/") ? path : "\(workingDirectory ?? "")/\(path)")
    }

    private func option(names: [String]) -> String? {
        for (index, word) in arguments.enumerated() {
            if names.contains(word) { return arguments.dropFirst(index + 1).first }
            if let name = names.first(where: { word.hasPrefix($0 + "=") }) { return String(word.dropFirst(name.count + 1)) }
        }
        return nil
    }
}
