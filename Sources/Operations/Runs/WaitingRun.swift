import ClusterModel

/// A run that holds a lock and needs an operator, as `status` shows it.
package struct WaitingRun: Codable, Sendable {
    package var runID: String
    package var runbook: String
    @Nullable package var step: String?
    /// What the operator is asked to do.
    package var instruction: String

    static func all(in view: ClusterView) -> [WaitingRun] {
        view.locks.compactMap { (lock: RunLock) -> WaitingRun? in
            let run: RunSummary? = view.runs.last { $0.id == lock.runID }
            if let run, run.status == "held" {
                return WaitingRun(runID: run.id, runbook: run.runbook, step: run.step, instruction: run.message)
            }
            guard !RunListOperation.Output.Lock(lock, at: view.capturedAt).live else { return nil }
            return WaitingRun(
                runID: lock.runID, runbook: lock.runbook, step: run?.step,
                instruction: "its process (\(lock.holder)) is gone: run `pgbastion runbook resume \(lock.runID)`, or `abort`")
        }
    }

    var statusLine: String { VisibleText.line("run \(runID) is waiting\(step.map { " at \($0)" } ?? ""): \(instruction)") }
}
