import ClusterModel
import Operations
import OperationsKit
import Testing

/// `resume --accept-primary node1`, just after the daemons have started.
@Suite struct AcceptPrimaryTests {
    private static let node1: NodeName = ExampleCluster.name("node1")

    private func hasReports(isUpgraded: Bool, after change: (inout ClusterView) -> Void) -> Bool {
        var view = ExampleCluster.healthy
        view.manuallyUpgradedNode = isUpgraded ? Self.node1 : nil
        change(&view)
        return ResumeOperation.hasReports(toAccept: Self.node1, in: view)
    }

    @Test func `AG27 a manual upgrade waits for every replica, whose server is stopped`() {
        #expect(hasReports(isUpgraded: true) { $0.nodes[2].lsn = nil })
        #expect(!hasReports(isUpgraded: true) { $0.nodes[2].systemIdentifier = nil })
        #expect(!hasReports(isUpgraded: true) { $0.nodes[2].state = "unreachable" })
    }

    @Test func `AG27 only the report of the named node rules out a manual upgrade`() {
        #expect(!hasReports(isUpgraded: false) { $0.raft.leader = nil })
        #expect(!hasReports(isUpgraded: false) { $0.nodes[0].systemIdentifier = nil })
        #expect(hasReports(isUpgraded: false) { $0.nodes[2].systemIdentifier = nil })
    }

    @Test(arguments: [true, false])
    func `D68 a restored cluster waits for every WAL position`(isKnown: Bool) {
        let hasReports = hasReports(isUpgraded: false) { view in
            view.barrier = BarrierView(nodes: [], waitSeconds: 0, claimedPrimary: nil, verified: [])
            if !isKnown { view.nodes[2].lsn = nil }
        }
        #expect(hasReports == isKnown)
    }

    @Test(arguments: [ExampleCluster.name("node3"), nil])
    func `AG27 the result says when no rollback is possible`(retained: NodeName?) async throws {
        let gateway = RecordedGateway(ExampleCluster.healthy) { _, view throws(BastionError) in
            view.postgresUpgrade = PostgresUpgrade(
                id: "op-1", from: 15, to: 18, mode: nil, primary: Self.node1, token: FencingToken(1), oldSystemIdentifier: 1)
            view.postgresUpgrade?.retained = retained
            return ClusterReply(summary: "accepted")
        }
        let answer = try await run("resume", #"{"accept_primary":"node1"}"#, on: gateway, wait: .seconds(5))
        let summary = try #require(try OperationEnvelope(parsing: answer.envelope).data?["summary"]?.string)
        #expect(summary.hasSuffix("the upgrade cannot be rolled back") == (retained == nil))
    }
}
