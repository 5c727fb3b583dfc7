import ClusterModel
import Operations
import OperationsKit
import Testing

/// A daemon that has just restarted. After the request it applies an earlier acquisition by the same run, and then the requested one.
private actor CatchingUpGateway: ClusterGateway {
    let phase = DaemonPhase.ready
    private var unapplied: [RunLock] = []
    private var current = ExampleCluster.healthy

    func view() async -> ClusterView {
        if !unapplied.isEmpty { current.locks = [unapplied.removeFirst()] }
        return current
    }

    func submit(_ request: ClusterRequest, metadata: RequestMetadata, forward: Bool) async throws(BastionError) -> ClusterReply {
        guard case .acquireLock(var requested) = request else { throw BastionError(.failed, "unexpected request") }
        var earlier = requested
        earlier.fencing = 40
        earlier.startedAt -= 250
        requested.fencing = 41
        unapplied = [earlier, requested]
        return ClusterReply(summary: "accepted")
    }

    func ask(_ node: NodeName, _ request: NodeRequest, metadata: RequestMetadata, limit: Duration) async throws(BastionError) -> NodeReply {
        throw BastionError(.failed, "unexpected request")
    }

    nonisolated func views(minimumInterval: Duration) -> AsyncStream<ClusterView> { AsyncStream { $0.finish() } }
}

@Suite struct RunLockOperationTests {
    @Test func `a node that is catching up answers with the fencing number of the requested lock`() async throws {
        let context = OperationContext(
            gateway: CatchingUpGateway(), metadata: try context(example()).metadata, waitLimit: nil, dryRun: false)
        let input = RunLockOperation.Input(runID: "r1", runbook: "patch", holder: "alice@node1", node: nil)
        #expect(try await RunLockOperation.perform(input, in: context).fencing == 41)
    }
}
