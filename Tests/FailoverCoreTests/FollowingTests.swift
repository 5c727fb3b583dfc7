import ClusterModel
import FailoverCore
import Testing

/// A node that should follow and does not: what the agent does about it, and what it says when it can do nothing.
@Suite struct FollowingTests {
    private func isStop(_ step: AgentStep) -> Bool { if case .order(.stop) = step { true } else { false } }

    private func obstacle(_ bench: AgentBench) -> String? { bench.ownReport.job.obstacle }

    /// `c` runs, and gets no WAL.
    private func idleReplica(end: UInt64 = 900) -> AgentBench {
        let bench = AgentBench("c")
        bench.bServesTimeline3(fork: 8000)
        var found = server(inRecovery: true, timeline: 2, lsn: end)
        found.primaryConninfoHost = bench.context.state.nodes[name("b")]?.endpoint.host
        found.primaryConninfoPort = bench.context.state.nodes[name("b")]?.endpoint.port
        bench.context.facts = facts("c", found)
        bench.context.guardStatus = status("c", .standby)
        return bench
    }

    @Test(arguments: [(UInt64(8000), UInt64(16 << 20), false), (8008, 16 << 20, true), (8000, 9000, true)])
    func `a replica that waits at the fork for the rest of a record has not diverged (AG18)`(
        replayed: UInt64, received: UInt64, isStopped: Bool
    ) {
        let bench = idleReplica(end: replayed)
        bench.context.facts?.server?.receivedLSN = LSN(received)
        var steps: [AgentStep] = []
        for _ in 0..<40 {
            let next = bench.evaluate()
            steps += next
            if let action = bench.action(in: next) {
                bench.begin(action)
                bench.finish(action, .done)
            }
        }
        #expect(steps.contains(where: isStop) == isStopped)
    }

    @Test(arguments: [(UInt64(9000), UInt32(2), true), (17 << 20, 2, false), (9000, 3, false)])
    func `the primary advances its WAL to where such a replica wants to stream from (AG18)`(
        end: UInt64, replicaTimeline: UInt32, advances: Bool
    ) {
        let bench = AgentBench("b")
        bench.bServesTimeline3(fork: 8000)
        bench.context.guardStatus = status("b", .primary, token: 2)
        bench.context.facts = facts("b", server(inRecovery: false, timeline: 3, lsn: end))
        var waiting = report("c", .primary, lsn: 8000, timeline: 2, token: 1)
        waiting.facts = facts("c", server(inRecovery: true, timeline: replicaTimeline, lsn: 8000))
        waiting.facts?.server?.receivedLSN = LSN(16 << 20)
        bench.context.leaderReport = ClusterReport(
            term: 1, sequence: 1, items: [.init(report: waiting, ageMilliseconds: 0)], orders: [:], peers: [], votersReachable: 3,
            splitBrain: false)
        for _ in 0..<10 {
            bench.turn()
            bench.context.facts?.server?.synchronousStandbyNames = bench.appliedSynchronousNames
        }
        #expect(bench.jobs.contains(.leaveGap) == advances)
    }

    @Test func `a rewind waits for the new primary's checkpoint (AG19, D44)`() {
        let bench = AgentBench("a")
        bench.bServesTimeline3(fork: 800)
        bench.bReports(end: 2000, checkpointOn: 2)
        bench.stopped(at(2, 900), wasStandby: false)
        for _ in 0..<5 { bench.turn() }
        #expect(bench.jobs == [.inspectStopped])
        bench.bReports(end: 2000)
        bench.turn()
        #expect(bench.jobs.contains { if case .rewind = $0 { true } else { false } })
    }

    @Test func `a replica whose WAL the primary has removed is copied, a few times a day and no more (AG8)`() {
        let bench = idleReplica()
        bench.bReports(end: 9000, oldestWAL: 4000)
        for copies in 1...3 {
            var steps: [AgentStep] = []
            for _ in 0..<200 where !steps.contains(where: isStop) {
                steps = bench.evaluate()
                if let action = bench.action(in: steps) {
                    bench.begin(action)
                    bench.finish(action, .done)
                }
            }
            #expect(steps.contains(where: isStop), "copy \(copies)")
            let running = bench.context
            bench.stopped(at(2, 900), wasStandby: true)
            bench.turn()
            #expect(bench.jobs.filter { if case .clone = $0 { true } else { false } }.count == copies)
            bench.context.guardStatus = running.guardStatus
            bench.context.facts = running.facts
        }
        for _ in 0..<400 {
            let steps = bench.evaluate()
            #expect(!steps.contains(where: isStop))
            if let action = bench.action(in: steps) {
                bench.begin(action)
                bench.finish(action, .done)
            }
        }
        #expect(obstacle(bench)?.contains("pgbastion node reinit c") == true)
    }

    @Test func `WAL that the primary has removed comes from the archive; without any for a minute the data are copied (AG11)`() {
        let bench = idleReplica()
        bench.context.facts?.restoresWAL = true
        bench.bReports(end: 9000, oldestWAL: 4000)
        var stoppedAfter: Int?
        for turn in 0..<600 where stoppedAfter == nil {
            let steps = bench.evaluate()
            if steps.contains(where: isStop) { stoppedAfter = turn }
            if let action = bench.action(in: steps) {
                bench.begin(action)
                bench.finish(action, .done)
            }
        }
        let asked = bench.jobs.compactMap { if case .applySettings(let settings) = $0 { settings } else { nil } }
        #expect(asked.last?.usesArchive == true && asked.last?.upstream != nil)
        #expect(stoppedAfter.map { $0 > 240 } == true, "not before a minute: \(stoppedAfter ?? 0)")
    }

    @Test func `data from a backup ask the archive until they stream, and no promotion does (SE8)`() {
        let bench = idleReplica()
        func applied() -> [ManagedSettings] {
            bench.jobs.compactMap { if case .applySettings(let settings) = $0 { settings } else { nil } }
        }
        bench.context.facts?.needsArchive = true
        bench.turn()
        #expect(applied().map(\.usesArchive) == [true])
        bench.context.facts?.needsArchive = nil
        bench.context.facts?.server?.receiver = ReceiverFacts(status: "streaming")
        bench.turn()
        #expect(applied().map(\.usesArchive) == [true, nil])
        bench.context.facts?.needsArchive = true
        bench.agent.received(pledgeRequest: FencingToken(9))
        bench.turn()
        let pledge = bench.jobs.compactMap { if case .stopReceiver(let settings) = $0 { settings } else { nil } }
        #expect(pledge.count == 1 && pledge[0].usesArchive == nil)
    }

    @Test func `a backup that cannot be restored is fetched again after longer and longer pauses, and status says why`() {
        let bench = AgentBench("a")
        bench.context.state.lastToken = .never
        bench.context.state.primary = nil
        bench.context.mayInitialise = true
        bench.context.guardStatus = status("a", .empty, pid: nil)
        bench.context.facts = PostgresFacts(dataDirectory: .missing)
        var progress = JobProgress()
        (progress.kind, progress.phase, progress.error) = ("restore", "failed", "no such backup")
        var tries = 0
        for _ in 0..<400 {
            guard bench.action(in: bench.evaluate()) == .initialize else { continue }
            tries += 1
            bench.begin(.initialize)
            _ = bench.agent.progressed(progress)
            bench.finish(.initialize, .failed(BastionError(.failed, "no such backup")))
        }
        #expect(tries == 4, "after 0, 10, 30 and 70 s")
        #expect(obstacle(bench) == "no such backup")
    }

    @Test func `a receiver that streams for a moment at each try hides nothing (AG8)`() {
        let bench = idleReplica()
        bench.bReports(end: 9000, oldestWAL: 4000)
        var isStopped = false
        for turn in 0..<200 where !isStopped {
            bench.context.facts?.server?.receiver = turn % 8 == 0 ? ReceiverFacts(status: "streaming") : nil
            let steps = bench.evaluate()
            isStopped = steps.contains(where: isStop)
            if let action = bench.action(in: steps) {
                bench.begin(action)
                bench.finish(action, .done)
            }
        }
        #expect(isStopped)
    }

    @Test func `a replica that only waits is left alone`() {
        let bench = idleReplica(end: 5000)
        bench.bReports(end: 9000, oldestWAL: 4000)
        for _ in 0..<400 {
            let steps = bench.evaluate()
            #expect(!steps.contains(where: isStop))
            if let action = bench.action(in: steps) {
                bench.begin(action)
                bench.finish(action, .done)
            }
        }
        #expect(obstacle(bench) != nil, "after a minute somebody is told")
    }

    @Test func `a start without progress is ended, and the second time its data are replaced`() {
        let bench = idleReplica()
        let running = bench.context
        func start(_ activity: (Int) -> String) -> Bool {
            bench.context.guardStatus = running.guardStatus
            bench.context.facts = facts("c", nil)
            for second in 0..<45 {
                // Each try to stream ends at once.
                bench.context.facts?.startup = StartupFacts(
                    activity: activity(second), bytesRead: 0, isStreaming: second % 5 == 0, isBusy: false)
                bench.wait(750)
                if bench.evaluate().contains(where: isStop) { return true }
            }
            return false
        }
        #expect(!start { "recovering \($0)" }, "recovery goes on")
        #expect(start { ($0 % 2 == 0 ? "waiting for" : "recovering") + " 000000030000000000000002" })
        bench.stopped(at(2, 900), wasStandby: true)
        for _ in 0..<3 { bench.turn() }
        #expect(bench.starts.contains(.startStandby) && !bench.jobs.contains { if case .clone = $0 { true } else { false } })
        #expect(start { _ in "waiting for 000000030000000000000002" })
        bench.stopped(at(2, 900), wasStandby: true)
        bench.turn()
        #expect(bench.jobs.contains { if case .clone = $0 { true } else { false } })
    }

    @Test func `settings that the server does not show are written again`() {
        let bench = idleReplica()
        bench.turn()
        let written = bench.jobs.count
        for _ in 0..<20 { bench.turn() }
        #expect(bench.jobs.count == written, "they are in force")
        bench.context.facts?.server?.primaryConninfoHost = nil
        bench.turn()
        guard case .applySettings(let settings) = bench.jobs.last else {
            Issue.record("\(bench.jobs)")
            return
        }
        #expect(bench.jobs.count == written + 1 && settings.upstream?.node == name("b"))
    }

    @Test func `who holds replay up is ended while the promotion runs, as long as it takes (AG6)`() {
        let bench = AgentBench("b")
        bench.assignedToB()
        bench.context.guardStatus = status("b", .armed, token: 2)
        bench.turn()
        #expect(bench.evaluate().contains(.order(.promote(token: FencingToken(2)))), "the names are those it has")
        bench.context.guardStatus = status("b", .primary, token: 2)
        for _ in 0..<8 { bench.turn() }
        #expect(bench.jobs.filter { $0 == .freeReplay(resumes: true) }.count == 4)
        #expect(bench.jobs.contains(.awaitPromotion))
    }

    @Test func `who holds replay up is ended where commits wait for this replica, and nowhere else (SE8)`() {
        func frees(_ members: [String], streaming: Set<String> = []) -> Bool {
            let bench = idleReplica()
            bench.context.state.synchronous.rules = [rule(2, "b", members, members.isEmpty ? 0 : 1)]
            for node in streaming {
                let other = report(node, .replica, lsn: 900, timeline: 3)
                bench.context.leaderReport?.items.insert(.init(report: other, ageMilliseconds: 0), at: 0)
            }
            for _ in 0..<4 { bench.turn() }
            return bench.jobs.contains(.freeReplay(resumes: false))
        }
        #expect(frees(["c"]))
        #expect(frees(["a", "c"]), "the other one is away")
        #expect(!frees(["a", "c"], streaming: ["a"]))
        #expect(!frees(["a"]))
        #expect(!frees([]))
    }

    @Test func `data whose end nobody can find are replaced, not looked at for ever (AG8)`() {
        let bench = idleReplica()
        bench.stopped(at(2, 900), wasStandby: true)
        func isCopy(_ action: PostgresAction?) -> Bool { if case .clone = action { true } else { false } }
        for _ in 0..<60 where !isCopy(bench.jobs.last) {
            guard let action = bench.action(in: bench.evaluate()) else { continue }
            bench.begin(action)
            if !isCopy(action) { bench.finish(action, .failed(BastionError(.corrupt, "could not find the end of WAL"))) }
        }
        #expect(bench.jobs.dropLast() == Array(repeating: .inspectStopped, count: 5)[...])
        #expect(isCopy(bench.jobs.last))
    }

    @Test func `timeline numbers are reserved anew after a restart (AG9)`() {
        let bench = AgentBench("b")
        bench.assignedToB(timeline: 5)
        let running = bench.context
        bench.turn()
        bench.stopped(at(2, 900), wasStandby: true)
        bench.evaluate()
        bench.context.guardStatus = running.guardStatus
        bench.context.facts = running.facts
        for _ in 0..<3 { bench.turn() }
        #expect(bench.jobs.filter { $0 == .reserveTimeline(TimelineID(5)) }.count == 2)
    }

    @Test func `a copy that fails again and again is tried less and less often`() {
        let bench = AgentBench("b")
        bench.context.facts = PostgresFacts(dataDirectory: .empty)
        bench.context.guardStatus = status("b", .empty, pid: nil)
        for _ in 0..<480 { bench.turn(failing: true) }
        #expect((6...16).contains(bench.jobs.count), "\(bench.jobs.count) copies in two minutes")
    }
}
