import ClusterModel
import Host
import Operations
import Runbooks

/// Finds the newest journal of a run, on this machine or in the cluster, and locks the run's local directory.
struct RunLocator {
    package struct Found {
        let folder: RunFolder
        let journal: Journal
        /// The runs and locks of the cluster; nil if it did not answer.
        let cluster: RunListOperation.Output?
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
        let cluster: RunListOperation.Output? = await answer(to: "run.list", input: .object([]))
        let summary: RunSummary? = cluster?.runs.first { $0.id == runID }
        let lines: [String] = cluster == nil ? [] : try await clusterJournal(runID: runID, isRequired: summary != nil && local == nil)
        let shared: (journal: Journal, text: String)? = lines.isEmpty ? nil : try JournalReplica.journal(from: lines, runID: runID)
        if let shared, local?.contains(shared.journal) != true {
            if shared.journal.status == nil, let lock = cluster?.locks.first(where: { $0.runID == runID && $0.live }) {
                throw stillRunning(runID: runID, holder: lock.holder)
            }
            let locked: RunFolder = if let folder { folder } else { try RunFolder(root: root, run: runID) }
            return Found(folder: locked, journal: shared.journal, cluster: cluster, clusterText: shared.text)
        }
        guard let folder, let local else { throw notFound(runID: runID, summary: summary) }
        if let summary, hasEndedElsewhere(summary: summary, local: local) {
            throw BastionError(
                .preconditionFailed, "run \"\(runID)\" has ended on another machine: \(summary.status)",
                detail: "It was finished by \(summary.user).",
                hint: "see `pgbastion runbook status \(runID)`")
        }
        return Found(folder: folder, journal: local, cluster: cluster)
    }

    /// nil without a working cluster: then only the local journal counts.
    private func answer<Output: Decodable>(to operation: String, input: JSONValue) async -> Output? {
        do throws(BastionError) { return try JSONText.decode(Output.self, from: try await daemon.ask(operation, input)) } catch {
            return nil
        }
    }

    /// Only the Raft leader has the journal for certain, and the machine that died with the run may have been that leader.
    ///
    /// - Parameter isRequired: There is no local journal, so an election is waited for, and a failure is an error.
    private func clusterJournal(runID: String, isRequired: Bool) async throws(BastionError) -> [String] {
        let reply = await Retry(timeout: isRequired ? .seconds(15) : .zero).result { (_) async throws(BastionError) -> JSONValue in
            try await daemon.result(of: "run.journal", input: RunInputs.identifying(runID: runID)).get()
        } while: { result, _ in
            result.failure?.code.isRetryable == true
        }
        do throws(BastionError) { return try JSONText.decode(RunJournalOperation.Output.self, from: try reply.get()).lines } catch {
            guard isRequired else { return [] }
            throw error
        }
    }

    private func hasEndedElsewhere(summary: RunSummary, local: Journal) -> Bool {
        guard let status = RunStatus(rawValue: summary.status) else { return false }
        // A failed run can be retried, and keeps its journal in the cluster.
        return status.isFinal && status != .failed && local.status != status
    }

    private func stillRunning(runID: String, holder: String) -> BastionError {
        BastionError(
            .locked, "run \"\(runID)\" is still running", detail: "It belongs to \(holder).",
            hint: "if that machine is lost, try again \(RunLock.liveMilliseconds / 1000) s after its last heartbeat")
    }

    private func notFound(runID: String, summary: RunSummary?) -> BastionError {
        guard let summary else { return RunFolder.notFound(runID: runID, root: root) }
        return BastionError(
            .notFound, "the journal of run \"\(runID)\" is neither in \"\(root)\" nor in the cluster",
            detail: "The run belongs to \(summary.user). Its status is \(summary.status).",
            hint: "run this command there; if that machine is lost, release the lock with `pgbastion runbook unlock \(runID)`")
    }
}
