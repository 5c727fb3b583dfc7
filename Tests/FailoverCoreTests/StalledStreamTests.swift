import ClusterModel
import FailoverCore
import Testing

/// When a replica whose link is cut at time 0 leaves the synchronous set. `synchronous.degrade_after` is 3 s.
@Suite struct StalledStreamTests {
    @Test(arguments: [(1500, 1600), (1600, 1500), (2900, 9000), (9000, 2900)] as [(Int64, Int64)])
    func `SE14 the timeout counts from the stall, whichever end notices it first`(primaryAt: Int64, replicaAt: Int64) {
        #expect(removalTime(primaryNoticesAt: primaryAt, replicaNoticesAt: replicaAt) == 3000)
    }

    @Test func `SE7 a replica that has confirmed all WAL gets the whole timeout`() {
        #expect(removalTime(primaryNoticesAt: 1500, replicaNoticesAt: 1600, confirmed: 900) == 4500)
    }

    @Test func `SE7 without sites the timeout counts from the end of the stream`() {
        #expect(removalTime(primaryNoticesAt: 1500, replicaNoticesAt: 1600, site: nil) == 4500)
    }

    private func removalTime(primaryNoticesAt: Int64, replicaNoticesAt: Int64, confirmed: UInt64 = 800, site: String? = "east") -> Int64? {
        let bench = PolicyBench()
        let primary = name("a")
        bench.cluster.state.nodes[primary]?.site = site
        bench.reports[primary]?.site = site
        bench.reports[primary]?.facts?.server?.replicas[1].flushLSN = LSN(confirmed)
        while bench.now < 10_000 {
            if bench.now == primaryNoticesAt { bench.reports[primary]?.facts?.server?.replicas.removeLast() }
            if bench.now == replicaNoticesAt { bench.set("c", .catchingUp, lsn: confirmed) }
            bench.renew()
            bench.step()
            if bench.cluster.state.synchronous.current?.members.map(\.node) == [name("b")] { return bench.now }
            bench.wait(100)
        }
        return nil
    }
}
