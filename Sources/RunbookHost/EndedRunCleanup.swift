import ClusterModel
import Operations
import Runbooks

/// Completes a run whose process died after it had journaled its end, and before it had released its lock.
struct EndedRunCleanup {
    let daemon: StateFetcher
    let note: @Sendable (String) -> Void

    /// Records the outcome in the cluster and releases the lock. A failure is only reported: an offline run continues without a quorum.
    func releaseLock(journal: Journal, cluster: RunListOperation.Output?) async {
        guard let status = journal.status, status.isFinal, let lock = cluster?.locks.first(where: { $0.runID == journal.runID }) else {
            return
        }
        // Safety: another process may have just taken the lock to retry the run or to roll it back.
        if lock.live, status == .failed || status == .rollbackFailed { return }
        do throws(BastionError) {
            if var summary = cluster?.runs.first(where: { $0.id == lock.runID }) {
                summary.takeOutcome(from: journal)
                let text = String(decoding: try JSONText.encode(summary), as: UTF8.self)
                _ = try await daemon.ask("run.record", .record([("summary", .string(text))]))
            }
            _ = try await daemon.ask("run.release", .record([("run_id", .string(lock.runID))]))
            note("released the lock that the run still held after its end")
        } catch {
            note(Self.releaseWarning(runID: lock.runID))
        }
    }

    static func releaseWarning(runID: String) -> String {
        "Warning: could not release the lock; if it is still held, run `pgbastion runbook unlock \(runID)`"
    }
}

extension RunSummary {
    /// A journal without an end is that of an interrupted run.
    mutating func takeOutcome(from journal: Journal) {
        status = (journal.status ?? .interrupted).rawValue
        exitStatus = journal.lines.last?["exit"]?.integer.flatMap { Int32(exactly: $0) }
        message = journal.lines.last?["message"]?.string ?? ""
    }
}
