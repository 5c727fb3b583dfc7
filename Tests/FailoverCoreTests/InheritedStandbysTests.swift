import ClusterModel
import Testing

@testable import FailoverCore

/// Decision 0056: commits keep waiting while a cluster is taken over from another HA manager.
@Suite struct InheritedStandbysTests {
    @Test func `the primary waits for the inherited standbys under both names until the cluster has a mode of its own`() throws {
        let bench = AgentBench("a")
        bench.context.state.synchronous.configured = .quorum
        bench.context.inheritedStandbys = InheritedStandbys(nodes: [name("Pg_2.dc")], required: 1)
        func names() -> String { bench.agent.settings(upstream: nil, bench.context).synchronousStandbyNames }
        let joined = applicationName(cluster: try #require(bench.context.state.cluster).id, node: name("Pg_2.dc"))
        #expect(names() == "ANY 1 (\"Pg_2.dc\", \"\(joined)\")")
        bench.context.state.synchronous.configured = .off
        #expect(names() == "", "the operator has turned it off")
        bench.context.state.synchronous.configured = .quorum
        bench.context.state.synchronous.mode = .quorum
        #expect(names() == "", "the cluster's own rule may degrade")
    }

    @Test(arguments: [([], nil), ([2], nil), ([2, 3], 2)] as [([Int], Int?)])
    func `the first rule waits until it is as strong as the inherited one`(replicas: [Int], required: Int?) {
        var state = Fixture.serving()
        state.synchronous.configured = .quorum
        state.synchronous.wanted = 2
        var settings = PolicySettings()
        settings.inheritedStandbys = InheritedStandbys(nodes: [Fixture.name(2), Fixture.name(3)], required: 2)
        let report = TimedReport(report: Fixture.primaryReport(1, end: 500, replicas: replicas), at: Fixture.stamp(0))
        let command = SynchronousPolicy.change(
            state: state, reports: [Fixture.name(1): report], lostSince: [:], settings: settings, now: Fixture.stamp(0))
        let rule: AckRule? = if case .beginSyncChange(_, _, _, let rule)? = command { rule } else { nil }
        #expect(rule?.required == required)
    }
}
