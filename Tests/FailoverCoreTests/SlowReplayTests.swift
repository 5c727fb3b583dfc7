import ClusterModel
import FailoverCore
import Testing

/// A replica that has much to replay delays neither a switchover's writes nor a failover's (SW7, SE18, SE19).
@Suite struct SlowReplayTests {
    private let end: UInt64 = 100 << 20

    // MARK: Switchover

    @Test func `SW7 the primary serves until the target has replayed`() {
        let bench = switching()
        lag(bench, "b", megabytes: 60)
        for _ in 0..<30 { #expect(second(bench).command == nil) }
        #expect(bench.policy.explanation.contains("SW7"))
        lag(bench, "b", megabytes: 0)
        #expect(bench.step().advancedTo == .hold)
    }

    @Test func `SW7 a switchover waits while its target gains, and gives up when it does not`() {
        let bench = switching()
        for left in stride(from: UInt64(90), to: 10, by: -1) {
            lag(bench, "b", megabytes: left)
            #expect(second(bench).command == nil)
        }
        let results = (0..<61).compactMap { _ in bench.operation == nil ? nil : second(bench).finished }
        #expect(results == [.failed])
        #expect(bench.primary?.node == name("a") && bench.primary?.phase == .serving)
    }

    @Test func `SW7 a target that falls behind in the hold ends the switchover before the stop`() {
        let bench = switching()
        #expect(bench.step().advancedTo == .hold)
        lag(bench, "b", megabytes: 20)
        #expect(second(bench).command == nil, "a stall of a moment only delays the stop")
        #expect(second(bench).finished == .failed)
    }

    @Test func `SW7 a moment of lag after a long preparation does not end the switchover`() {
        let bench = switching()
        for elapsed in 0..<90 {
            var preparation = SwitchoverStage.Preparation()
            preparation.progressSeconds = elapsed
            bench.reports[name("b")]?.proxy = ProxyReport(stage: nil, movesSessions: true)
            bench.reports[name("b")]?.proxy?.note(SwitchoverStage(id: "sw", isDrained: false, preparation: preparation))
            lag(bench, "b", megabytes: elapsed == 80 ? 20 : 0)
            #expect(second(bench).command == nil)
        }
    }

    @Test(arguments: [(UInt64(0), ["c"]), (UInt64(60), ["a", "c"])])
    func `SE8 commits also wait for the old primary if the other replica cannot stream at once`(backlog: UInt64, members: [String]) throws {
        let bench = switching()
        lag(bench, "c", megabytes: backlog)
        bench.step()
        _ = bench.decide()
        #expect(second(bench).advancedTo == .stop)
        bench.set("a", .stopped, lsn: end)
        bench.cluster.release(.cleanStop)
        let assigned = try #require(bench.step().assigned)
        #expect(assigned.rule.members.map(\.node.rawValue).sorted() == members && assigned.rule.required == 1)
    }

    @Test func `SW7 a long checkpoint is repeated, and so is one that has become old`() {
        let bench = AgentBench("a")
        let cluster = StateBench.serving()
        cluster.must(.startOperation(operation("sw", .switchover, from: "a", to: "b", fromToken: 1, ballot: 2, automatic: false)))
        bench.context.state = cluster.state
        bench.order(.restartInPlace(FencingToken(1)))
        func checkpoint(milliseconds: Int64) -> Bool {
            guard bench.evaluate().contains(.act(.checkpoint)) else { return false }
            bench.begin(.checkpoint)
            bench.wait(milliseconds)
            bench.finish(.checkpoint, .done)
            return true
        }
        #expect(checkpoint(milliseconds: 9000) && bench.ownReport.directiveResults.isEmpty)
        #expect(checkpoint(milliseconds: 100) && bench.ownReport.directiveResults.count == 1)
        #expect(!checkpoint(milliseconds: 100))
        bench.wait(5000)
        #expect(checkpoint(milliseconds: 100))
    }

    // MARK: Crash

    @Test(arguments: ["b", "c"]) func `DE1 a crashed primary restarts until the replicas could commit at once`(slow: String) {
        let bench = serving()
        lag(bench, slow, megabytes: 60)
        bench.set("a", .crashed, lsn: end)
        #expect(bench.decide().orders == [name("a"): .restartInPlace(FencingToken(1))])
        bench.set("a", .silentServer)
        #expect(second(bench).started == nil)
        lag(bench, slow, megabytes: 0)
        #expect(second(bench).started?.kind == .failover)
    }

    @Test func `DE1 a primary that has recovered first stays`() {
        let bench = serving()
        lag(bench, "b", megabytes: 60)
        bench.set("a", .crashed, lsn: end)
        _ = bench.decide()
        bench.set("a", .primary, lsn: end)
        _ = bench.decide()
        lag(bench, "b", megabytes: 0)
        #expect(second(bench).started == nil)
    }

    @Test(arguments: [false, true]) func `DE1 a crashed primary reads its WAL only if it may be replaced`(isReplicaSlow: Bool) {
        let bench = AgentBench("a")
        bench.context.state = StateBench.synchronous().state
        bench.stopped(at(2, end), wasStandby: false, guardState: .armed, token: 1)
        bench.context.guardStatus?.lastExit = PostmasterExit(cause: .unexpected, waitStatus: 9)
        var replica = report("b", .replica, lsn: end)
        replica.facts?.server?.replayedLSN = LSN(isReplicaSlow ? 0 : end)
        bench.context.leaderReport = ClusterReport(
            term: 1, sequence: 1, items: [.init(report: replica, ageMilliseconds: 0)], orders: [:], peers: [], votersReachable: 3,
            splitBrain: false)
        #expect(bench.evaluate().contains(.act(.inspectStopped)) == !isReplicaSlow)
    }

    @Test func `D23 a replica is prompted once to connect to a primary that has restarted`() {
        let bench = AgentBench("c")
        bench.bServesTimeline3(fork: 900)
        for _ in 0..<3 { bench.turn() }
        bench.context.facts?.server?.receiver = nil
        #expect(!bench.evaluate().contains(.order(.reload)))
        bench.context.leaderReport?.items[0].report.guardStatus?.postmasterPID = 4711
        #expect(bench.evaluate().contains(.order(.reload)))
        #expect(!bench.evaluate().contains(.order(.reload)))
    }

    // MARK: Failover

    @Test func `SE19 the faster replica fetches what it lacks, and is promoted`() throws {
        let bench = failingOver()
        let decision = bench.decide()
        #expect(decision.assigned == nil && decision.pledgeBallot == FencingToken(2))
        #expect(decision.fetch == WALFetch(node: name("c"), source: name("b"), position: at(2, end)))
        pledge(bench, "c", lsn: end, replayed: end)
        let assigned = try #require(bench.step().assigned)
        #expect(assigned.node == name("c") && assigned.certificate?.provenZero == true)
    }

    @Test func `SE8 a backlog that only the pledge shows lists the stopped primary too`() throws {
        let bench = serving()
        bench.set("c", .replica, lsn: 40 << 20)
        bench.set("a", .crashed, lsn: end)
        bench.step()
        bench.cluster.release()
        _ = bench.decide()
        bench.pledge("a", at(2, end), stopped: true)
        pledge(bench, "b", lsn: end, replayed: end)
        pledge(bench, "c", lsn: end, replayed: 40 << 20)
        let assigned = try #require(bench.step().assigned)
        #expect(assigned.node == name("b") && assigned.rule.members.map(\.node.rawValue).sorted() == ["a", "c"])
    }

    @Test func `SE19 a fetch that fails leaves the slow replica, although others have seen the fast one advance`() {
        let bench = failingOver()
        _ = bench.decide()
        pledge(bench, "b", lsn: end, replayed: 40 << 20, known: KnownPosition(dataID: dataOf("c"), position: at(2, end - 100)))
        bench.wait(4999)
        #expect(bench.decide().assigned == nil)
        bench.wait(1)
        #expect(bench.decide().assigned?.node == name("b"))
    }

    @Test func `SE19 reverted data fetches nothing, since it would then vouch for what it has lost (SE12)`() {
        let bench = failingOver()
        bench.pledge("a", at(2, end), stopped: true)
        pledge(bench, "b", lsn: end, replayed: 40 << 20, known: KnownPosition(dataID: dataOf("c"), position: at(2, end - 100)))
        let decision = bench.decide()
        #expect(decision.fetch == nil && decision.assigned?.node == name("b"))
    }

    @Test func `SE19 a node that fetches answers only after its receiver has stopped again (SE3)`() throws {
        let bench = AgentBench("c")
        bench.context.pledgedBallot = FencingToken(2)
        bench.agent.received(pledgeRequest: FencingToken(2), fetch: WALFetch(node: name("c"), source: name("b"), position: at(2, 950)))
        for _ in 0..<3 { bench.turn() }
        guard case .applySettings(let fetching)? = bench.jobs.first else { throw BastionError(.failed, "it does not fetch") }
        #expect(fetching.upstream?.node == name("b") && bench.jobs.count == 1 && bench.pledges.isEmpty)
        bench.context.facts?.server?.receivedLSN = LSN(950)
        guard case .stopReceiver? = bench.action(in: bench.evaluate()) else { throw BastionError(.failed, "its receiver goes on") }
        #expect(bench.pledges.isEmpty)
    }

    @Test func `SE18 a replica reports its speed only while it does not keep up`() {
        let bench = AgentBench("b")
        func speed(received: UInt64, replayed: UInt64) -> UInt64? {
            bench.context.facts?.server?.receivedLSN = LSN(received << 20)
            bench.context.facts?.server?.replayedLSN = LSN(replayed << 20)
            bench.wait(750)
            bench.evaluate()
            return bench.ownReport.replayBytesPerSecond
        }
        #expect(speed(received: 10, replayed: 5) == nil)
        #expect(speed(received: 60, replayed: 20) == nil, "it has replayed all that was waiting")
        #expect(speed(received: 60, replayed: 22) == 2 << 20)
        #expect(speed(received: 60, replayed: 60) == nil)
    }

    // MARK: Benches

    private func serving() -> PolicyBench {
        let bench = PolicyBench()
        bench.set("a", .primary, lsn: end)
        for node in ["b", "c"] { bench.set(node, .replica, lsn: end) }
        return bench
    }

    private func switching() -> PolicyBench {
        let bench = serving()
        bench.cluster.must(.startOperation(operation("sw", .switchover, from: "a", to: "b", fromToken: 1, ballot: 2, automatic: false)))
        bench.reports[name("a")]?.directiveResults = ["sw-checkpoint-1": nil]
        return bench
    }

    /// `b` has the most WAL, and 60 s to replay.
    private func failingOver() -> PolicyBench {
        let bench = serving()
        bench.set("c", .replica, lsn: end - 4000)
        lag(bench, "b", megabytes: 60)
        bench.silent = [name("a")]
        _ = bench.decide()
        bench.wait(3090)
        bench.step()
        _ = bench.decide()
        pledge(bench, "b", lsn: end, replayed: 40 << 20)
        pledge(bench, "c", lsn: end - 4000, replayed: end - 4000)
        return bench
    }

    /// It replays 1 MiB a second.
    private func lag(_ bench: PolicyBench, _ node: String, megabytes: UInt64) {
        bench.reports[name(node)]?.facts?.server?.replayedLSN = LSN(end - megabytes << 20)
        bench.reports[name(node)]?.replayBytesPerSecond = megabytes == 0 ? nil : 1 << 20
    }

    private func pledge(_ bench: PolicyBench, _ node: String, lsn: UInt64, replayed: UInt64, known: KnownPosition? = nil) {
        var pledge = answer(node, at(2, lsn), stopped: false, ballot: 2)
        (pledge.replayed, pledge.knownPositions) = (LSN(replayed), known.map { [$0] })
        bench.policy.receive(pledge, now: stamp(bench.now))
    }

    private func second(_ bench: PolicyBench) -> PolicyDecision {
        bench.wait(1000)
        bench.renew()
        return bench.step()
    }
}
