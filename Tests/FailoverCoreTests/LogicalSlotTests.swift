import ClusterModel
import FailoverCore
import Testing

/// AG26: the logical slots of the primary come to the replicas, and a change of the primary waits for them.
@Suite struct LogicalSlotTests {
    private func slot(_ name: String, failover: Bool? = nil) -> SlotFacts {
        var slot = SlotFacts(name: name, isPhysical: false, isActive: true)
        slot.isFailover = failover
        return slot
    }

    private func isStop(_ step: AgentStep) -> Bool { if case .order(.stop) = step { true } else { false } }

    /// The leader passes on that `a` serves with these slots, and how copies stand on others.
    private func tell(_ bench: AgentBench, slots: [SlotFacts], others: [(String, [SlotCopy])] = []) {
        var primary = report("a", .primary, lsn: 900)
        primary.facts?.server?.slots = slots
        let replicas = others.map { node, copies in
            var replica = report(node, .replica, lsn: 900)
            replica.slotCopies = copies
            return replica
        }
        bench.context.leaderReport = ClusterReport(
            term: 1, sequence: 1, items: ([primary] + replicas).map { .init(report: $0, ageMilliseconds: 0) }, orders: [:], peers: [],
            votersReachable: 3, splitBrain: false)
    }

    /// Goes on for so long; each look at the slots finds `copies`. Returns whether the server was to be stopped.
    private func run(_ bench: AgentBench, seconds: Int, finding copies: [SlotCopy]) -> Bool {
        for _ in 0..<(seconds * 4) {
            let steps = bench.evaluate()
            if steps.contains(where: isStop) { return true }
            guard let action = bench.action(in: steps) else { continue }
            bench.begin(action)
            if case .carrySlots = action { bench.finish(action, .carried(copies)) } else { bench.finish(action, .done) }
        }
        return false
    }

    private func looks(_ bench: AgentBench) -> Int { bench.jobs.filter { if case .carrySlots = $0 { true } else { false } }.count }

    @Test func `a replica looks at the primary's logical slots, and only when there are any (AG26)`() {
        let bench = AgentBench("b")
        tell(bench, slots: [SlotFacts(name: "b", isPhysical: true, isActive: true)])
        #expect(!run(bench, seconds: 15, finding: []) && looks(bench) == 0)
        tell(bench, slots: [slot("cdc")])
        #expect(!run(bench, seconds: 30, finding: [SlotCopy("cdc", .ready)]))
        #expect((3...5).contains(looks(bench)), "\(looks(bench))")
        #expect(bench.ownReport.slotCopies == [SlotCopy("cdc", .ready)])
        let carrying = bench.jobs.compactMap { if case .applySettings(let settings) = $0 { settings.carriesSlots } else { nil } }
        #expect(carrying.last == true)
    }

    @Test func `an invalidated copy stops being ready before the next comparison with the primary (AG26)`() {
        let bench = AgentBench("b")
        tell(bench, slots: [slot("cdc")])
        _ = run(bench, seconds: 3, finding: [SlotCopy("cdc", .ready)])
        bench.context.facts?.server?.slots = [slot("cdc")]
        bench.context.facts?.server?.slots[0].walStatus = "lost"
        _ = bench.evaluate()
        #expect(bench.ownReport.slotCopies?.map(\.state) == [.settling])
    }

    @Test func `a replica restarts for a slot that has lasted, once (AG26)`() {
        let bench = AgentBench("b")
        tell(bench, slots: [slot("cdc")], others: [("c", [])])
        #expect(!run(bench, seconds: 25, finding: [SlotCopy("cdc", .copyable)]), "a slot for the copy of some tables is gone by then")
        #expect(run(bench, seconds: 15, finding: [SlotCopy("cdc", .copyable)]))
        #expect(!run(bench, seconds: 120, finding: [SlotCopy("cdc", .copyable)]), "it did not help, so nobody is bothered again")
    }

    @Test(arguments: ["the Raft leader changes", "the primary's health check fails"], [true, false])
    func `a restart copies its slots even if the primary's are not reported meanwhile (AG26)`(cause: String, isSwitchover: Bool) {
        let bench = AgentBench("b")
        tell(bench, slots: [slot("cdc")], others: [("c", [])])
        if isSwitchover {
            bench.context.state.operation = operation("sw", .switchover, from: "a", to: "b", fromToken: 1, ballot: 2, automatic: false)
            bench.context.state.operation?.phase = .checkpoint
        }
        #expect(run(bench, seconds: 40, finding: [SlotCopy("cdc", .copyable)]))
        bench.context.leaderReport?.items[0].report.facts?.server = nil
        if cause == "the Raft leader changes" { bench.context.leaderReport = nil }
        bench.stopped(at(2, 900), wasStandby: true)
        for _ in 0..<6 { bench.turn() }
        #expect(bench.jobs.compactMap { if case .copySlots(_, let names) = $0 { names } else { nil } } == [["cdc"]])
        #expect(bench.starts.contains(.startStandby))
    }

    @Test(arguments: ["paused", "other away", "other first"])
    func `readers and commits come first (AG26)`(_ reason: String) {
        let bench = AgentBench("c")
        let waits = reason == "other first" ? [SlotCopy("cdc", .copyable)] : []
        tell(bench, slots: [slot("cdc")], others: reason == "other away" ? [] : [("b", waits)])
        if reason == "paused" {
            bench.context.state.paused = PauseRecord(id: "p", reason: "", by: "", since: 0, durationMilliseconds: nil)
        }
        #expect(!run(bench, seconds: 60, finding: [SlotCopy("cdc", .copyable)]))
    }

    @Test func `the target of a switchover gets its slots at once (AG26)`() {
        let bench = AgentBench("b")
        tell(bench, slots: [slot("cdc")])
        bench.context.state.operation = operation("sw", .switchover, from: "a", to: "b", fromToken: 1, ballot: 2, automatic: false)
        bench.context.state.operation?.phase = .checkpoint
        #expect(run(bench, seconds: 3, finding: [SlotCopy("cdc", .copyable)]))
        bench.stopped(at(2, 900), wasStandby: true)
        for _ in 0..<6 { bench.turn() }
        let copied = bench.jobs.compactMap { if case .copySlots(_, let names) = $0 { names } else { nil } }
        #expect(copied == [["cdc"]])
        #expect(bench.starts.contains(.startStandby))
    }

    @Test func `a node that starts anyway takes lasting slots along, but not those that PostgreSQL carries (AG26)`() {
        let bench = AgentBench("b")
        tell(bench, slots: [slot("cdc", failover: false), slot("native", failover: true)])
        _ = run(bench, seconds: 31, finding: [SlotCopy("cdc", .ready), SlotCopy("native", .ready)])
        bench.stopped(at(2, 900), wasStandby: true)
        for _ in 0..<6 { bench.turn() }
        #expect(bench.jobs.compactMap { if case .copySlots(_, let names) = $0 { names } else { nil } } == [["cdc"]])
    }

    @Test func `a cascading replica copies failover slots, and turns slot synchronization off (AG26)`() {
        let bench = AgentBench("b")
        bench.context.state.nodes[name("b")]?.tags.replicatefrom = name("c")
        tell(bench, slots: [slot("young", failover: false), slot("native", failover: true)])
        bench.stopped(at(2, 900), wasStandby: true)
        for _ in 0..<6 { bench.turn() }
        #expect(bench.jobs.compactMap { if case .copySlots(_, let names) = $0 { names } else { nil } } == [["native"]])
        let prepared = bench.jobs.compactMap { if case .prepareStandby(let settings) = $0 { settings } else { nil } }
        #expect(prepared.last?.synchronizesFailoverSlots == false)
    }

    @Test func `a copy that is not ready is gone before the promotion (AG26)`() {
        let bench = AgentBench("b")
        tell(bench, slots: [slot("cdc"), slot("young")])
        _ = run(bench, seconds: 3, finding: [SlotCopy("cdc", .ready), SlotCopy("young", .settling)])
        bench.assignedToB()
        bench.context.guardStatus = status("b", .armed, token: 2)
        for _ in 0..<6 { bench.turn() }
        #expect(bench.jobs.contains(.dropCopies(["young"])))
    }

    @Test(arguments: [true, false])
    func `only a switchover advances an unready copy instead of dropping it (AG26)`(isSwitchover: Bool) {
        let bench = AgentBench("b")
        tell(bench, slots: [slot("cdc"), slot("lost")])
        _ = run(bench, seconds: 3, finding: [SlotCopy("cdc", .settling), SlotCopy("lost", .impossible)])
        bench.assignedToB()
        bench.context.state.operation = operation(
            "op", isSwitchover ? .switchover : .failover, from: "a", to: "b", fromToken: 1, ballot: 2, automatic: false)
        bench.context.state.operation?.phase = .promote
        var former = report("a", .stopped, lsn: 900)
        former.stopped?.slots = ["cdc": LSN(800), "lost": LSN(100)]
        bench.context.leaderReport = ClusterReport(
            term: 1, sequence: 2, items: [.init(report: former, ageMilliseconds: 0)], orders: [:], peers: [], votersReachable: 3,
            splitBrain: false)
        bench.context.guardStatus = status("b", .armed, token: 2)
        for _ in 0..<6 { bench.turn() }
        #expect(bench.jobs.contains(.dropCopies(["cdc"], finalPositions: isSwitchover ? ["cdc": LSN(800)] : [:])))
    }

    @Test func `a restarted daemon has the recorded unready copies dropped before the promotion (AG26)`() {
        let bench = AgentBench("b")
        bench.context.facts?.server?.slots = [slot("cdc")]
        bench.assignedToB()
        bench.context.guardStatus = status("b", .armed, token: 2)
        for _ in 0..<6 { bench.turn() }
        #expect(bench.jobs.filter { $0 == .dropCopies([]) }.count == 1)
    }

    @Test func `consumers wait for the candidates that stream, and not for one that is gone (AG26)`() {
        let bench = AgentBench("a")
        let streams = { (node: String, active: Bool) in SlotFacts(name: node, isPhysical: true, isActive: active) }
        func awaited() -> [String]? {
            bench.jobs.compactMap { if case .applySettings(let settings) = $0 { settings.awaitedSlots } else { nil } }.last
        }
        bench.context.facts?.server?.slots = [streams("b", true), streams("c", true), slot("cdc", failover: true)]
        for _ in 0..<8 { bench.turn() }
        #expect(awaited() == ["b", "c"])
        bench.context.facts?.server?.slots[1].isActive = false
        for _ in 0..<8 { bench.turn() }
        #expect(awaited() == ["b", "c"], "a moment is nothing")
        for _ in 0..<12 { bench.turn() }
        #expect(awaited() == ["b"])
    }

    @Test func `the primary makes the slots of the configuration that it lacks, and none with a member's name (AG26)`() throws {
        let bench = AgentBench("a")
        let slots = try ["archive", "orders:shop:pgoutput", "b"].map { try #require(PermanentSlot($0)) }
        bench.context.permanentSlots = slots
        bench.context.facts?.server?.slots = [SlotFacts(name: "archive", isPhysical: true, isActive: false)]
        for _ in 0..<12 { bench.turn() }
        #expect(bench.jobs.contains(.keepSlots([slots[1]])))
        #expect(PermanentSlot("orders:shop") == nil && PermanentSlot("Orders") == nil && slots[1].description == "orders:shop:pgoutput")
    }

    // MARK: The leader

    @Test func `the primary makes the checkpoint of a switchover when the target has every slot (AG26)`() {
        let bench = AgentBench("a")
        let slots = [slot("cdc"), slot("lost")]
        bench.context.facts?.server?.slots = slots
        bench.context.state.operation = operation("sw", .switchover, from: "a", to: "b", fromToken: 1, ballot: 2, automatic: false)
        tell(bench, slots: slots, others: [("b", [SlotCopy("cdc", .settling), SlotCopy("lost", .impossible)])])
        func checkpoints() -> Int { bench.jobs.filter { $0 == .checkpoint }.count }
        for _ in 0..<12 { bench.turn() }
        let before = checkpoints()
        for _ in 0..<12 { bench.turn() }
        #expect(checkpoints() == before)
        tell(bench, slots: slots, others: [("b", [SlotCopy("cdc", .ready), SlotCopy("lost", .impossible)])])
        for _ in 0..<4 { bench.turn() }
        #expect(checkpoints() > before, "what cannot be carried was said before")
    }

    @Test func `what was ready under the primary before counts again when it was looked at (AG26)`() throws {
        let bench = AgentBench("b")
        tell(bench, slots: [slot("cdc")])
        _ = run(bench, seconds: 3, finding: [SlotCopy("cdc", .ready)])
        let before = bench.ownReport
        var server = try #require(report("a", .primary, lsn: 900).facts?.server)
        server.slots = [slot("cdc")]
        let token = bench.context.state.primary?.token
        #expect(SlotForecast.awaited(of: server, on: before, under: token) == nil)
        #expect(SlotForecast.awaited(of: server, on: before, under: FencingToken(rawValue: 2))?.state == .settling)
        let looked = looks(bench)
        bench.context.state.primary?.token = FencingToken(rawValue: 2)
        _ = run(bench, seconds: 2, finding: [SlotCopy("cdc", .ready)])
        #expect(looks(bench) > looked)
        let after = bench.ownReport
        #expect(SlotForecast.awaited(of: server, on: after, under: FencingToken(rawValue: 2)) == nil)
    }

    @Test func `a switchover does not wait for a copy that only a failover would drop (AG26)`() throws {
        var copy: SlotCopy = SlotCopy("cdc", .settling)
        copy.sufficesForSwitchover = true
        let bench = AgentBench("b")
        tell(bench, slots: [slot("cdc")])
        _ = run(bench, seconds: 3, finding: [copy])
        var server = try #require(report("a", .primary, lsn: 900).facts?.server)
        server.slots = [slot("cdc")]
        #expect(SlotForecast.awaited(of: server, on: bench.ownReport, under: bench.context.state.primary?.token) == nil)
        #expect(SlotForecast.awaited(of: server, on: bench.ownReport, under: FencingToken(rawValue: 2))?.state == .settling)
    }

    @Test func `a switchover whose target does not get a slot ends, and nothing was changed (AG26)`() {
        let bench = PolicyBench()
        bench.cluster.must(.startOperation(operation("sw", .switchover, from: "a", to: "b", fromToken: 1, ballot: 2, automatic: false)))
        bench.reports[name("a")]?.facts?.server?.slots = [slot("cdc")]
        bench.reports[name("b")]?.slotCopies = [SlotCopy("cdc", .settling, reason: "why")]
        #expect(bench.step().command == nil)
        #expect(bench.policy.explanation.contains("cdc"))
        for _ in 0..<60 {
            bench.wait(1000)
            bench.renew()
        }
        guard case .finishOperation(_, .failed, let message) = bench.step().command else {
            Issue.record("it does not end")
            return
        }
        #expect(message.contains("\"cdc\" (why)") && bench.primary?.phase == .serving)
    }

    private func switchoverAfterCheckpoint(copies: [SlotCopy]?) -> PolicyBench {
        let bench = PolicyBench()
        bench.cluster.must(.startOperation(operation("sw", .switchover, from: "a", to: "b", fromToken: 1, ballot: 2, automatic: false)))
        bench.reports[name("a")]?.facts?.server?.slots = [slot("cdc")]
        bench.reports[name("a")]?.directiveResults = ["sw-checkpoint-1": nil]
        bench.reports[name("b")]?.slotCopies = copies
        bench.step()
        return bench
    }

    @Test(arguments: [nil, [], [SlotCopy("cdc", .copyable)], [SlotCopy("cdc", .settling)]] as [[SlotCopy]?])
    func `a switchover waits for a slot after the checkpoint too (AG26)`(copies: [SlotCopy]?) {
        let bench = switchoverAfterCheckpoint(copies: copies)
        #expect(bench.cluster.state.operation?.phase == .checkpoint)
        bench.reports[name("b")]?.slotCopies = [SlotCopy("cdc", .ready)]
        bench.step()
        #expect(bench.cluster.state.operation?.phase == .hold)
    }

    @Test func `a switchover abandons only a slot that could not be copied when it began (AG26)`() {
        let impossible = [SlotCopy("cdc", .impossible, reason: "why")]
        #expect(switchoverAfterCheckpoint(copies: impossible).cluster.state.operation?.phase == .hold)
        let bench = switchoverAfterCheckpoint(copies: nil)
        bench.reports[name("b")]?.slotCopies = impossible
        bench.step()
        #expect(bench.cluster.state.operation?.phase == .checkpoint && bench.policy.explanation.contains("cdc"))
    }

    private func switchoverAfterStop(copy: SlotCopy.State, finalSlots: [String], targetSlots: [SlotFacts]) -> PolicyBench {
        let bench = switchoverAfterCheckpoint(copies: [SlotCopy("cdc", copy)])
        bench.cluster.must(.advanceOperation(id: "sw", from: .hold, to: .stop, detail: ""))
        bench.set("a", .stopped, lsn: 1000)
        bench.set("b", .replica, lsn: 1000)
        bench.reports[name("a")]?.stopped?.slots = Dictionary(uniqueKeysWithValues: finalSlots.map { ($0, LSN(900)) })
        bench.reports[name("b")]?.facts?.server?.slots = targetSlots
        return bench
    }

    @Test func `a switchover is undone for a slot that was created or invalidated after the check (AG26)`() {
        #expect(switchoverAfterStop(copy: .ready, finalSlots: ["cdc", "late"], targetSlots: [slot("cdc")]).step().advancedTo == .undo)
        var invalidated = slot("cdc")
        invalidated.walStatus = "lost"
        #expect(switchoverAfterStop(copy: .ready, finalSlots: ["cdc"], targetSlots: [invalidated]).step().advancedTo == .undo)
    }

    @Test func `a switchover is not undone for an abandoned or table synchronization slot, nor after the fence (AG26)`() {
        let abandoning = switchoverAfterStop(copy: .impossible, finalSlots: ["cdc", "pg_16394_sync_16385_7"], targetSlots: [])
        #expect(abandoning.decide().orders[name("a")] != nil)
        let fenced = switchoverAfterStop(copy: .ready, finalSlots: ["cdc"], targetSlots: [slot("cdc")])
        #expect(fenced.decide().orders[name("a")] != nil)
        fenced.reports[name("b")]?.facts?.server?.slots = []
        #expect(fenced.decide().command == nil)
    }
}
