import ClusterModel
import Glibc
import Host

/// The processes of a running server, as the kernel shows them: also those that no session can be asked about.
struct ServerProcesses: Sendable {
    var pid: pid_t
    /// As PostgreSQL names it, without the name of the cluster: `startup recovering 000000020000000000000007`.
    var title: String

    init(pid: pid_t) { (self.pid, title) = (pid, ServerProcesses.title(HostProcess(pid: pid).arguments.first ?? "")) }

    /// The children of the postmaster in `dataDirectory`; empty when none runs.
    static func of(_ dataDirectory: String) -> [ServerProcesses] {
        guard let postmaster = DataDirectory.postmasterPID(dataDirectory) else { return [] }
        return (HostProcess(pid: postmaster).children ?? []).map { ServerProcesses(pid: $0) }
    }

    /// What the startup process does, of a server that says of itself that it still starts.
    static func startup(_ dataDirectory: String) -> StartupFacts? {
        guard PostmasterPIDFile(dataDirectory: dataDirectory)?.status == "starting" else { return nil }
        let all = of(dataDirectory)
        guard let process = all.first(where: { $0.title.hasPrefix("startup") }) else { return nil }
        let activity = process.title.dropFirst("startup".count).drop { $0 == " " }
        return StartupFacts(
            activity: String(activity), bytesRead: HostProcess(pid: process.pid).bytesRead,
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
    private static func isBusy(_ pid: pid_t) -> Bool { HostProcess(pid: pid).state.map { "RD".contains($0) } ?? false }

    /// SIGSTOP, or a debugger that holds it.
    static func isStopped(_ pid: pid_t) -> Bool { HostProcess(pid: pid).state.map { "Tt".contains($0) } ?? false }
}
