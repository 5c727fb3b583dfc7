import ClusterModel
import Glibc
import Host
import Synchronization

/// Counts the starts in a row that PostgreSQL refused. The exit status decides; the log supplies the reason.
final class StartLog: Sendable {
    private struct Start: Sendable {
        /// Where the server's standard error ended before it, and the wall clock in seconds.
        let offset: Int
        let startedAt: Int
        var exitStatus: Int32?
        /// Up to where the standard error was read, and what was found.
        var readTo: Int?
        var reason: String?
        var readings: Int = 0
    }

    private struct State: Sendable {
        /// nil: the latest start succeeded, or there was none.
        var start: Start?
        /// Starts before it that failed in a row.
        var earlier: Int = 0
        /// That of the start before. It stands in while the log has none.
        var earlierReason: String?

        var refusal: StartRefusal? {
            let byStatus: String? = start?.exitStatus.map {
                earlierReason ?? "the postmaster exited with status \($0); see PostgreSQL's log"
            }
            return (start?.reason ?? byStatus).map { StartRefusal(count: earlier + 1, reason: $0) }
        }
    }

    /// Limit: the logging collector writes its last lines after the postmaster has exited.
    private static let maximumReadings: Int = 3

    private let state: Mutex<State> = Mutex(State())

    /// A start is about to be asked for.
    func begin(input: PostgresSettingsInput) {
        let last: StartRefusal? = refusal(input: input)
        // File times lag behind the clock by a tick of the kernel.
        let start = Start(offset: FileStatus(of: input.logFile)?.size ?? 0, startedAt: time(nil) - 1)
        state.withLock { $0 = State(start: start, earlier: last?.count ?? $0.earlier, earlierReason: last?.reason) }
    }

    /// The server answers.
    func succeed() { state.withLock { $0 = State() } }

    /// The postmaster has ended, and nobody asked it to. A signal is no refusal.
    func noteExit(waitStatus: Int32) {
        guard waitStatus > 0, waitStatus & 0x7f == 0 else { return }
        state.withLock { state in
            state.start?.exitStatus = waitStatus >> 8
            state.start?.readTo = nil
        }
    }

    /// Of a server that does not run. An English error on standard error counts before the exit status has arrived.
    func refusal(input: PostgresSettingsInput) -> StartRefusal? {
        let known: State = state.withLock { $0 }
        guard let start = known.start else { return nil }
        let end: Int = FileStatus(of: input.logFile)?.size ?? 0
        guard start.readTo != end else { return known.refusal }
        let reason: String? = Self.reason(for: start, input: input)
        return state.withLock { state in
            guard state.start?.offset == start.offset, state.start?.exitStatus == start.exitStatus else { return nil }
            state.start?.reason = reason
            state.start?.readings += start.exitStatus == nil ? 0 : 1
            if reason != nil || start.exitStatus == nil || start.readings >= Self.maximumReadings { state.start?.readTo = end }
            return state.refusal
        }
    }

    private static func reason(for start: Start, input: PostgresSettingsInput) -> String? {
        let errors: String = ServerLog.text(of: input.logFile, after: start.offset)
        guard start.exitStatus != nil else { return ServerLog.failure(in: errors) }
        let log = ServerLog(input: input)
        let language: LogLanguage = log.language
        return ServerLog.failure(in: errors, language: language)
            ?? ServerLog.failure(in: log.collectedText(since: start.startedAt), language: language)
    }
}
