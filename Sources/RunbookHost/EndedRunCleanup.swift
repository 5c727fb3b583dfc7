import ClusterModel
import Operations
import Runbooks

/// Completes a run whose process died after it had journaled its end, and before it had told the cluster.
struct EndedRunCleanup {
    let daemon: StateFetcher
    let note: @Sendable (String) -> Void

    /// Records the outcome in the cluster and releases the lock. A failure is only reported: an offline run continues without a quorum.
    func complete(journal: Journal, cluster: RunListOperation.Output?) async {
        guard let status = journal.status, status.isFinal, let runID = journal.runID, let cluster else { return }
        let lock = cluster.locks.first { $0.runID == runID }
        // Safety: another process may have just taken the lock to retry the run or to roll it back.
        if lock?.live == true, status == .failed || status == .rollbackFailed { return }
        // A runner records its outcome after the release, so the summary can be outdated without a lock.
        if var summary = cluster.runs.first(where: { $0.id == runID && RunStatus(rawValue: $0.status)?.isFinal == false }) {
            summary.takeOutcome(from: journal)
            do throws(BastionError) { _ = try await daemon.ask("run.record", RunInputs.record(summary: summary)) } catch {
                note("Warning: could not record the outcome of the run in the cluster: \(error.message)")
            }
        }
        guard lock != nil else { return }
        do throws(BastionError) {
            _ = try await daemon.ask("run.release", RunInputs.identifying(runID: runID))
            note("released the lock that the run still held after its end")
        } catch {
            note(Self.releaseWarning(runID: runID))
        }
    }

    static func releaseWarning(runID: String) -> String {
        "Warning: could not release the lock; if it is still held, run `pgbastion runbook unlock \(runID)`"
    }
}
