import ClusterModel
import Testing

@testable import FailoverCore

/// SW1: how long each WAL sender of the primary `a` may hold up its shutdown.
@Suite struct ShutdownPlanTests {
    private func plan(bench: PolicyBench, backlogOf lagging: String? = nil) throws -> ShutdownPlan {
        var server: ServerFacts = ServerFacts(versionNumber: 150_000, systemIdentifier: 1, isInRecovery: false, timeline: TimelineID(2))
        server.flushLSN = LSN(1 << 30)
        let cluster: ClusterID = try #require(bench.cluster.state.cluster?.id)
        server.replicas = ["barman", "capture", "b", "c"].enumerated().map { (index: Int, receiver: String) -> StreamingReplica in
            let application: String = index < 2 ? receiver : applicationName(cluster: cluster, node: name(receiver))
            var row: StreamingReplica = StreamingReplica(applicationName: application, state: "streaming", syncState: "async")
            row.writeLSN = receiver == lagging ? LSN(1 << 20) : LSN(1 << 30)
            row.sender = WALSenderFacts(pid: Int32(index), slot: index == 1 ? "orders" : nil, isLogical: index == 1)
            return row
        }
        let found: ShutdownPlan? = ShutdownPlan(state: bench.cluster.state, node: name("a"), server: server) { _ in nil }
        return try #require(found)
    }

    @Test func `a restart spares every member`() throws {
        let found: ShutdownPlan = try plan(bench: PolicyBench(), backlogOf: "c")
        #expect(found.senders.map(\.name) == ["b", "c", "\"barman\"", "\"capture\" (slot orders)"])
        #expect(found.senders.map(\.patienceMilliseconds) == [nil, nil, 550, 350])
        #expect(found.hurriesArchiver && !found.isHandover)
    }

    @Test(arguments: ["barman", "b", "c"])
    func `a switchover spares its target, and ends a sender with a backlog before the others`(lagging: String) throws {
        let bench: PolicyBench = PolicyBench()
        bench.cluster.must(.startOperation(operation("sw", .switchover, from: "a", to: "b", fromToken: 1, ballot: 2, automatic: false)))
        bench.cluster.must(.advanceOperation(id: "sw", from: .checkpoint, to: .hold, detail: ""))
        bench.cluster.must(.advanceOperation(id: "sw", from: .hold, to: .stop, detail: ""))
        let found: ShutdownPlan = try plan(bench: bench, backlogOf: lagging)
        let expected: [Int64?] = [nil, lagging == "c" ? 450 : 1000, lagging == "barman" ? 450 : 550, 350]
        #expect(found.senders.map(\.patienceMilliseconds) == expected)
        #expect(found.senders.map(\.isTarget) == [true, false, false, false])
        #expect(found.isHandover)
    }
}
