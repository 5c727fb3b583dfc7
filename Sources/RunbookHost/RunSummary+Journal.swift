import ClusterModel
import Runbooks

extension RunSummary {
    /// A journal without an end is that of an interrupted run.
    init(runID: String, journal: Journal) {
        let memory = RunMemory(journal)
        self.init(
            id: runID, runbook: memory.runbook, sha256: memory.sha256, status: RunStatus.interrupted.rawValue, user: memory.user,
            startedAt: memory.startedAt)
        steps = memory.stepSummaries
        takeOutcome(from: journal)
    }

    mutating func takeOutcome(from journal: Journal) {
        guard let outcome = journal.status, let end = journal.lines.last else { return }
        status = outcome.rawValue
        exitStatus = end["exit"]?.integer.flatMap { Int32(exactly: $0) }
        message = end["message"]?.string ?? ""
        step = end["step"]?.string ?? step
        endedAt = end["at"]?.integer
    }
}
