import BackupArchive
import ClusterModel
import Diagnostics
import Digests
import Glibc
import Host
import Operations
import Runbooks

/// The files beside a run's journal that document the run, and the archive that `runbook export` makes of them.
struct RunEvidence {
    let folder: RunFolder

    private static let files: [String] = ["journal.jsonl", "plan.json", "report.json", "state-after.json", "state-before.json"]

    /// - Parameter reviewedPlan: The plan given with `--plan`, if any.
    func saveStart(order: RunOrder, state: JSONValue, reviewedPlan: JSONValue?) throws(BastionError) {
        try save(state.bytes, as: "state-before.json")
        if let reviewedPlan { try save(reviewedPlan.bytes, as: "plan.json") }
        try saveRunbooks(of: order)
    }

    func saveRunbooks(of order: RunOrder) throws(BastionError) {
        for runbook in [order.main] + order.calledNames.compactMap({ order.library[$0] }) {
            try save(runbook.source, as: "\(runbook.name).yaml")
        }
    }

    /// - Parameter state: nil if the cluster could not be reached.
    func saveEnd(report: RunReport, state: JSONValue?) throws(BastionError) {
        try save(report.json.bytes, as: "report.json")
        if let state { try save(state.bytes, as: "state-after.json") } else { FileEntry("\(folder.path)/state-after.json").delete() }
    }

    /// nil for a run that began on another machine, or with an earlier version.
    var stateBefore: JSONValue? {
        guard let text = read("state-before.json") else { return nil }
        do throws(BastionError) { return try JSONParser.parse(Array(text.utf8)) } catch { return nil }
    }

    private func save(_ bytes: [UInt8], as name: String) throws(BastionError) {
        try DurableFiles.replace(bytes, at: "\(folder.path)/\(name)")
        folder.adopt(file: name)
    }

    private func read(_ name: String) -> String? { Files.text(of: "\(folder.path)/\(name)") }
    private var runbookFiles: [String] { Files.names(in: folder.path).filter { $0.hasSuffix(".yaml") } }

    /// Writes a tar.gz with a `SHA256SUMS` file. What was not recorded, as in runs of earlier versions, is reported as a warning.
    ///
    /// - Parameter clusterText: Exported instead of the local journal. It is not adopted: only a confirmed takeover does that.
    package func export(journal: Journal, clusterText: String?, to path: String) async throws(BastionError) -> OperationResult {
        let memory = RunMemory(journal)
        guard journal.status != nil else {
            throw BastionError(
                .preconditionFailed, "run \"\(memory.runID)\" has not finished",
                hint: "finish it with `pgbastion runbook resume` or `pgbastion runbook abort`")
        }
        if read("plan.json") == nil, let plan = try await plan(of: memory) { try save(plan.document.bytes, as: "plan.json") }
        let redaction = RunRedaction(journal: journal)
        var members: [FileBundle.Member] = []
        var warnings: [String] = []
        for name in RunEvidence.files + runbookFiles {
            guard let text = name == "journal.jsonl" ? clusterText ?? read(name) : read(name) else {
                warnings.append("\(name) was not recorded for this run")
                continue
            }
            let redacted = try redaction.redact(text: text, fileName: name)
            if redacted != text { warnings.append("secrets were redacted in \(name)") }
            members.append(FileBundle.Member(name, Array(redacted.utf8)))
        }
        let checksums = FileBundle.Member("SHA256SUMS", Array(members.map { "\($0.sha256)  \($0.path)\n" }.joined().utf8))
        let endedAt = WallTime(seconds: (journal.lines.last?["at"]?.integer ?? 0) / 1000)
        let size = try FileBundle(folder: memory.runID, createdAt: endedAt, members: [checksums] + members).store(at: path)
        return OperationResult(
            text: "exported run \(memory.runID) to \(path) (\(SizeValue(bytes: UInt64(size))))",
            data: .record([
                ("run_id", .string(memory.runID)), ("path", .string(path)), ("size_bytes", .integer(size)),
                ("files", .record(members.map { ($0.path, .string($0.sha256)) })),
            ]), names: [path], warnings: warnings)
    }

    /// Simulated from the saved runbooks and state at export time, so that no urgent run waits for its plan.
    private func plan(of memory: RunMemory) async throws(BastionError) -> RunPlan? {
        var library: [String: LoadedRunbook] = [:]
        for name in runbookFiles {
            let file = try RunbookFiles.sources.file("\(folder.path)/\(name)")
            if let runbook = file.runbook { library[runbook.name] = LoadedRunbook(runbook: runbook, sha256: SHA256.hex(file.bytes)) }
        }
        guard let main = library[memory.runbook], let state = stateBefore else { return nil }
        var order = RunOrder(runID: memory.runID, main: main, library: library, params: memory.params, user: memory.user, host: "")
        order.overrides = memory.overrides
        return try await RunPlan.make(order, state: state)
    }
}
