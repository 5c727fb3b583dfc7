import ClusterModel
import ConfigFiles
import Glibc
import PostgresControl

/// AG5: a server is not adopted while another HA manager controls it, because each of the two would make its own primary.
struct OtherManagerCheck {
    let configuration: NodeConfiguration

    var refusal: BastionError? {
        guard let data = configuration.postgresql?.dataDirectory else { return nil }
        let runbook: String = "move the cluster with `pgbastion runbook run migrate-from-patroni --ssh` on Patroni's leader"
        if let manager = ManagerProcess.controlling(dataDirectory: data).first {
            return Self.refusal(
                "\(manager.kind.title) (PID \(manager.pid)) manages the server in \"\(data)\"",
                hint: manager.kind == .patroni ? runbook : "stop and disable \(manager.kind.title) on all nodes first")
        }
        // A Patroni that was stopped only here has promoted another node by now.
        let mark: String = data + "/" + PatroniFiles.dynamicFileName
        guard createsCluster, access(mark, F_OK) == 0, MigrationRecord.load(for: configuration) == nil else { return nil }
        return Self.refusal(
            "\"\(mark)\" shows that the server belongs to a Patroni cluster",
            hint: "\(runbook); if Patroni is stopped for good on all nodes, delete that file")
    }

    private var createsCluster: Bool {
        configuration.raft.bootstrap && access(configuration.raft.dataDirectory + "/raft.db", F_OK) != 0
            && MembershipFiles(configuration: configuration).record == nil
    }

    private static func refusal(_ message: String, hint: String) -> BastionError {
        BastionError(
            .preconditionFailed, message, detail: "Two HA managers could make two primaries. Nothing was changed.", hint: hint,
            checks: [FailedCheck(id: "local.other_manager")])
    }
}
