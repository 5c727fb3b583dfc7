import ClusterModel
import NodeCore
import RaftCore
import Testing

@testable import FailoverCore

/// Requests about single nodes, as their leader answers them.
@Suite struct NodeOrderRequestTests {
    @Test func `drain and undrain are replicated, and a repetition is so already (PX3)`() throws {
        let bench = try two()
        let drained = try #require(bench.ask("a", .drain(node: name("b"), timeoutSeconds: 2.5))).get()
        #expect(!drained.alreadySo)
        bench.run(until: { bench.state("b").nodes[name("b")]?.drained == true })
        #expect(bench.state("b").nodes[name("b")]?.drainMilliseconds == 2500)
        #expect(try #require(bench.ask("a", .drain(node: name("b"), timeoutSeconds: nil))).get().alreadySo)
        #expect(bench.view("b")?.node(name("b"))?.drained == true)
        #expect(!(try #require(bench.ask("a", .undrain(node: name("b")))).get().alreadySo))
        #expect(try #require(bench.ask("a", .undrain(node: name("b")))).get().alreadySo)
    }

    @Test func `orders to nodes that are unknown or have no data are refused with their reason`() throws {
        let bench = try two()
        for request: ClusterRequest in [
            .drain(node: name("x"), timeoutSeconds: nil), .fence(node: name("x")), .unfence(node: name("x")), .restart(node: name("x")),
            .releaseHold(node: name("x")), .cancelOperation(id: "op-9"), .cancelDirective(id: "d"),
        ] {
            #expect(failure(bench.ask("a", request))?.code == .notFound, "\(request)")
        }
        #expect(failure(bench.ask("a", .fence(node: name("b"))))?.checks.first?.id == "node.has_data")
        #expect(failure(bench.ask("a", .restart(node: name("b"))))?.checks.first?.id == "node.has_data")
        #expect(failure(bench.ask("a", .promoteStandby(maxLagBytes: nil)))?.checks.first?.id == "standby.ready")
        #expect(try #require(bench.ask("a", .releaseHold(node: name("b")))).get().alreadySo)
        #expect(try #require(bench.ask("a", .unfence(node: name("b")))).get().alreadySo)
    }

    @Test func `a plan has durations as they were given`() throws {
        let bench = try two()
        let plan = try #require(bench.ask("a", .drain(node: name("b"), timeoutSeconds: 90), rehearses: true)).get().plan
        #expect(plan?.steps.last == "let its sessions end for 90s, then close them")
        #expect(bench.state("a").nodes[name("b")]?.drained == false)
    }

    @Test func `a rehearsed change of settings shows every value before and after`() throws {
        let bench = try two()
        _ = try #require(bench.ask("a", .patchPostgresParameters(expectedVersion: nil, set: ["work_mem": "64MB"], unset: []))).get()
        let request = ClusterRequest.patchPostgresParameters(expectedVersion: nil, set: ["jit": "off"], unset: ["work_mem"])
        let plan = try #require(bench.ask("a", request, rehearses: true)).get().plan
        #expect(
            plan?.steps == ["jit: not managed -> off", "work_mem: 64MB -> not managed", "reload every node's PostgreSQL"])
        #expect(bench.state("a").postgresParameters?.values == ["work_mem": "64MB"])
        let stale = ClusterRequest.patchPostgresParameters(expectedVersion: 7, set: ["jit": "off"], unset: [])
        #expect(failure(bench.ask("a", stale, rehearses: true)) != nil, "what the state refuses is refused as well")
    }

    @Test func `a cluster is not demoted before its major upgrade is finalized (AG27)`() throws {
        var state: ClusterState = try TestNodes("a").state("a")
        state.postgresUpgrade = PostgresUpgrade(
            id: "up", from: 15, to: 17, mode: nil, primary: name("a"), token: FencingToken.never, oldSystemIdentifier: 1)
        state.postgresUpgrade?.phase = .upgraded
        state.nodes[name("a")]?.kind = .data
        let bench: TestNodes = try TestNodes(restored: state, on: "a")
        let request: ClusterRequest = .demoteToStandby(StandbyUpstream(host: "green", port: 5434, slot: nil))
        #expect(failure(bench.ask("a", request))?.checks.first?.id == "no_operation_in_progress")
    }

    @Test(arguments: [false, true]) func `a cluster is not demoted after an abandoned promotion (D37)`(hasServed: Bool) throws {
        var state: ClusterState = try TestNodes("a").state("a")
        let (token, timeline) = (FencingToken(2), TimelineID(2))
        state.nodes[name("a")]?.kind = .data
        state.paused = PauseRecord(id: "pause", reason: "cutover", by: "test", since: 0, durationMilliseconds: nil)
        (state.lastToken, state.lastTimeline) = (token, timeline)
        state.primary = PrimaryRecord(
            token: token, node: name("a"), memberID: try #require(state.nodes[name("a")]).memberID,
            guardIncarnation: GuardIncarnation(rawValue: 9), timeline: timeline, phase: .ended, basis: .expired,
            released: ReleaseEvidence(manner: hasServed ? .fenced : .failedPromotion, endOfWAL: nil))
        state.timelines = [TimelineRecord(token: token, timeline: timeline, parent: TimelineID(1), node: name("a"), reason: "", at: 0)]
        state.timelines[0].forkLSN = hasServed ? LSN(100) : nil
        let bench: TestNodes = try TestNodes(restored: state, on: "a")
        let refusal = try #require(failure(bench.ask("a", .demoteToStandby(StandbyUpstream(host: "green", port: 5434, slot: nil)))))
        #expect(refusal.message.contains("was abandoned") == !hasServed)
    }

    @Test func `a hold outside its limits is refused`() throws {
        let bench = try two()
        for seconds in [Double.nan, .infinity, -1, 0.5, 601, 1e300] {
            #expect(failure(bench.ask("a", .takeHold(seconds: seconds)))?.code == .invalidRequest)
        }
    }

    @Test func `a hold is taken only where the primary serves (4_8)`() throws {
        let bench = try two()
        for node in ["a", "b"] {
            #expect(failure(bench.ask(node, .takeHold(seconds: 60)))?.checks.first?.id == "node.is_primary")
        }
    }

    @Test func `a check that is overridden does not refuse a removal, an unsafe one says that it may be passed`() throws {
        let bench = try two()
        try bench.add("c")
        bench.cut = ["c"]
        bench.run(seconds: 3)
        let error = try #require(failure(bench.ask("a", .removePeer(name: name("b"), force: false))))
        #expect(error.checks.first?.id == "membership.removal_safe")
        #expect(error.checks.first?.overridable == true)
        #expect(error.hint?.contains("--override membership.removal_safe") == true)
    }

    private func two() throws -> TestNodes {
        let bench = try TestNodes("a")
        try bench.add("b")
        return bench
    }

    private func failure(_ result: Result<ClusterReply, BastionError>?) -> BastionError? {
        if case .failure(let error) = result { error } else { nil }
    }
}

extension ClusterView {
    fileprivate func node(_ name: NodeName) -> NodeView? { nodes.first { $0.name == name } }
}
