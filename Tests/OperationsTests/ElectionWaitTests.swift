import ClusterModel
import Operations
import OperationsKit
import Testing

/// Its first view is that of an election; every later one is that of a healthy cluster.
private actor ElectingGateway: ClusterGateway {
    let phase = DaemonPhase.ready
    private let healthy = example()
    private var firstView: ClusterView?

    init(silenceMilliseconds: Int64?) { firstView = viewWithoutLeader(silenceMilliseconds: silenceMilliseconds) }

    func view() async -> ClusterView { firstView.take() ?? ExampleCluster.healthy }

    func submit(_ request: ClusterRequest, metadata: RequestMetadata, forward: Bool) async throws(BastionError) -> ClusterReply {
        try await healthy.submit(request, metadata: metadata, forward: forward)
    }

    func ask(_ node: NodeName, _ request: NodeRequest, metadata: RequestMetadata, limit: Duration) async throws(BastionError) -> NodeReply {
        try await healthy.ask(node, request, metadata: metadata, limit: limit)
    }

    nonisolated func views(minimumInterval: Duration) -> AsyncStream<ClusterView> { healthy.views(minimumInterval: minimumInterval) }
}

private func viewWithoutLeader(silenceMilliseconds: Int64?) -> ClusterView {
    var view = ExampleCluster.healthy
    view.raft.leader = nil
    view.raft.hasQuorum = false
    view.raft.votersReachable = 1
    view.raft.lastContactMilliseconds = silenceMilliseconds
    view.health.status = "no_quorum"
    return view
}

@Suite struct ElectionWaitTests {
    @Test(
        "RA17: an operation answers during a transfer of leadership as it does afterwards",
        arguments: [
            ("state.export", "{}"), ("status", "{}"), ("health", "{}"), ("leader", "{}"), ("doctor", "{}"), ("upgrade-check", "{}"),
            ("node.restart", #"{"node": "node2", "daemon": true}"#),
        ])
    func operationWaits(name: String, input: String) async throws {
        let operation = try #require(Catalogue.operation(named: name))
        let metadata = try context(example()).metadata
        func answer(from gateway: any ClusterGateway) async throws -> OperationEnvelope {
            let context = OperationContext(gateway: gateway, metadata: metadata, waitLimit: nil, dryRun: name == "node.restart")
            return await operation.answer(input: try InputValidation.parse(Array(input.utf8)), in: context)
        }
        let during = try await answer(from: ElectingGateway(silenceMilliseconds: 4))
        let afterwards = try await answer(from: example())
        #expect(during.error == nil)
        #expect(during.data == afterwards.data)
    }

    @Test("A node that has heard no leader recently does not wait", arguments: [nil, 2000, 60_000] as [Int64?])
    func lostQuorumIsReportedAtOnce(silenceMilliseconds: Int64?) async {
        let view = await ElectionWait.view(of: ElectingGateway(silenceMilliseconds: silenceMilliseconds))
        #expect(!view.raft.hasQuorum)
    }

    @Test("An election that does not end is reported after the timeout")
    func waitEnds() async {
        let stuck = viewWithoutLeader(silenceMilliseconds: 4)
        #expect(await ElectionWait.view(of: RecordedGateway(stuck), timeout: .milliseconds(10)) == stuck)
    }
}
