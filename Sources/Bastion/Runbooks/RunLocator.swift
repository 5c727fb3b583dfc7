import ClusterModel
import Operations
import Runbooks

/// Finds the newest journal of a run, on this machine or in the cluster, and locks the run's local directory.
struct RunLocator {
    struct Found {
        let folder: RunFolder
        let journal: Journal
        /// The text of the cluster's journal, if that is newer than this machine's. `RunFolder.replaceJournal` adopts it.
        var clusterText: String?
    }

    let root: String
    let daemon: StateFetcher

    func find(runID: String) async throws(BastionError) -> Found {
        guard RunKey.wire(runID)?.rawValue == runID, !runID.hasPrefix(".") else {
            throw BastionError(.notFound, "there is no run \"\(VisibleText.line(runID))\"", hint: "see `pgbastion runbook history`")
        }
        // The directory's lock comes first: it proves that no process on this machine is writing the journal.
        let folder: RunFolder? = RunFolder.runs(root).contains(runID) ? try RunFolder(root: root, run: runID) : nil
        let local: Journal? = folder == nil ? nil : try RunFolder.journal(root, runID)
        let runs: JSONValue? = await answer(to: "run.list", input: .object([]))
        let summary: JSONValue? = runs?["runs"]?.elements?.first { $0["id"]?.string == runID }
        let lines: [String] =
            runs == nil
            ? []
            : await answer(to: "run.journal", input: .record([("run_id", .string(runID))]))?["lines"]?.elements?.compactMap(\.string) ?? []
        let shared: (journal: Journal, text: String)? = lines.isEmpty ? nil : try JournalReplica.journal(from: lines, runID: runID)
        if let shared, local?.contains(shared.journal) != true {
            let lock: JSONValue? = runs?["locks"]?.elements?.first { $0["run_id"]?.string == runID }
            if shared.journal.status == nil, let lock, lock["live"]?.bool == true { throw stillRunning(runID: runID, lock: lock) }
            let locked: RunFolder = if let folder { folder } else { try RunFolder(root: root, run: runID) }
            return Found(folder: locked, journal: shared.journal, clusterText: shared.text)
        }
        guard let folder, let local else { throw notFound(runID: runID, summary: summary) }
        if let summary, hasEndedElsewhere(summary: summary, local: local) {
            throw BastionError(
                .preconditionFailed, "run \"\(runID)\" has ended on another machine: \(summary["status"]?.string ?? "")",
                detail: "It was finished by \(summary["user"]?.string ?? "another operator").",
                hint: "see `pgbastion runbook status \(runID)`")
        }
        return Found(folder: folder, journal: local)
    }

    /// nil without a working cluster, or from a daemon of an older version: then only the local journal counts.
    private func answer(to operation: String, input: JSONValue) async -> JSONValue? {
        do throws(BastionError) { return try await daemon.ask(operation, input) } catch { return nil }
    }

    private func hasEndedElsewhere(summary: JSONValue, local: Journal) -> Bool {
        guard let status = summary["status"]?.string.flatMap({ RunStatus(rawValue: $0) }) else { return false }
        // A failed run can be retried, and keeps its journal in the cluster.
        return status.isFinal && status != .failed && local.status != status
    }

    private func stillRunning(runID: String, lock: JSONValue) -> BastionError {
        BastionError(
            .locked, "run \"\(runID)\" is still running", detail: "It belongs to \(lock["holder"]?.string ?? "another operator").",
            hint: "if that machine is lost, try again \(RunLock.liveMilliseconds / 1000) s after its last heartbeat")
    }

    private func notFound(runID: String, summary: JSONValue?) -> BastionError {
        guard let summary else {
            return BastionError(
                .notFound, "there is no run \"\(runID)\" on this machine", detail: "Searched: \(root).",
                hint: "see `pgbastion runbook history`")
        }
        return BastionError(
            .notFound, "the journal of run \"\(runID)\" is neither in \"\(root)\" nor in the cluster",
            detail:
                "The run belongs to \(summary["user"]?.string ?? "another operator"). Its status is \(summary["status"]?.string ?? "").",
            hint: "run this command there; if that machine is lost, release the lock with `pgbastion runbook unlock \(runID)`")
    }
}
