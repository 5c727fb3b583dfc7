import ClusterModel
import Operations
import Runbooks
import Testing

/// What previews say about the guarantees that an operation weakens.
@Suite struct WeakerGuaranteeTests {
    private func effects(_ operation: String, _ input: JSONValue, node3IsLost: Bool = false, mode: String = "quorum") throws -> [String] {
        var state = SimulatedState(try BuiltinState.healthy.document())
        state["synchronous.mode"] = .string(mode)
        if node3IsLost { state.setNode("node3", [("streaming", .null), ("raft.reachable", .bool(false))]) }
        state.refreshMembership()
        return WeakerGuarantee.of(operation: operation, input: input, state: state.document).map(\.effect)
    }

    @Test func `removing a lost node leaves no spare voter, but commits stay synchronous`() throws {
        #expect(try effects("peer.remove", ["name": "node3"], node3IsLost: true) == ["the loss of one more voter stops the cluster"])
    }

    @Test func `a clone of one of two replicas weakens nothing`() throws { #expect(try effects("node.reinit", ["node": "node2"]) == []) }

    @Test(arguments: [("quorum", ["commits are on the primary's disk only"]), ("strict", ["commits block"]), ("off", [])])
    func `the last replica takes synchronous commits and the failover with it`(mode: String, durability: [String]) throws {
        #expect(try effects("node.reinit", ["node": "node2"], node3IsLost: true, mode: mode) == durability + ["no replica can take over"])
    }

    @Test func `a tag affects only its own guarantee`() throws {
        let input: JSONValue = ["node": "node2", "tags": .array(["nofailover=true"])]
        #expect(try effects("node.tag", input, node3IsLost: true) == ["no replica can take over"])
    }

    @Test func `a reboot of a second voter is named as the end of the quorum`() throws {
        #expect(try effects("machine.reboot", ["node": "node2"], node3IsLost: true).first == "no majority of the voters is left")
    }
}
