import ClusterModel
import Host
import Operations
import Runbooks

/// The output of `raft recover -o json` on other survivors, kept in the run's directory for its `raft.recover` steps.
struct SurvivorReports {
    let directory: String

    private static let prefix: String = "survivor-"

    /// - Returns: A line for the operator.
    func save(report: String, node: String) throws(BastionError) -> String {
        guard !report.isEmpty, let own = try OperationEnvelope(parsing: Array(report.utf8)).data?["nodes"]?.elements?.first else {
            return "\(node) has no cluster state"
        }
        try DurableFiles.replace(report, at: "\(directory)/\(Self.prefix)\(node).json")
        return "\(node) has Raft index \(own["last_index"]?.plainText ?? "unknown") and WAL up to \(own["lsn"]?.plainText ?? "unknown")"
    }

    func adding(to call: OperationInvocation) -> OperationInvocation {
        guard call.operation == RecoveryOperations.raftRecover.name else { return call }
        let files: [String] = Files.names(in: directory).filter { $0.hasPrefix(Self.prefix) && $0.hasSuffix(".json") }
        guard !files.isEmpty else { return call }
        var completed: OperationInvocation = call
        completed.arguments.setMember("with", .array((call.list("with") + files.map { "\(directory)/\($0)" }).map { .string($0) }))
        return completed
    }
}
