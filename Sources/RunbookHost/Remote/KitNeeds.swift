import Backups
import ClusterModel
import Host
import LocalNode
import Operations
import Runbooks

/// Checks that the recovery kit of a run will be kept outside the machines of its cluster.
struct KitNeeds {
    let calls: [OperationInvocation]
    /// nil without `--ssh`.
    let machines: MachineExecutor?

    private var nodes: [String] { Set(calls.compactMap { $0.text("node") }).filter { NodeName($0) != nil }.sorted() }

    func check() async throws(BastionError) {
        let setups: [OperationInvocation] = calls.filter { $0.operation == DataBackupOperations.setup.name }
        for text in setups.compactMap({ $0.text("kit") }) {
            if let host = try KitDestination(parsing: text).host, nodes.contains(host) { throw Self.lost(on: host) }
        }
        guard let machines else {
            let isNewCluster: Bool = calls.contains { $0.operation == RecoveryOperations.configInit.name }
            let lacksKit: Bool = setups.contains { $0.text("kit") ?? $0.text("passphrase_file") == nil && !$0.flag("no_encryption") }
            if isNewCluster, lacksKit { throw Self.lost(on: "this machine") }
            return
        }
        guard calls.contains(where: { $0.operation == MachineOperations.Kind.kit.rawValue }) else { return }
        if let node = try await ownNode(among: machines) { throw Self.lost(on: node) }
    }

    /// The node whose machine sees a file that was just created here. Names and addresses would miss an alias of ssh.
    private func ownNode(among machines: MachineExecutor) async throws(BastionError) -> String? {
        let marker: ScratchDirectory = try ScratchDirectory(in: TemporaryPlace.choose(among: TemporaryPlace.shared))
        defer { marker.delete() }
        let script: MachineScript = MachineScript(body: #"[ ! -e "$marker" ] || echo "$marker""#, variables: ["marker": marker.path])
        for node in nodes {
            // A machine that cannot be asked is reported by its own check.
            do throws(BastionError) {
                if try await machines.locator.machine(node: node).read(script).text.contains(marker.path) { return node }
            } catch {}
        }
        return nil
    }

    private static func lost(on node: String) -> BastionError {
        BastionError(
            .preconditionFailed, "the recovery kit with the passphrase of the backups would be lost with \(node), which is a node",
            hint: "run it with --ssh on a machine that is no node, or add -p kit= with \(KitDestination.forms)")
    }
}
