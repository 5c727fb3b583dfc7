import ClusterModel
import FailoverCore
import Testing

@Suite struct RemovedNodesTests {
    private func remove(_ node: String, from state: inout ClusterState, rule: String) throws -> NodeRecord {
        let record = try #require(state.nodes[name(node)])
        let entry = ClusterEntry(
            actor: "test", proposedTerm: 1, wallTime: 0, rules: [rule], command: .removeNode(name: record.name, memberID: record.memberID))
        #expect(state.apply(entry, term: 1) == .applied)
        return record
    }

    @Test func `RA11 a removed node is refused by its name and by its address, until it is added`() throws {
        var state = StateBench.serving().state
        var record = try remove("c", from: &state, rule: "RA11")
        let refusal = try #require(state.removed?.refusal(of: record.name, host: "elsewhere", port: 1))
        #expect(RemovedNodes.isRefusal(refusal) && refusal.hint?.contains("peer add c elsewhere:1") == true)
        #expect(state.removed?.refusal(of: name("d"), host: record.host, port: record.raftPort) != nil)
        #expect(state.removed?.refusal(of: name("d"), host: record.host, port: record.raftPort + 1) == nil)
        #expect(try ArchivedState(state).clusterState().removed == nil, "a member of version 1.2.0 has the same digest")
        record.memberID = member("c", life: 2)
        #expect(state.apply(ClusterEntry(actor: "test", proposedTerm: 1, wallTime: 0, command: .registerNode(record)), term: 1) == .applied)
        #expect(state.removed == nil)
    }

    @Test func `RA10 a wiped member may rejoin`() throws {
        var state = StateBench.serving().state
        _ = try remove("c", from: &state, rule: "RA10")
        #expect(state.removed == nil)
    }

    @Test(arguments: [RestoredFrom.Manner.restore, .recover])
    func `D68 a restore revives no named token`(manner: RestoredFrom.Manner) {
        let bench = StateBench.serving()
        bench.must(.createToken(TokenRecord(name: "deploy", role: .admin, digest: "abc", createdAt: 0, createdBy: "test")))
        let restored = bench.state.restored(
            on: name("a"), member: member("a", life: 2), newID: ClusterID(rawValue: 9), now: 0,
            archive: RestoredFrom(archiveID: "id", sha256: "", by: "test", manner: manner))
        #expect(restored.token(named: "deploy")?.digest == (manner == .restore ? TokenView.disabledFingerprint : "abc"))
    }
}
