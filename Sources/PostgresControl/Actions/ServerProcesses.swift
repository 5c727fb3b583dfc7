import ClusterModel
import Glibc

/// The processes of a running server, as the kernel shows them: also those that no session can be asked about.
struct ServerProcesses: Sendable {
    var pid: pid_t
    /// As PostgreSQL names it, without the name of the cluster: `startup recovering 000000020000000000000007`.
    var title: String

    /// The children of the postmaster in `dataDirectory`; empty when none runs.
    static func of(_ dataDirectory: String) -> [ServerProcesses] {
        guard let postmaster = DataDirectory.postmasterPID(dataDirectory) else { return [] }
        return children(of: postmaster).map { ServerProcesses(pid: $0, title: title(read("/proc/\($0)/cmdline"))) }
    }

    static func children(of postmaster: pid_t) -> [pid_t] {
        read("/proc/\(postmaster)/task/\(postmaster)/children").split(separator: " ").compactMap { pid_t($0) }
    }

    /// What the startup process does, of a server that says of itself that it still starts.
    static func startup(_ dataDirectory: String) -> StartupFacts? {
        // Line 8 of `postmaster.pid`: `starting`, until the first session may come.
        let lines = read(dataDirectory + "/postmaster.pid").split(separator: "\n", omittingEmptySubsequences: false)
        guard lines.count > 7, lines[7].hasPrefix("starting") else { return nil }
        let all = of(dataDirectory)
        guard let process = all.first(where: { $0.title.hasPrefix("startup") }) else { return nil }
        let activity = process.title.dropFirst("startup".count).drop { $0 == " " }
        return StartupFacts(
            activity: String(activity), bytesRead: bytesRead(process.pid),
            isStreaming: all.contains { $0.title.hasPrefix("walreceiver streaming") }, isBusy: isBusy(process.pid))
    }

    /// `postgres: NAME: startup recovering …`, padded with spaces or zeros.
    static func title(_ commandLine: String) -> String {
        let text = String(commandLine.prefix { $0 != "\0" }).trimmedLine
        for kind in ["startup", "walreceiver", "checkpointer"] {
            guard let found = text.firstRange(of: ": " + kind) else { continue }
            return String(text[text.index(found.lowerBound, offsetBy: 2)...])
        }
        return text
    }

    /// It runs or waits for a disk.
    private static func isBusy(_ pid: pid_t) -> Bool { state(pid).map { "RD".contains($0) } ?? false }

    /// SIGSTOP, or a debugger that holds it.
    static func isStopped(_ pid: pid_t) -> Bool { state(pid).map { "Tt".contains($0) } ?? false }

    /// The letter after the name in brackets.
    private static func state(_ pid: pid_t) -> Character? {
        let text = read("/proc/\(pid)/stat")
        guard let end = text.lastIndex(of: ")") else { return nil }
        return text[end...].dropFirst().first { $0 != " " }
    }

    private static func bytesRead(_ pid: pid_t) -> UInt64 {
        let line = read("/proc/\(pid)/io").split(separator: "\n").first { $0.hasPrefix("read_bytes:") }
        return line.flatMap { UInt64($0.dropFirst("read_bytes:".count).drop { $0 == " " }) } ?? 0
    }

    /// A process may end at any time: what cannot be read says nothing.
    static func read(_ path: String) -> String {
        do { return try DurableFiles.read(path) ?? "" } catch { return "" }
    }
}
