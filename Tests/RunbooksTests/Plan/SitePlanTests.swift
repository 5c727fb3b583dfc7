import ClusterModel
import Operations
import Runbooks
import Testing

/// Sites in a saved state: node1, the primary, and node2 are in east, and node3 is in west.
@Suite struct SitePlanTests {
    private func state(mode: String = "quorum", manual: [JSONValue] = []) throws -> SimulatedState {
        var state = SimulatedState(try BuiltinState.healthy.document())
        for (node, site) in [("node1", "east"), ("node2", "east"), ("node3", "west")] { state.setNode(node, [("site", .string(site))]) }
        state["primary.site"] = "east"
        state["site_policy"] = ["synchronous": "remote", "ranking": .array([]), "manual": .array(manual), "cascade": .bool(false)]
        state["synchronous.mode"] = .string(mode)
        state["synchronous.members"] = .array(["node3"])
        return state
    }

    private func judge(_ id: String, site: JSONValue, in state: SimulatedState) throws -> ConditionResult {
        try #require(NamedCheck.named(id)).judge(state.document, ["site": site])
    }

    @Test func `SE17 the site with the majority takes the quorum with it, but no commit`() throws {
        let quorum = try judge("site.keeps_quorum", site: .null, in: try state())
        #expect(quorum.status == .fail && quorum.message.contains("east has 2 of the 3 voters"))
        #expect(try judge("site.keeps_commits", site: .null, in: try state()).status == .pass)
        #expect(try judge("site.keeps_writes", site: "west", in: try state()).status == .pass)
        #expect(try judge("site.keeps_writes", site: "west", in: try state(mode: "strict")).status == .fail)
    }

    @Test func `a misspelled site fails, and a cluster without sites is unknown`() throws {
        #expect(try judge("site.keeps_commits", site: "wets", in: try state()).status == .fail)
        #expect(try judge("site.keeps_commits", site: .null, in: SimulatedState(try BuiltinState.healthy.document())).status == .unknown)
    }

    @Test func `SE15 a switchover stays in the site unless another is named, and commits then wait for the former one`() throws {
        var (staying, leaving) = (try state(manual: ["west"]), try state(manual: ["west"]))
        _ = try SimulatedOperation.of("switchover").perform(on: &staying, OperationInvocation("switchover", .object([]), runID: "r"))
        #expect(staying["primary.name"] == "node2" && staying["synchronous.members"] == .array(["node3"]))
        let call = OperationInvocation("switchover", ["site": "west"], runID: "r")
        _ = try SimulatedOperation.of("switchover").perform(on: &leaving, call)
        #expect(leaving["primary.site"] == "west" && leaving["synchronous.members"] == .array(["node1", "node2"]))
        #expect(try SimulatedOperation.of("switchover").perform(on: &leaving, call)["already_so"] == .bool(true))
    }

    @Test func `SE14 a preview names the last remote replica`() throws {
        func effects(_ node: JSONValue) throws -> [String] {
            WeakerGuarantee.of(operation: "node.reinit", input: ["node": node], state: try state().document).map(\.effect)
        }
        #expect(try effects("node3") == ["commits wait for no other site, so the loss of the primary's can lose some"])
        #expect(try effects("node2") == [])
    }
}
