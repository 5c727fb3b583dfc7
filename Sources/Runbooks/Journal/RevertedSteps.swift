import ClusterModel
import Operations

/// Finds the completed steps that were reverted when a run stopped. A resume must run them again.
struct RevertedSteps {
    /// The outcome of such a step in `RunMemory`. It is derived from the journal and never written to it.
    static let outcome: String = "reverted"

    let memory: RunMemory

    var undoKeys: [String] { memory.order.filter { $0.hasPrefix("undo.") } }

    /// The `always` steps that ran because the run stopped. Those of a called runbook that completed are ordinary progress.
    var cleanupKeys: [String] {
        memory.order.filter { key in
            guard key.hasPrefix("always."), let step = memory.steps[key] else { return false }
            let caller = step.path.split(separator: "/").dropLast().joined(separator: "/")
            return memory.steps[RunFrame.key(caller, step.item)]?.isDone != true
        }
    }

    /// The earliest step that a rollback undid, and every completed step after it, since those built on it.
    var byRollback: [String] {
        memory.order.drop { memory.steps["undo." + $0]?.isDone != true }.filter { memory.steps[$0]?.isDone == true }
    }

    /// The steps that were still in effect until `always` reverted them, with the loops and calls that lead to them.
    var byCleanup: [String] {
        let cleanup = Set(cleanupKeys)
        guard !cleanup.isEmpty else { return [] }
        let completed = memory.order.compactMap { key in memory.steps[key].map { (key: key, step: $0) } }
            .filter { $0.step.isDone && !["skipped", "warning"].contains($0.step.outcome) }
        return completed.enumerated().flatMap { index, entry -> [String] in
            let later = completed[(index + 1)...]
            guard let inverse = entry.step.inverse,
                let reverting = later.first(where: { $0.step.context == entry.step.context && $0.step.performs(inverse) }),
                cleanup.contains(reverting.key)
            else { return [] }
            return [entry.key] + later.filter { $0.step.mayContain(entry.step) }.map(\.key)
        }
    }
}

extension RunMemory.Step {
    /// The step's declared undo, or else the inverse of its operation: `always` reverts a pause even if the step says `undo: none`.
    fileprivate var inverse: OperationInvocation? {
        RunEffect(effect, runID: "")?.undo
            ?? operation.flatMap { OperationEffect.of($0).compensation(OperationInvocation($0, arguments), .object([])) }
    }

    fileprivate func performs(_ call: OperationInvocation) -> Bool {
        operation == call.operation && (call.arguments.members ?? []).allSatisfy { arguments[$0.name] == $0.value }
    }

    /// The journal does not name a step's loop. Entering another loop is harmless, because its completed steps are not repeated.
    fileprivate func mayContain(_ step: RunMemory.Step) -> Bool {
        kind == "for_each" ? step.item != nil : kind == "call" && step.path.hasPrefix(path + "/")
    }
}
