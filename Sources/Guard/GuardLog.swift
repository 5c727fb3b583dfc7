import CLinux
import ClusterModel
import FailoverCore
import Glibc
import Host

/// The guard's log: one line per event on standard error.
///
/// A line must never hold the guard while it may have to kill: a full pipe loses the line, and lines for a file, whose
/// disk may hang, wait until nothing is writable.
struct GuardLog {
    /// Limit: older lines that wait are dropped.
    private static let maximumWaiting = 100
    private var waiting: [String] = []
    private let isFile: Bool

    init() {
        isFile = FileStatus(descriptor: 2)?.kind == .file
    }

    mutating func write(_ line: String, mayWait: Bool) {
        waiting.append(line)
        if waiting.count > Self.maximumWaiting { waiting.removeFirst() }
        guard mayWait || !isFile else { return }
        for line in waiting { GuardLog.write(line) }
        waiting = []
    }

    /// The lines for one change of the guard's status.
    static func changes(from before: GuardStatus, to status: GuardStatus) -> [(event: String, facts: String)] {
        let token = "token=\(status.token?.description ?? "none")"
        var lines: [(event: String, facts: String)] = []
        if status.isSuspended != before.isSuspended, status.state == .primary {
            lines.append((status.isSuspended ? "guard.suspended" : "guard.resumed", token))
        }
        if status.lastExit?.cause == .fenced, before.lastExit == nil, before.state == .stopping {
            lines.append(("guard.stop_forced", "reason=\"the fast shutdown did not end in time; the next start runs crash recovery\""))
        }
        lines += status.sendersEnded(since: before).map { (event: "guard.sender_ended", facts: "receiver=\($0)") }
        if status.state != before.state, status.state != .fencing {
            lines.append(
                ("guard.state", "state=\(status.state.rawValue) \(token)" + (status.fenceReason.map { " reason=\"\($0)\"" } ?? "")))
        }
        return lines
    }

    static func write(_ line: String) {
        var ready = pollfd(fd: 2, events: Int16(POLLOUT), revents: 0)
        guard poll(&ready, 1, 0) == 1 else { return }
        let bytes = Array((line + "\n").utf8)
        _ = Glibc.write(2, bytes, bytes.count)
    }
}
