import ClusterModel
import Glibc
import Host
import Synchronization

/// What PostgreSQL itself says about starts that failed: the only place where the reason stands is its log.
final class StartLog: Sendable {
    private struct State: Sendable {
        /// Where the log ended when the latest start was asked for; nil: that one succeeded, or there was none.
        var offset: Int64?
        /// Starts before it that failed in a row.
        var earlier = 0
        /// Up to where the log was read, and what was found.
        var readTo: Int64 = -1
        var reason: String?
    }
    private let path: String
    private let state = Mutex(State())
    /// Limit: of one start no more than this is read.
    private static let limit = 65_536

    init(_ path: String) { self.path = path }

    /// A start is about to be asked for.
    func begin() {
        let failed = refusal != nil
        let end = size ?? 0
        state.withLock {
            $0.earlier = failed ? $0.earlier + 1 : $0.offset == nil ? 0 : $0.earlier
            $0.offset = end
            $0.readTo = -1
        }
    }

    /// The server answers.
    func succeed() { state.withLock { $0 = State() } }

    /// Of a server that does not run; nil when PostgreSQL gave no reason.
    var refusal: StartRefusal? {
        let known = state.withLock { $0 }
        guard let offset = known.offset, let end = size, end > offset else { return nil }
        var reason = known.reason
        if known.readTo != end {
            reason = StartLog.reason(in: text(from: max(offset, end - Int64(StartLog.limit))))
            let found = reason
            state.withLock { state in
                guard state.offset == offset else { return }
                state.readTo = end
                state.reason = found
            }
        }
        return reason.map { StartRefusal(count: known.earlier + 1, reason: $0) }
    }

    /// The last line that ended the server. Sessions that were refused while it started, and the end of a receiver, did not.
    static func reason(in log: String) -> String? {
        let lines = log.split(separator: "\n")
        let fatal = lines.lastIndex { line in
            (line.contains("FATAL:") || line.contains("PANIC:"))
                && !["the database system is", "terminating", "WAL receiver", "could not connect to the primary", "could not receive data"]
                    .contains { line.contains($0) }
        }
        guard let fatal, let reason = message(of: lines[fatal]) else { return nil }
        // For a configuration file, the line before says what is wrong with it.
        guard reason.hasSuffix("contains errors") || (reason.hasPrefix("could not load") && reason.hasSuffix("hba.conf")),
            let cause = lines[..<fatal].last(where: { $0.contains("LOG:") }).flatMap(message(of:))
        else { return reason }
        return "\(reason): \(cause)"
    }

    /// The last error of the WAL receiver after that size of the log.
    func replicationError(after offset: Int64) -> String? {
        guard let end = size, end > offset else { return nil }
        return StartLog.replicationError(in: text(from: max(offset, end - Int64(StartLog.limit))))
    }

    static func replicationError(in log: String) -> String? {
        let marks: [String] = ["primary server", "WAL stream", "primary and standby", "of the primary"]
        let line: Substring? = log.split(separator: "\n").last { line in line.contains("FATAL:") && marks.contains { line.contains($0) } }
        return line.flatMap(message(of:))
    }

    /// Without the prefix, and without a quoted word of a configuration file, which may be part of a password.
    private static func message(of line: Substring) -> String? {
        guard let mark = line.firstRange(of: "FATAL:") ?? line.firstRange(of: "PANIC:") ?? line.firstRange(of: "LOG:") else { return nil }
        return String(ServerMessage.withoutQuotedWord(text: line[mark.upperBound...]).prefix(300)).trimmedLine
    }

    var size: Int64? { FileStatus(of: path).map { Int64($0.size) } }

    private func text(from offset: Int64) -> String {
        String(decoding: OpenFile(path)?.read(count: StartLog.limit, at: Int(offset)) ?? [], as: UTF8.self)
    }
}
