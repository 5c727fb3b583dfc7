import ClusterModel
import FailoverCore
import Testing

/// DE2 to DE6: a failover needs evidence that another node is better off now.
@Suite struct NeedlessFailoverTests {
    private let bench = PolicyBench()

    /// Decides every 100 ms. - Returns: the milliseconds until a failover starts; nil if none does.
    private func failoverTime(within limit: Int64, renewing: Bool = true) -> Int64? {
        for elapsed in stride(from: 0, through: limit, by: 100) {
            if renewing { bench.renew() }
            if bench.decide().started != nil { return elapsed }
            bench.wait(100)
        }
        return nil
    }

    private func setStorage(_ storage: StorageHealth, on nodes: String...) {
        for node in nodes { bench.reports[name(node)]?.facts?.storage = storage }
    }

    private func suspendPrimary() {
        bench.set("a", .silentServer)
        bench.reports[name("a")]?.guardStatus?.suspension = GuardSuspension(since: stamp(0), isConfirmed: true)
    }

    @Test(arguments: [(10, 8000), (5, 3000), (45, 43_000)])
    func `DE4: a stall counts after disk_stall_timeout, of which 2 s have passed when it is reported`(timeout: Int, expected: Int64) {
        bench.policy.settings.diskStallTimeout = .seconds(timeout)
        // A server that waits for its disk also looks hung.
        bench.set("a", .silentServer)
        bench.reports[name("a")]?.facts?.stillMilliseconds = 2700
        setStorage(.stalled, on: "a")
        #expect(failoverTime(within: 60_000) == expected)
    }

    @Test func `DE5, DE6: a full disk starts no failover, and an I/O error starts one at once`() {
        setStorage(.full, on: "a")
        #expect(failoverTime(within: 60_000) == nil)
        setStorage(.broken, on: "a")
        #expect(failoverTime(within: 60_000) == 0)
    }

    @Test func `D64: a stall that all nodes share starts none, even if the others report its end first`() {
        setStorage(.stalled, on: "a", "b", "c")
        #expect(failoverTime(within: 60_000) == nil)
        #expect(bench.policy.explanation == "DE4: the disk of \"a\" stalls, but no other node is better off")
        setStorage(.healthy, on: "b", "c")
        #expect(failoverTime(within: 500) == nil)
        setStorage(.healthy, on: "a")
        #expect(failoverTime(within: 60_000) == nil)
    }

    @Test func `D64: a stall that goes on only on the primary starts one`() {
        setStorage(.stalled, on: "a", "b", "c")
        #expect(failoverTime(within: 20_000) == nil)
        setStorage(.healthy, on: "b")
        #expect(failoverTime(within: 60_000) == 900)
    }

    @Test func `DE3: a replica whose own check is overdue is no evidence`() {
        for node in ["b", "c"] { bench.reports[name(node)]?.isCheckOverdue = true }
        bench.reports[name("a")]?.facts?.server = nil
        bench.reports[name("a")]?.facts?.stillMilliseconds = 2700
        #expect(failoverTime(within: 10_000) == nil)
        bench.reports[name("b")]?.isCheckOverdue = nil
        #expect(failoverTime(within: 10_000) == 900)
    }

    @Test func `DE2: no failover starts while no node could be proven, until the primary can no longer resume`() {
        bench.silent = [name("a"), name("c")]
        #expect(failoverTime(within: 63_000, renewing: false) == nil)
        #expect(bench.policy.explanation.hasSuffix("1 of 2 synchronous standbys do not report (k = 1); waiting for the primary to return"))
        #expect(failoverTime(within: 1000, renewing: false) == 0)
    }

    @Test func `DE2: a replica that returns with the primary starts none, and one that returns alone does`() {
        bench.silent = [name("a"), name("b"), name("c")]
        #expect(failoverTime(within: 10_000, renewing: false) == nil)
        bench.silent = [name("a")]
        #expect(failoverTime(within: 500, renewing: false) == nil)
        #expect(failoverTime(within: 1000, renewing: false) == 300)
    }

    @Test func `PR7: a suspended primary whose requests arrive, and which gets no grant, is replaced after one lease`() {
        suspendPrimary()
        #expect(failoverTime(within: 60_000) == 3000)
    }

    @Test func `SE7: replicas are not dropped for the time in which the primary fed nobody`() {
        bench.cluster.must(.setSyncPolicy(mode: .quorum, wanted: 1))
        bench.reports[name("a")]?.facts?.server?.replicas = []
        setStorage(.stalled, on: "a")
        for _ in 0..<10 {
            bench.renew()
            #expect(bench.decide().command == nil)
            bench.wait(500)
        }
        setStorage(.healthy, on: "a")
        #expect(bench.decide().command == nil)
        bench.wait(3000)
        bench.renew()
        guard case .beginSyncChange = bench.decide().command else {
            Issue.record("replicas that stay away were not dropped")
            return
        }
    }
}
