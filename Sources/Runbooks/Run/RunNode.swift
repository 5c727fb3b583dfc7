import ClusterModel
import Operations

/// The machine whose files a run means: where its backups, restores and `local.…` are.
package enum RunNode: Sendable, Hashable {
    /// The machine on which the run is executed.
    case here
    /// A node's machine, through ssh. If it relays requests, the cluster is asked through its daemon's socket, which needs no context.
    case machine(node: String, address: String?, relaysRequests: Bool)
    /// This machine is no node, and the run may not use ssh. Only `backup.create` works, through the API.
    case none

    /// A run that has no `local_node` in its journal began on its local node.
    init(journaled: JSONValue?) {
        guard let node = journaled?["node"]?.string else {
            self = .here
            return
        }
        self = .machine(node: node, address: journaled?["address"]?.string, relaysRequests: journaled?["relays_requests"] == .bool(true))
    }

    var journaled: JSONValue? {
        guard case .machine(let node, let address, let relaysRequests) = self else { return nil }
        return ["node": .string(node), "address": .optional(address), "relays_requests": .bool(relaysRequests)]
    }

    /// `${run.local_node}`
    var name: String? {
        switch self {
        case .here: StepPlace.here.name
        case .machine(let node, _, _): node
        case .none: nil
        }
    }

    /// Where a step of this kind runs; nil for one that only holds other steps or operations.
    func place(ofKind kind: String, operation: String?, arguments: JSONValue) -> StepPlace? {
        guard let operation else { return ["wait", "assert"].contains(kind) ? .cluster : kind == "confirm" ? .here : nil }
        if operation == MachineOperations.Kind.context.rawValue { return .here }
        if MachineOperations.contains(operation) { return .machine(arguments["node"]?.plainText ?? "") }
        guard RunEngine.isLocal(operation) else { return .cluster }
        switch self {
        case .here: return .here
        case .machine(let node, _, _): return .machine(node)
        case .none: return operation == BackupOperations.create.name ? .cluster : .here
        }
    }
}

/// Where one step runs.
package enum StepPlace: Sendable, Hashable {
    case cluster, here
    case machine(String)

    /// In JSON.
    var name: String {
        switch self {
        case .cluster: "cluster"
        case .here: "here"
        case .machine(let node): "machine:\(node)"
        }
    }

    package var text: String { Self.text(ofName: name) }

    static func text(ofName name: String) -> String {
        name == "cluster" ? "on the cluster" : name.replacing("machine:", with: "on ")
    }
}

extension Runbook {
    /// The node that its `local_node` names: of a list, the first.
    package func localNodeName(params: [String: JSONValue]) -> String? {
        guard let localNode else { return nil }
        let value: JSONValue = RunFrame(runbook: self, params: params).scope(.object([]), run: .object([])).value(
            of: ValueTemplate(.text(localNode)))
        return (value.elements?.first ?? value).string
    }
}
