import ClusterModel
import FailoverCore
import Testing

/// DE12: a server that refuses new sessions for a reason of its own.
@Suite struct RefusedLoginTests {
    private func refusal(_ cause: LoginRefusal.Cause = .instance, seconds: Int64 = 30, count: Int = 30, pid: Int32 = 100) -> LoginRefusal {
        LoginRefusal(postmasterPID: pid, cause: cause, reason: "no shared memory", count: count, milliseconds: seconds * 1000)
    }

    private func refusing(_ nodes: String..., with refusal: LoginRefusal, cluster: StateBench = .synchronous()) -> PolicyBench {
        let bench: PolicyBench = PolicyBench(cluster)
        for node in nodes { bench.reports[name(node)]?.facts?.loginRefusal = refusal }
        return bench
    }

    private func restarted(_ decision: PolicyDecision) -> NodeName? {
        guard case .publishDirective(let directive) = decision.command, directive.type == .restart else { return nil }
        return directive.targetNode
    }

    private func completeRestart(_ bench: PolicyBench) throws {
        let open: DirectiveRecord = try #require(bench.cluster.state.directives.last { $0.isOpen })
        bench.cluster.must(.completeDirective(id: open.id, status: .completed, error: nil))
    }

    @Test func `DE12 the primary is restarted in place, once, and the cause is recorded`() {
        let bench: PolicyBench = refusing("a", with: refusal())
        let decision: PolicyDecision = bench.step()
        #expect(restarted(decision) == name("a") && decision.rules == ["DE12"])
        #expect(decision.command?.restartReason == "\"a\" refuses new sessions: no shared memory")
        #expect(bench.cluster.state.directives.last?.params["pid"] == "100")
        #expect(bench.decide().command == nil)
        bench.set("a", .stopped)
        #expect(bench.decide().orders[name("a")] == .restartInPlace(FencingToken(1)))
    }

    @Test func `DE12 nothing happens for a short refusal, a stall between two failures, or an earlier postmaster's`() {
        let harmless: [LoginRefusal] = [
            refusal(seconds: 4), refusal(.resources, seconds: 29), refusal(.files, seconds: 14), refusal(count: 2), refusal(pid: 99),
        ]
        for each in harmless { #expect(refusing("a", "b", with: each).decide().command == nil, "\(each)") }
    }

    @Test func `DE12 a pause leaves it to the operator`() {
        let bench: PolicyBench = refusing("a", "b", with: refusal())
        bench.cluster.must(.pause(PauseRecord(id: "p", reason: "", by: "test", since: 0, durationMilliseconds: nil)))
        for _ in 0..<5 { bench.step() }
        #expect(bench.cluster.state.openRestarts.isEmpty && bench.operation == nil)
        #expect(bench.decide().refusal.hasSuffix("is paused; run `pgbastion node restart a`"))
    }

    @Test func `DE12 the primary is replaced when a restart has not helped`() throws {
        let bench: PolicyBench = refusing("a", with: refusal())
        bench.step()
        try completeRestart(bench)
        let decision: PolicyDecision = bench.decide()
        #expect(decision.started?.detail == "\"a\" refuses new sessions: no shared memory" && decision.rules == ["DE12", "DE3"])
    }

    @Test func `DE12 a primary that a restart would harm is replaced at once`() {
        #expect(refusing("a", with: refusal(.files)).decide().started?.kind == .failover)
        let bench: PolicyBench = refusing("a", with: refusal())
        bench.reports[name("a")]?.facts?.readiness = Readiness(problems: [
            .init(message: "typo", blocksRestart: true, blocksPromotion: true)
        ])
        #expect(bench.decide().started?.kind == .failover)
    }

    @Test func `DE12 no failover loses commits or unlogged data, or leads to a server with the same fault`() {
        let unlogged: PolicyBench = refusing("a", with: refusal(.files))
        unlogged.reports[name("a")]?.facts?.readiness = Readiness()
        unlogged.reports[name("a")]?.facts?.readiness?.unloggedRelations = ["cache"]
        let asynchronous: PolicyBench = refusing("a", with: refusal(.files), cluster: .serving())
        asynchronous.policy.settings.synchronousMode = .off
        let shared: PolicyBench = refusing("a", with: refusal(.files))
        for node in ["b", "c"] { shared.reports[name(node)]?.facts?.loginRefusal = refusal(.files, seconds: 0, count: 1) }
        for bench in [unlogged, asynchronous, shared] {
            for _ in 0..<5 { bench.step() }
            #expect(bench.operation == nil && bench.cluster.state.openRestarts.isEmpty)
            #expect(bench.decide().refusal.hasPrefix("DE12: "))
        }
    }

    @Test func `DE12 restarts are limited to three a day, and failovers to three an hour`() throws {
        let bench: PolicyBench = refusing("a", with: refusal())
        bench.cluster.state.finished += (1...3).map { operation("op\($0)", .failover, fromToken: 1, ballot: 2) }
        for _ in 1...3 {
            #expect(restarted(bench.step()) == name("a"))
            try completeRestart(bench)
        }
        #expect(bench.decide().refusal.contains("restarted 3 times within a day, and there were 3 failovers within an hour"))
        for index in bench.cluster.state.directives.indices { bench.cluster.state.directives[index].createdAt -= 90_000_000 }
        #expect(restarted(bench.decide()) == name("a"))
    }

    @Test func `DE12 replicas are restarted one at a time, and only when they can connect to the primary again`() throws {
        let bench: PolicyBench = refusing("b", "c", with: refusal())
        bench.reports[name("a")]?.facts?.loginRefusal = refusal(seconds: 0, count: 1)
        #expect(bench.decide().command == nil)
        bench.set("a", .primary)
        #expect(restarted(bench.step()) == name("b"))
        #expect(bench.decide().command == nil)
        bench.set("b", .replica)
        try completeRestart(bench)
        #expect(restarted(bench.decide()) == name("c"))
        bench.reports[name("c")]?.facts?.server?.isReplayPaused = true
        #expect(restarted(bench.decide()) == nil)
    }

    @Test func `DE12 such a replica is no candidate and gets no sessions`() {
        let bench: AgentBench = AgentBench("b")
        bench.context.facts?.loginRefusal = refusal()
        let own: NodeReport = bench.ownReport
        #expect(own.unfitToLead?.hasPrefix("DE12") == true && own.facts?.ignoresStop == false)
        let routing: RoutingView = RoutingView(
            state: bench.context.state, reports: [name("b"): TimedReport(report: own, at: stamp(0))], me: name("w"), holdsLease: false,
            isCutOff: false, splitBrain: false, settings: PolicySettings(), now: stamp(0))
        #expect(routing.reasonOutOfRotation(record("b")) == "takes no new connections")
        let shown: [String]? = own.facts?.shownReadiness(node: name("b"), isPrimary: false)?.problems.map(\.message)
        #expect(shown == ["a new session fails: no shared memory; run `pgbastion node restart b`"])
    }

    @Test func `AG22 a replica postpones its restart for larger settings while it could not connect again`() {
        let bench: AgentBench = AgentBench("b")
        bench.context.facts?.server?.insufficientSettings = ["max_connections"]
        func stops(whilePrimaryHas refusal: LoginRefusal?) -> Bool {
            var primary: NodeReport = report("a", .primary, lsn: 900)
            primary.facts?.loginRefusal = refusal
            bench.context.leaderReport = ClusterReport(
                term: 1, sequence: 1, items: [.init(report: primary, ageMilliseconds: 0)], orders: [:], peers: [], votersReachable: 3,
                splitBrain: false)
            return bench.evaluate().contains(.order(.stop(budgetMilliseconds: 3000)))
        }
        #expect(!stops(whilePrimaryHas: refusal(seconds: 0, count: 1)))
        #expect(stops(whilePrimaryHas: nil))
    }
}

extension ClusterState {
    fileprivate var openRestarts: [DirectiveRecord] { directives.filter { $0.isOpen && $0.type == .restart } }
}
