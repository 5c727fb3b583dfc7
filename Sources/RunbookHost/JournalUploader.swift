import ClusterModel
import Operations
import Runbooks

/// Copies a run's journal into the cluster while the run holds the lock. The local file stays authoritative: a run never fails because
/// the cluster cannot take a line, only because another process has taken the run over.
final class JournalUploader {
    private let daemon: StateFetcher
    private let note: @Sendable (String) -> Void
    private var journal: Journal
    private var uploadedCount: Int = 0
    private var nextAttempt: ContinuousClock.Instant = .now
    private var hasWarned: Bool = false

    /// - Parameter journal: What earlier parts of the run wrote.
    package init(journal: Journal, daemon: StateFetcher, note: @escaping @Sendable (String) -> Void) {
        self.journal = journal
        self.daemon = daemon
        self.note = note
    }

    package func append(line: String) throws(BastionError) { try journal.take(line) }

    /// - Throws: `locked` if another process has taken the run over.
    func upload(fencing: UInt64) async throws(BastionError) {
        // The last line decides how the run can be continued, so it does not wait for the backoff.
        guard ContinuousClock.now >= nextAttempt || journal.status != nil else { return }
        var pending: ArraySlice<String> = JournalReplica.lines(of: journal, from: uploadedCount)[...]
        while let first = pending.popFirst() {
            var (text, count): (String, Int) = (first, 1)
            while let next = pending.first, text.utf8.count + next.utf8.count < JournalChunk.maximumSize {
                text += "\n" + pending.removeFirst()
                count += 1
            }
            let input: JSONValue = .record([
                ("run_id", .optional(journal.runID)), ("fencing", .integer(fencing)), ("offset", .integer(uploadedCount)),
                ("lines", .string(text)),
            ])
            do throws(BastionError) { _ = try await daemon.ask("run.append", input) } catch {
                if error.checks.first?.id == "locked" { throw error }
                return backOff(after: error)
            }
            uploadedCount += count
        }
    }

    private func backOff(after error: BastionError) {
        // A restarting daemon refuses at once; only an attempt that waited must not delay every line.
        nextAttempt = .now + (error.code == .unavailable ? .zero : .seconds(10))
        if error.checks.first?.id == "journal.contiguous" { uploadedCount = 0 }
        guard !error.code.isRetryable, !hasWarned else { return }
        hasWarned = true
        note("note: for now this run can be continued only on this machine (\(error.message))")
    }
}
