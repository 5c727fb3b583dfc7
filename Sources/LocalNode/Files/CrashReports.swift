import CLinux
import ClusterModel
import Glibc
import Host
import Operations
import Telemetry

/// What daemon, guard and proxy say when they crash: a line on standard error, and a file that the next start and `doctor` tell of.
package struct CrashReports: Sendable {
    private let directory: String

    package init(_ stateDirectory: String) { directory = stateDirectory }

    private func path(_ who: String) -> String { "\(directory)/crash-\(who)" }
    /// Kept for `doctor` after a start has told of it.
    private func told(_ who: String) -> String { "\(directory)/crash-\(who).last" }

    /// From now on a crash of this process is reported. Without it the process runs as well.
    package func begin(_ who: String) { _ = pgb_crash_report(path(who), who, BuildInformation.version) }

    /// The last crash of each process, the newest kept.
    package var known: [CrashFacts] {
        ["daemon", "guard", "proxy"].compactMap { who in read(path(who)) ?? read(told(who)) }
    }

    /// Logs what was left since the start before, once.
    package func tell(_ logs: LogControl) {
        for who in ["daemon", "guard", "proxy"] {
            guard let crash = read(path(who)) else { continue }
            logs.write(
                .error, "the \(who) before this one crashed: \(crash.cause)",
                [
                    "event": "\(who).crashed", "signal": crash.signal, "at": crash.time,
                    "crashed_version": crash.version, "thread": crash.thread, "stack": crash.stack,
                ])
            if !FileEntry(path(who)).rename(to: told(who)) {
                let detail = SystemError.last.text
                logs.write(.warn, "could not keep \"\(path(who))\" for `doctor`", ["event": "crash.not_kept", "detail": detail])
            }
        }
    }

    private func read(_ path: String) -> CrashFacts? { Files.text(of: path).flatMap { CrashFacts(report: $0, path: path) } }
}

extension CrashFacts {
    /// Reads a line of `crash.c`: `name=value` or `name="value with blanks"`, in any order.
    package init?(report: String, path: String) {
        var fields: [Substring: Substring] = [:]
        var rest = report.prefix { $0 != "\n" }
        while let equals = rest.firstIndex(of: "=") {
            let name = rest[..<equals].drop { $0 == " " }
            rest = rest[rest.index(after: equals)...]
            let isQuoted = rest.first == "\""
            if isQuoted { rest = rest.dropFirst() }
            let value = rest.prefix { $0 != (isQuoted ? "\"" : " ") }
            fields[name] = value
            rest = rest[value.endIndex...].dropFirst()
        }
        guard let seconds = fields["time"].flatMap({ Int64($0) }), let who = fields["who"], let signal = fields["signal"]
        else { return nil }
        self.init(
            who: String(who), signal: String(signal), cause: String(fields["cause"] ?? ""), version: String(fields["version"] ?? ""),
            seconds: seconds, thread: String(fields["thread"] ?? ""), stack: String(fields["stack"] ?? ""), path: path)
    }
}
