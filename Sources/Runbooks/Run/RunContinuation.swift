import ClusterModel
import Operations

/// Decides whether a journaled run can be resumed, rolled back or aborted, before anything is written or locked.
package struct RunContinuation {
    private let journal: Journal
    private let memory: RunMemory

    package init(journal: Journal) {
        self.journal = journal
        memory = RunMemory(journal).resumed()
    }

    /// The run failed after its first step had started, so there is something to retry or roll back.
    package var isRetryable: Bool { journal.status == .failed && memory.lastStartedKey != nil }

    /// The order that continues the run, with the parameters, overrides and step selection it was started with.
    package func order(
        mode: RunOrder.Mode, library: [String: LoadedRunbook], user: String, host: String
    ) throws(BastionError) -> RunOrder {
        try checkStatus(mode: mode)
        if journal.lacksSecrets, mode != .abort {
            throw BastionError(
                .preconditionFailed, "run \"\(memory.runID)\" needs a secret that the cluster's copy of its journal does not have",
                hint: "continue it on the machine where it began, or end it with `pgbastion runbook abort \(memory.runID)`")
        }
        guard let main = library[memory.runbook] else {
            throw BastionError(.notFound, "runbook \"\(memory.runbook)\" was not found", hint: "name its directory with --dir")
        }
        if case .resume(let choice) = mode {
            if choice.retriesStep, choice.skipsStep { throw BastionError(.usage, "--retry-step and --skip-step cannot be combined") }
            if !choice.acceptsChanges { try checkUnchanged(main: main, library: library) }
            if let name = choice.acknowledged { try checkAcknowledgement(of: name) }
        }
        var order = RunOrder(runID: memory.runID, main: main, library: library, params: memory.params, user: user, host: host)
        order.mode = mode
        order.journal = journal
        order.memory = memory
        order.overrides = memory.overrides
        order.runNode = journal.runNode
        order.from = journal.header?["from"]?.string
        order.only = journal.header?["only"]?.string
        return order
    }

    private func checkStatus(mode: RunOrder.Mode) throws(BastionError) {
        guard let status = journal.status, status.isFinal else { return }
        if isRetryable || status == .rollbackFailed, mode == .rollback { return }
        if isRetryable, case .resume(let choice) = mode, choice.retriesStep || choice.skipsStep { return }
        throw BastionError(
            .preconditionFailed, "run \"\(memory.runID)\" has ended: \(status.rawValue)",
            hint: isRetryable
                ? "fix the cause, then run `pgbastion runbook resume \(memory.runID) --retry-step`"
                : "start a new one with `pgbastion runbook run \(memory.runbook)`")
    }

    private func checkUnchanged(main: LoadedRunbook, library: [String: LoadedRunbook]) throws(BastionError) {
        var changed = main.sha256 == memory.sha256 ? [] : [main.name]
        for called in memory.called.members ?? [] where library[called.name]?.sha256 != called.value.string { changed.append(called.name) }
        guard changed.isEmpty else {
            throw BastionError(
                .preconditionFailed, "runbook \"\(changed.joined(separator: ", "))\" has changed since the run began",
                hint: "review the change, then pass --accept-changes; or pass the run's directory, which has the original, as --dir")
        }
    }

    /// Only a step whose instructions were shown can be acknowledged. Repeating an acknowledgement has no effect.
    private func checkAcknowledgement(of name: String) throws(BastionError) {
        if memory.steps.values.contains(where: { $0.kind == "manual" && $0.isNamed(name) }) { return }
        throw BastionError(
            .usage, "run \"\(memory.runID)\" is not waiting for a manual step \"\(Excerpt.of(name))\"",
            hint: memory.pendingManualKey.map { "it is waiting for --ack \($0)" } ?? "no step needs an acknowledgement: omit --ack")
    }
}

extension RunMemory {
    /// The one manual step, in one loop iteration, that `--ack` can complete.
    var pendingManualKey: String? {
        guard let key = lastManualKey, let step = steps[key], !step.isEnded || step.outcome == "failed" else { return nil }
        return key
    }
}

extension RunMemory.Step {
    /// Matches the step's id or path, alone or with its loop item: `reset`, `reset/node2`, `reset[node2]`.
    func isNamed(_ name: String) -> Bool {
        let id = String(path.split(separator: "/").last ?? "")
        return [id, path].contains { name == $0 || name == RunFrame.key($0, item) || name == "\($0)[\(item ?? "")]" }
    }
}

extension Journal {
    package var runNode: RunNode { RunNode(journaled: header?["local_node"]) }
}
