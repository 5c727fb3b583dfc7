import ClusterModel
import Operations

/// What a run must know of an operation to go on after an interruption, and to go back: whether the cluster is so already, and what
/// takes the change back. What an operation does in a simulation is a `SimulatedOperation`.
package struct OperationEffect: Sendable {
    private let operation: String
    private let isSo: @Sendable (StatePlace, OperationInvocation) -> Bool
    private let undo: @Sendable (OperationInvocation) -> OperationInvocation?

    private init(
        _ operation: String, isSo: @escaping @Sendable (StatePlace, OperationInvocation) -> Bool = { _, _ in false },
        undo: @escaping @Sendable (OperationInvocation) -> OperationInvocation? = { _ in nil }
    ) {
        self.operation = operation
        self.isSo = isSo
        self.undo = undo
    }

    /// The state document already is as the operation would make it.
    package func isSatisfied(_ state: JSONValue, _ call: OperationInvocation) -> Bool { isSo(StatePlace(state), call) }

    /// What takes the effect back; nil: nothing does, or nothing was changed.
    package func compensation(_ call: OperationInvocation, _ outputs: JSONValue) -> OperationInvocation? {
        outputs.saysAlreadySo ? nil : undo(call)
    }

    /// Every operation has one; a read is never so already and has nothing to take back.
    package static func of(_ operation: String) -> OperationEffect { all[operation] ?? OperationEffect(operation) }

    private static let all = Dictionary((roles + members + nodes + offline).map { ($0.operation, $0) }) { first, _ in first }

    private static let roles = [
        OperationEffect("switchover", isSo: { state, call in state.hasPrimary(askedFor: call) }),
        OperationEffect("failover", isSo: { state, call in state.hasPrimary(askedFor: call) }),
        OperationEffect("standby.promote", isSo: { state, _ in state.isFalse("standby.active") }),
        OperationEffect("pause", isSo: { state, _ in state.isTrue("paused.active") }, undo: { $0.other("resume") }),
        OperationEffect(
            "resume",
            isSo: { state, call in
                let accepted = call.text("accept_primary").map { state.isPrimary($0) && state.isTrue("primary.verified") }
                return state.isFalse("paused.active") && accepted ?? true
            }),
        OperationEffect("raft.transfer", isSo: { state, call in call.target != nil && state.string("raft.leader") == call.target }),
    ]

    private static let members = [
        OperationEffect(
            "peer.add",
            isSo: { state, call in
                let suffrage = state.node(call.text("name"))?.string("raft.suffrage")
                return suffrage == "voter" || (call.flag("learner") && suffrage == "learner")
            },
            undo: { $0.other("peer.remove", keeping: "name") }),
        OperationEffect("peer.promote", isSo: { state, call in state.node(call.text("name"))?.string("raft.suffrage") == "voter" }),
        OperationEffect("peer.remove", isSo: { state, call in state.node(call.text("name")) == nil }),
        OperationEffect(
            "node.rejoin",
            isSo: { state, call in
                let node = state.node(call.text("name"))
                return node?.string("raft.suffrage") == "voter" && node?.isTrue("raft.reachable") == true
            }),
    ]

    private static let nodes = [
        OperationEffect(
            "node.drain", isSo: { state, call in state.node(call.text("node"))?.isTrue("drained") == true },
            undo: { $0.other("node.undrain", keeping: "node") }),
        OperationEffect(
            "node.tag", isSo: { state, call in TagWords(call).areSo(state.node(call.text("node"))) },
            undo: { call in TagWords(call).undone.map { call.other("node.tag", [("node", .optional(call.text("node"))), ("tags", $0)]) } }),
        OperationEffect("node.undrain", isSo: { state, call in state.node(call.text("node"))?.isFalse("drained") == true }),
        OperationEffect(
            "node.fence", isSo: { state, call in state.node(call.text("node"))?.isTrue("fenced") == true },
            undo: { $0.other("node.unfence", keeping: "node") }),
        OperationEffect("node.unfence", isSo: { state, call in state.node(call.text("node"))?.isFalse("fenced") == true }),
        OperationEffect(
            "node.restart-hold", isSo: { state, _ in state.isTrue("restart_hold.active") },
            undo: { $0.other("node.restart-release", keeping: "node") }),
        OperationEffect("node.restart-release", isSo: { state, _ in state.isFalse("restart_hold.active") }),
    ]

    /// What is done on a machine while its daemon is stopped.
    private static let offline = [
        OperationEffect("node.reset", isSo: { state, _ in ["empty", "missing"].contains(state.string("local.data_dir")) }),
        OperationEffect("restore.bootstrap", undo: { $0.other("restore.undo") }),
        OperationEffect("restore.undo", isSo: { state, _ in state.string("local.data_dir") == "initialised" }),
        OperationEffect(
            "raft.recover",
            isSo: { state, call in
                let data = state.string("local.data_dir")
                return call.flag("undo") ? data == "initialised" : call.flag("apply") && data == "recovered"
            },
            undo: { $0.flag("apply") ? $0.other("raft.recover", [("undo", .bool(true))]) : nil }),
    ]
}

extension StatePlace {
    fileprivate func hasPrimary(askedFor call: OperationInvocation) -> Bool {
        guard let site = call.text("site"), call.target == nil else { return isPrimary(call.target) }
        return node(string("primary.name"))?.string("site") == site && isPrimary(string("primary.name"))
    }

    fileprivate func isPrimary(_ name: String?) -> Bool {
        name != nil && string("primary.name") == name && isTrue("primary.accepting_writes") && isFalse("split_brain")
    }
}
