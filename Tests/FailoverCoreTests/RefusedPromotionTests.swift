import ClusterModel
import FailoverCore
import Testing

/// `hooks.before_promotion` may take long, and may refuse again and again.
@Suite struct RefusedPromotionTests {
    @Test func `SE10 the time of the hook does not count toward the promotion's timeout`() {
        let bench = PolicyBench()
        bench.cluster.failover(released: true)
        bench.cluster.must(.assignPrimary(assignment(2, "b", timeline: 3, parent: 2, .released, operation: "op")))
        bench.set("a", .stopped)
        bench.reports[name("b")]?.awaitsPromotionHook = true
        for _ in 0..<3 {
            #expect(bench.decide().abandoned == nil)
            bench.wait(20_000)
        }
        bench.reports[name("b")]?.awaitsPromotionHook = nil
        #expect(bench.decide().abandoned == FencingToken(2))
    }

    @Test func `AG18 the lineage outlasts any number of abandoned promotions`() {
        let bench = StateBench.serving()
        bench.must(.finalizeUpgrade(level: FeatureLevel.keptTimelines))
        bench.failover(released: true)
        for token in 2..<UInt64(ClusterState.Caps.timelines + 10) {
            bench.must(.assignPrimary(assignment(token, "b", timeline: UInt32(token + 1), parent: 2, .expired, operation: "op")))
            bench.must(.abandonAssignment(token: FencingToken(token), reason: "the hook refused"))
        }
        #expect(bench.state.timelines.count == ClusterState.Caps.timelines)
        #expect(bench.state.servedLineage?.links.last?.timeline == TimelineID(2))
    }
}
