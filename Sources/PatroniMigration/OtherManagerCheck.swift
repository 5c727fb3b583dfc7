import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import PostgresControl

/// AG5: a server is not adopted while another HA manager controls it, because each of the two would make its own primary.
package struct OtherManagerCheck {
    package let configuration: NodeConfiguration

    package init(configuration: NodeConfiguration) { self.configuration = configuration }

    package var refusal: BastionError? {
        guard let data = configuration.postgresql?.dataDirectory else { return nil }
        let runbook: String = "move the cluster with `pgbastion runbook run migrate-from-patroni --ssh` on Patroni's leader"
        if let manager = ManagerProcess.controlling(dataDirectory: data).first {
            return Self.refusal(
                "\(manager.kind.title) (PID \(manager.pid)) manages the server in \"\(data)\"",
                hint: manager.kind == .patroni ? runbook : "stop and disable \(manager.kind.title) on all nodes first")
        }
        // A Patroni that was stopped only here has promoted another node by now.
        let mark: String = data + "/" + PatroniFiles.dynamicFileName
        guard createsCluster, Files.isReachable(mark), MigrationRecord.load(for: configuration) == nil else { return nil }
        return Self.refusal(
            "\"\(mark)\" shows that the server belongs to a Patroni cluster",
            hint: "\(runbook); if Patroni is stopped for good on all nodes, delete that file")
    }

    private var createsCluster: Bool {
        configuration.raft.bootstrap && !Files.isReachable(configuration.raft.dataDirectory + "/raft.db")
            && MembershipFiles(configuration: configuration).record == nil
    }

    private static func refusal(_ message: String, hint: String) -> BastionError {
        BastionError(
            .preconditionFailed, message, detail: "Two HA managers could make two primaries. Nothing was changed.", hint: hint,
            checks: [FailedCheck(id: "local.other_manager")])
    }
}
