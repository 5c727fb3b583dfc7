import ClusterModel
import ConfigFiles
import Glibc

/// A process of another HA manager on this machine, as `/proc` shows it.
struct ManagerProcess: Sendable {
    enum Kind: String, Sendable, CaseIterable {
        case patroni, repmgrd
        case autoFailover = "pg_autoctl"

        var title: String { self == .patroni ? "Patroni" : rawValue }
    }

    let kind: Kind
    let pid: Int32
    /// Those behind the program's name.
    let arguments: [String]

    /// nil for any other program, such as `patronictl` or an editor that has `patroni.yml` open.
    init?(pid: Int32, commandLine: [String]) {
        var words: ArraySlice<String> = commandLine[...]
        if words.first.map(Self.programName)?.hasPrefix("python") == true { words = words.dropFirst().drop { $0.hasPrefix("-") } }
        guard let kind = words.first.map(Self.programName).flatMap(Kind.init(rawValue:)) else { return nil }
        // Of pg_autoctl, `run` manages a server, and so do the processes that have rewritten their title.
        guard kind != .autoFailover || words.contains("run") || words.first?.contains(":") == true else { return nil }
        self.kind = kind
        self.pid = pid
        arguments = Array(words.dropFirst())
    }

    static func all() -> [ManagerProcess] {
        TextFiles.entries("/proc").compactMap { Int32($0) }.sorted().compactMap { pid in
            ManagerProcess(pid: pid, commandLine: SandboxProcesses.arguments(pid))
        }
    }

    static func controlling(dataDirectory: String) -> [ManagerProcess] { all().filter { $0.controls(dataDirectory: dataDirectory) } }

    /// `patroni` of `/usr/bin/patroni` and `patroni.py`; `pg_autoctl` of the title `pg_autoctl: node active`.
    private static func programName(_ word: String) -> String {
        let name: Substring = word.prefix { $0 != ":" }.split(separator: "/").last ?? ""
        return String(name.hasSuffix(".py") ? name.dropLast(3) : name)
    }

    /// Empty if this user may not read it.
    var environment: [String: String] {
        let pairs: [[Substring]] = (TextFiles.read("/proc/\(pid)/environ") ?? "").split(separator: "\0").map {
            $0.split(separator: "=", maxSplits: 1)
        }
        return Dictionary(pairs.filter { $0.count == 2 }.map { (String($0[0]), String($0[1])) }) { first, _ in first }
    }

    var workingDirectory: String? { Self.target(ofLink: "/proc/\(pid)/cwd") }

    /// Patroni's file or directory; nil if it is configured by variables alone.
    var configurationPath: String? { arguments.first { !$0.hasPrefix("-") }.map(absolute) }

    /// The systemd service that it runs in.
    var unit: String? {
        let groups: [Substring] = (TextFiles.read("/proc/\(pid)/cgroup") ?? "").split(separator: "\n")
        let unit: Substring? = groups.lazy.compactMap { $0.split(separator: "/").last }.first { $0.hasSuffix(".service") }
        return unit.map(String.init)
    }

    static func target(ofLink link: String) -> String? {
        var buffer: [CChar] = [CChar](repeating: 0, count: 4096)
        let count: Int = readlink(link, &buffer, buffer.count)
        return count > 0 ? String(decoding: buffer[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self) : nil
    }

    // MARK: Its data directory

    /// Safety: if its configuration cannot be read, the files that it leaves in a data directory decide.
    func controls(dataDirectory: String) -> Bool {
        let ours: stat? = MachineInspection.status(dataDirectory)
        guard let configured = configuredDataDirectory else {
            let hasMark: Bool = marks.isEmpty || marks.contains { access("\(dataDirectory)/\($0)", F_OK) == 0 }
            return hasMark && ours != nil && ours?.st_uid == MachineInspection.status("/proc/\(pid)")?.st_uid
        }
        let theirs: stat? = MachineInspection.status(root + configured)
        return Self.isSameDirectory(ours: ours, theirs: theirs, isSamePath: configured == dataDirectory)
    }

    /// The same path proves nothing if only one of the two sees a directory there: the manager may run in a container.
    static func isSameDirectory(ours: stat?, theirs: stat?, isSamePath: Bool) -> Bool {
        guard let theirs else { return ours == nil && isSamePath }
        guard let ours else { return false }
        return ours.st_dev == theirs.st_dev && ours.st_ino == theirs.st_ino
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
                let local: JSONValue = try PatroniConfiguration.load(path: configurationPath.map { root + $0 }, environment: environment)
                return local.text(at: "postgresql.data_dir").map(absolute)
            } catch {
                return nil
            }
        case .autoFailover: return (option(names: ["--pgdata", "-D"]) ?? environment["PGDATA"]).map(absolute)
        case .repmgrd:
            let file: String = option(names: ["--config-file", "-f"]).map(absolute) ?? "/etc/repmgr.conf"
            let line: Substring? = TextFiles.read(root + file)?.split(separator: "\n").last { $0.hasPrefix("data_directory") }
            return line?.split(whereSeparator: { " \t='\"#".contains($0) }).dropFirst().first.map { absolute(String($0)) }
        }
    }

    /// What leads to its files, also if it runs in a container.
    private var root: String { access("/proc/\(pid)/root/.", F_OK) == 0 ? "/proc/\(pid)/root" : "" }

    private func absolute(_ path: String) -> String {
        TypedPath.absolute(path.hasPrefix("/") ? path : "\(workingDirectory ?? "")/\(path)")
    }

    private func option(names: [String]) -> String? {
        for (index, word) in arguments.enumerated() {
            if names.contains(word) { return arguments.dropFirst(index + 1).first }
            if let name = names.first(where: { word.hasPrefix($0 + "=") }) { return String(word.dropFirst(name.count + 1)) }
        }
        return nil
    }
}
