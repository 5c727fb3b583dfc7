import ClusterModel
import FailoverCore
import Testing

/// Whom a failover appoints when several could be, and how long it waits for a better one (SE6).
@Suite struct NextPrimaryTests {
    @Test func `replicas that run are waited for while only the stopped server has answered (SE6)`() throws {
        let bench = PolicyBench()
        bench.cluster.failover(released: true)
        bench.set("a", .crashed, lsn: 950)
        _ = bench.decide()
        bench.pledge("a", at(2, 950), stopped: true)
        #expect(bench.decide().assigned == nil)
        bench.wait(4999)
        #expect(bench.decide().assigned == nil, "b and c run")
        bench.pledge("b", at(2, 949))
        bench.pledge("c", at(2, 940))
        let assigned = try #require(bench.decide().assigned)
        #expect(assigned.node == name("b") && assigned.certificate?.provenZero == true)
        let alone = PolicyBench()
        alone.cluster.failover(released: true)
        alone.set("a", .crashed, lsn: 950)
        _ = alone.decide()
        alone.pledge("a", at(2, 950), stopped: true)
        _ = alone.decide()
        alone.wait(5000)
        #expect(alone.decide().assigned?.node == name("a"), "the wait has an end")
    }

    @Test func `a primary that was stopped for its disk is not appointed again on it (DE4)`() throws {
        let bench = PolicyBench()
        bench.reports[name("a")]?.facts?.storage = .stalled
        _ = bench.decide()
        bench.wait(8000)
        bench.renew()
        #expect(bench.step().rules.contains("DE4"))
        // Once it is stopped nothing is known of its disk any more.
        bench.set("a", .stopped, lsn: 950)
        bench.cluster.release(.cleanStop)
        _ = bench.decide()
        bench.pledge("a", at(2, 950), stopped: true)
        for node in ["b", "c"] { bench.pledge(node, at(2, 950)) }
        let decision = bench.decide()
        #expect(decision.assigned?.node == name("b"))
        #expect(decision.notChosen.first?.reason == "DE4: its disk or server failed recently")
    }

    @Test func `a failover that a person asks for never ends with the same primary while another node can be (SE6)`() throws {
        let bench = PolicyBench()
        bench.cluster.failover(released: true, automatic: false)
        bench.set("a", .stopped, lsn: 950)
        _ = bench.decide()
        bench.pledge("a", at(2, 950), stopped: true)
        #expect(bench.decide().assigned == nil)
        bench.wait(6000)
        #expect(bench.decide().assigned == nil)
        #expect(bench.policy.explanation.contains("a: SE6: it is to be replaced"))
        for node in ["b", "c"] { bench.pledge(node, at(2, 950)) }
        #expect(bench.decide().assigned?.node == name("b"))
    }

    @Test func `after a promotion that was given up the remaining nodes prove what they have (SE10, SE4)`() throws {
        let bench = PolicyBench()
        bench.silent = [name("a")]
        _ = bench.decide()
        bench.wait(3090)
        bench.step()
        _ = bench.decide()
        for node in ["b", "c"] { bench.pledge(node, at(2, 950)) }
        bench.step()
        // "b" began timeline 3, and its guard ended it before anybody heard of it; "a" stays away.
        bench.cluster.release(.fenced)
        #expect(bench.step().abandoned == FencingToken(2))
        bench.set("b", .stopped, lsn: 990, timeline: 3, token: 2)
        _ = bench.decide()
        var given = answer("b", at(3, 990), stopped: true, ballot: 3)
        given.history = [switched(2, at: 950)]
        bench.policy.receive(given, now: stamp(bench.now))
        bench.pledge("c", at(2, 950))
        let assigned = try #require(bench.decide().assigned)
        #expect(assigned.node == name("c") && assigned.certificate?.provenZero == true)
    }

    @Test func `a new leader knows as well why the old primary was left, and takes a small loss that is allowed instead (DE4)`() throws {
        let bench = PolicyBench(StateBench.serving())
        bench.cluster.must(.setSyncPolicy(mode: .off, wanted: 1))
        bench.reports[name("a")]?.facts?.storage = .stalled
        _ = bench.decide()
        bench.wait(8000)
        bench.renew()
        let start = bench.decide()
        let command = try #require(start.command)
        let entry = ClusterEntry(actor: "policy", proposedTerm: 1, wallTime: 1, rules: start.rules, command: command)
        #expect(bench.cluster.state.apply(entry, term: 1) == .applied)
        bench.policy = FailoverPolicy(settings: PolicySettings())
        bench.set("a", .stopped, lsn: 950)
        bench.cluster.release(.cleanStop)
        _ = bench.decide()
        bench.pledge("a", at(2, 950), stopped: true)
        for node in ["b", "c"] { bench.pledge(node, at(2, 940)) }
        let assigned = try #require(bench.decide().assigned)
        #expect(assigned.node == name("b") && assigned.certificate?.bytesMax == 10)
    }
}
