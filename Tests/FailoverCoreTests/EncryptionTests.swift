import ClusterModel
import FailoverCore
import Testing

/// AG24: replication is encrypted step by step.
@Suite struct EncryptionTests {
    private func bench(proven: [String] = ["a", "b", "c"], encrypted: [String] = ["b", "c"]) -> PolicyBench {
        let cluster = StateBench.synchronous()
        cluster.must(.raiseFeatures(to: FeatureLevel.proof))
        let bench = PolicyBench(cluster)
        for node in ["a", "b", "c"] {
            var encryption = EncryptionFacts(isOn: true)
            encryption.isProven = proven.contains(node)
            bench.reports[name(node)]?.facts?.server?.encryption = encryption
        }
        show(encrypted, bench)
        return bench
    }

    /// The primary sees that these replicas use TLS.
    private func show(_ encrypted: [String], _ bench: PolicyBench) {
        let streams = bench.reports[name("a")]?.facts?.server?.replicas.map { replica in
            var replica = replica
            replica.isEncrypted = encrypted.contains { replica.applicationName == applicationNameOf($0) }
            return replica
        }
        bench.reports[name("a")]?.facts?.server?.replicas = streams ?? []
    }

    private func settle(_ bench: PolicyBench) { for _ in 0..<5 { bench.step() } }

    @Test func `first everybody insists on TLS, and only when all do the servers admit nothing else`() {
        let bench = bench(encrypted: ["b"])
        settle(bench)
        #expect(bench.cluster.state.encryption == .demanded)
        #expect(bench.cluster.state.endpoint(of: name("a"))?.demandsTLS == true)
        show(["b", "c"], bench)
        settle(bench)
        #expect(bench.cluster.state.encryption == .enforced)
        #expect(bench.cluster.state.decisions.filter { $0.kind == "replication.encryption" }.count == 2)
    }

    @Test func `one server whose TLS was not proven keeps everything as it was`() {
        let bench = bench(proven: ["a", "c"])
        settle(bench)
        #expect(bench.cluster.state.encryption == nil && bench.cluster.state.endpoint(of: name("a"))?.demandsTLS == nil)
    }

    @Test func `a stream of another program that is not encrypted is not cut off`() {
        let bench = bench()
        var other = StreamingReplica(applicationName: "archiver", state: "streaming", syncState: "async")
        other.isEncrypted = false
        bench.reports[name("a")]?.facts?.server?.replicas.append(other)
        settle(bench)
        #expect(bench.cluster.state.encryption == .demanded)
    }

    @Test(arguments: [false, true])
    func `when an operator turns TLS off or breaks it, that server is held out and the others keep it`(isOn: Bool) {
        let bench = bench()
        settle(bench)
        var broken = EncryptionFacts(isOn: isOn)
        broken.problem = isOn ? "certificate of an unknown kind" : nil
        bench.reports[name("b")]?.facts?.server?.encryption = broken
        settle(bench)
        bench.wait(10_000)
        bench.renew()
        settle(bench)
        #expect(bench.cluster.state.encryption == .enforced)
        #expect(bench.reports[name("b")]?.promotionObstacle(in: bench.cluster.state)?.contains("need TLS") == true)
        #expect(bench.reports[name("c")]?.promotionObstacle(in: bench.cluster.state) == nil)
    }

    @Test func `no step is taken while a server refuses logins, because the replicas could not connect again`() {
        let bench = bench()
        bench.reports[name("a")]?.facts?.loginRefusal = LoginRefusal(
            postmasterPID: 100, cause: .instance, reason: "no shared memory", count: 1, milliseconds: 0)
        settle(bench)
        #expect(bench.cluster.state.encryption == nil)
    }

    @Test func `no step is left out, and none is taken before the members have proven the secret`() {
        let bench = StateBench.serving()
        bench.refuses(.encryptReplication(.demanded), "AG24")
        bench.must(.raiseFeatures(to: FeatureLevel.proof))
        bench.refuses(.encryptReplication(.enforced), "AG24")
        bench.refuses(.encryptReplication(nil), "AG24")
        bench.must(.encryptReplication(.demanded))
        bench.must(.encryptReplication(.enforced))
        bench.must(.encryptReplication(nil))
    }
}
