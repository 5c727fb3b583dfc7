import ClusterModel
import FailoverCore
import Testing

/// A cluster with a primary becomes a standby cluster. `a` serves timeline 2, and its WAL ends at 1000 when it is stopped.
@Suite struct DemotionTests {
    private let upstream: StandbyUpstream = StandbyUpstream(host: "green", port: 5434, slot: nil)

    @Test func `D37 the lease is released only when the other cluster has the last record, and then nobody is appointed`() throws {
        let bench = try stopped(answering: at(2, 999))
        #expect(bench.decide().orders.isEmpty && bench.decide().command == nil)
        bench.reports[name("a")]?.upstream = try identity(at(2, 1000))
        #expect(bench.decide().orders[name("a")] != nil && bench.decide().command == nil)
        bench.cluster.refuses(.demoteCluster(operationID: "down", end: at(2, 1000), divergence: nil), "LE8")
        bench.cluster.release(.cleanStop)
        let before: ClusterState = bench.cluster.state
        #expect(bench.step().command == .demoteCluster(operationID: "down", end: at(2, 1000), divergence: nil))
        #expect(bench.cluster.state.brokenInvariant(after: before) == nil)
        #expect(bench.cluster.state.isDemoted && bench.cluster.state.finished.last?.result == .succeeded)
        for _ in 0..<20 {
            bench.wait(5000)
            bench.step()
            #expect(bench.primary == nil && bench.operation == nil)
        }
    }

    @Test func `D40 without a confirmation the primary starts again under its lease`() throws {
        let bench = try stopped(answering: at(2, 999))
        _ = bench.decide()
        for _ in 0..<10 {
            bench.wait(1000)
            bench.renew()
        }
        #expect(bench.step().advancedTo == .undo)
        #expect(bench.decide().orders[name("a")] == .restartInPlace(FencingToken(1)))
        bench.set("a", .primary, lsn: 1000)
        #expect(bench.step().finished == .undone)
        #expect(!bench.cluster.state.isStandby)
    }

    @Test func `an answer from another address confirms nothing`() throws {
        let bench = try stopped(answering: at(2, 1000))
        bench.reports[name("a")]?.upstream?.endpoint.port = 1
        #expect(bench.decide().orders.isEmpty)
    }

    @Test func `PR1 the primary is not started again beside a cluster that was promoted too early`() throws {
        let bench = try stopped(answering: at(3, 2000), forkedAt: 990)
        bench.cluster.release(.cleanStop)
        bench.step()
        #expect(bench.cluster.state.finished.last?.result == .failed)
        #expect(bench.cluster.state.standby?.demotion?.divergedData == ["a", "b", "c"].map { dataOf($0) })
        let replica = AgentBench("b")
        replica.context.state = bench.cluster.state
        guard case .applySettings(let settings) = replica.action(in: replica.evaluate()) else {
            Issue.record("no settings are applied")
            return
        }
        #expect(settings.upstream == nil)
    }

    @Test func `diverged data has no lag`() throws {
        let diverged = try stopped(answering: at(3, 2000), forkedAt: 990)
        diverged.cluster.release(.cleanStop)
        diverged.step()
        func lag(in state: ClusterState) -> UInt64? {
            var timed = TimedReport(report: report("b", .replica, lsn: 1000), at: stamp(0))
            timed.report.upstreamEnd = LSN(1200)
            let view = RoutingView(
                state: state, reports: [name("b"): timed], me: name("b"), holdsLease: false, isCutOff: false, splitBrain: false,
                settings: PolicySettings(), now: stamp(0))
            return view.lagBytes(name("b"))
        }
        #expect(lag(in: try demoted().cluster.state) == 200)
        #expect(lag(in: diverged.cluster.state) == nil)
    }

    @Test func `DE2 a primary that is lost during the demotion is replaced`() throws {
        let bench = try stopped(answering: at(2, 999))
        bench.wait(4000)
        #expect(bench.step().started?.kind == .failover)
    }

    @Test func `LE8 a demoted cluster is promoted again with the next token, above the other cluster's timeline`() throws {
        let bench = try demoted()
        for node in ["a", "b", "c"] { bench.set(node, .catchingUp, lsn: 5000, timeline: 7) }
        bench.cluster.must(.startOperation(operation("up", .standbyPromote, fromToken: 0, ballot: 2, automatic: false)))
        #expect(bench.step().command == .setSystemIdentifier(systemID, timeline: TimelineID(7)))
        let assigned = try #require(bench.step().assigned)
        #expect(assigned.token == FencingToken(2) && assigned.basis == .released && assigned.timeline == TimelineID(8))
        #expect(!bench.cluster.state.isStandby)
    }

    @Test(arguments: [1000, 1100] as [UInt64])
    func `D42 the former primary follows only with the data that was confirmed`(end: UInt64) throws {
        let agent = AgentBench("a")
        agent.context.state = try demoted().cluster.state
        agent.stopped(at(2, end), wasStandby: false, guardState: .fenced, token: 1)
        for _ in 0..<4 { agent.turn() }
        #expect(agent.starts.contains(.startStandby) == (end == 1000))
    }

    @Test func `only a server with this cluster's history up to its end has everything`() throws {
        let own: [TimelineSwitch] = [TimelineSwitch(timeline: TimelineID(1), switchPoint: LSN(100))]
        func check(
            _ position: WALPosition, fork: UInt64? = nil, isFinal: Bool = true, _ change: (inout UpstreamIdentity) -> Void = { _ in }
        )
            throws -> UpstreamCheck?
        {
            var answer: UpstreamIdentity = try identity(position, forkedAt: fork)
            answer.history = own + answer.history
            change(&answer)
            return UpstreamVerdict(upstream: answer, end: at(2, 1 << 30), history: own, isFinal: isFinal, state: StateBench.serving().state)
                .objection?.check
        }
        let end: WALPosition = at(2, 1 << 30)
        #expect(try check(end) == nil)
        #expect(try check(at(2, 200)) == .caughtUp)
        #expect(try check(at(1, 90)) { $0.history = [] } == .caughtUp)
        #expect(try check(at(1, 110)) { $0.history = [] } == .notDiverged)
        #expect(try check(at(3, 1 << 31), fork: 1 << 30) == nil)
        #expect(try check(at(3, 1 << 31), fork: 1 << 30, isFinal: false) == .notDiverged, "the shutdown checkpoint is still to come")
        #expect(try check(end) { $0.history[0].switchPoint = LSN(90) } == .notDiverged, "another timeline with the same number")
        #expect(try check(end) { $0.isInRecovery = false } == .notDiverged)
        #expect(try check(end) { $0.systemIdentifier = 1 } == .usable)
        #expect(try check(end) { $0.memberName = applicationNameOf("b") } == .usable)
    }

    private var order: OperationRecord {
        var record: OperationRecord = operation("down", .standbyDemote, from: "a", fromToken: 1, ballot: 2, automatic: false)
        record.phase = .checkpoint
        record.demotion = DemotionOrder(upstream: upstream, acceptsDivergence: false)
        return record
    }

    private func identity(_ position: WALPosition, forkedAt fork: UInt64? = nil) throws -> UpstreamIdentity {
        var identity = UpstreamIdentity(endpoint: try #require(upstream.endpoint), systemIdentifier: systemID, position: position)
        identity.history = fork.map { [TimelineSwitch(timeline: TimelineID(2), switchPoint: LSN($0))] } ?? []
        identity.isInRecovery = fork == nil
        return identity
    }

    private func stopped(answering position: WALPosition, forkedAt fork: UInt64? = nil) throws -> PolicyBench {
        let bench = PolicyBench()
        bench.cluster.must(.startOperation(order))
        bench.reports[name("a")]?.directiveResults = ["down-checkpoint-1": nil]
        #expect(bench.step().advancedTo == .stop)
        bench.set("a", .stopped, lsn: 1000)
        bench.reports[name("a")]?.upstream = try identity(position, forkedAt: fork)
        return bench
    }

    private func demoted() throws -> PolicyBench {
        let bench = try stopped(answering: at(2, 1000))
        bench.cluster.release(.cleanStop)
        bench.step()
        return bench
    }
}
