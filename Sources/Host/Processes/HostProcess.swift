import CLinux
import ClusterModel
import Glibc

/// A process of this machine, as `/proc` shows it. It may end at any time: what cannot be read is nil or empty.
///
/// - Source: proc(5).
package struct HostProcess: Sendable, Hashable {
    private static let replacedMark: String = " (deleted)"

    package let pid: Int32

    package init(pid: Int32) { self.pid = pid }

    package static var all: [HostProcess] { named(Files.names(in: "/proc")) }
    package static var current: HostProcess { HostProcess(pid: getpid()) }

    /// For callers to whom "none" and "could not look" differ.
    package static func list() throws(BastionError) -> [HostProcess] { named(try Files.list("/proc") ?? []) }

    /// The path of the running program, also after its file was replaced.
    package static var ownProgram: String {
        FileEntry("/proc/self/exe").linkText.map(withoutMark) ?? CommandLine.arguments.first ?? "pgbastion"
    }

    package static var ownProgramStatus: FileStatus? { FileStatus(of: "/proc/self/exe") }

    /// Those that have not ended, and whose arguments after the program's name begin with `prefix`.
    package static func all(withArguments prefix: [String]) -> [HostProcess] {
        all.filter { $0.arguments.dropFirst().starts(with: prefix) && $0.state != "Z" }
    }

    /// - Parameter number: 0 only asks whether a signal could be sent.
    @discardableResult package func signal(_ number: Int32) -> Bool { kill(pid, number) == 0 }

    /// Of any user, and also one that has ended and was not waited for.
    package var exists: Bool { signal(0) || errno == EPERM }
    /// This user may signal it, and it has not ended.
    package var isRunning: Bool { signal(0) && state != "Z" }

    /// Including the program's name. Reading it can block on the memory of the process.
    package var arguments: [String] { words(of: "cmdline") }
    /// `NAME=value`; empty if this user may not read it.
    package var environment: [String] { words(of: "environ") }
    package var user: UInt32? { FileStatus(of: directory)?.owner.user }
    package var program: String? { FileEntry(directory + "/exe").linkText.map(Self.withoutMark) }
    /// An upgrade has put another file in the place of its program.
    package var runsReplacedProgram: Bool? { FileEntry(directory + "/exe").linkText?.hasSuffix(Self.replacedMark) }
    package var workingDirectory: String? { FileEntry(directory + "/cwd").linkText.map(Self.withoutMark) }
    package var workingDirectoryStatus: FileStatus? { FileStatus(of: directory + "/cwd") }
    /// The prefix that leads to its files, also if it runs in a container.
    package var root: String { Files.isReachable(directory + "/root/.") ? directory + "/root" : "" }
    package var openFiles: [String] { Files.names(in: directory + "/fd").compactMap { FileEntry("\(directory)/fd/\($0)").linkText } }
    package var children: [Int32]? { Files.text(of: "\(directory)/task/\(pid)/children")?.split(separator: " ").compactMap { Int32($0) } }

    /// The kernel's name for it: at most 15 bytes of its program's name.
    package var name: String? { Files.text(of: directory + "/comm").map { String($0.dropLast()) } }
    /// `R`, `S`, `D`, `T`, `Z`, …
    package var state: Character? { statusFields.first?.first }
    package var parent: Int32? { statusFields.dropFirst().first.flatMap { Int32($0) } }

    /// Seconds since 1970.
    package var startTime: Int64? {
        guard let ticks = statusFields.dropFirst(19).first.flatMap({ Int64($0) }) else { return nil }
        return WallTime.now.seconds - pgb_clock_boottime_ns() / 1_000_000_000 + ticks / Int64(sysconf(Int32(_SC_CLK_TCK)))
    }

    /// From disks, without the page cache.
    package var bytesRead: UInt64 {
        let line = text(of: "io").split(separator: "\n").first { $0.hasPrefix("read_bytes:") }
        return line?.split(separator: " ").last.flatMap { UInt64($0) } ?? 0
    }

    /// Time on a processor, and time spent waiting for one.
    package var scheduledNanoseconds: Int64? {
        let numbers = text(of: "schedstat").split(separator: " ").prefix(2).compactMap { Int64($0) }
        return numbers.count == 2 ? numbers[0] + numbers[1] : nil
    }

    /// The counters of its main task, which exclude children such as `restore_command`.
    package var sample: ProcessSample? { ProcessSample { text(of: "task/\(pid)/\($0)") } }
    package var asPostmasterChild: PostmasterChild? { PostmasterChild(stat: text(of: "stat")) }

    /// The systemd service that it runs in.
    package var unit: String? {
        text(of: "cgroup").split(separator: "\n").map { Paths.name(of: String($0)) }.first { $0.hasSuffix(".service") }
    }

    private var directory: String { "/proc/\(pid)" }

    /// Those behind the name, which may itself contain spaces and parentheses.
    private var statusFields: [Substring] {
        let status = text(of: "stat")
        return status.lastIndex(of: ")").map { status[$0...].dropFirst().split(separator: " ") } ?? []
    }

    private func text(of file: String) -> String { Files.text(of: directory + "/" + file) ?? "" }

    private func words(of file: String) -> [String] { text(of: file).utf8.split(separator: 0).map { String(decoding: $0, as: UTF8.self) } }

    private static func named(_ names: [String]) -> [HostProcess] { names.compactMap { Int32($0) }.sorted().map { HostProcess(pid: $0) } }

    private static func withoutMark(_ path: String) -> String {
        path.hasSuffix(replacedMark) ? String(path.dropLast(replacedMark.count)) : path
    }
}
