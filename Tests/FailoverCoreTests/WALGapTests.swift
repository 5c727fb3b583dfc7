import ClusterModel
import FailoverCore
import Testing

/// AG26: a logical consumer that was ahead of the replicas skips no commit of the new primary, or is reported.
@Suite struct WALGapTests {
    private let start: ClockStamp = stamp(0)

    @Test func `the gap ends beyond the last reported position and a margin (AG26)`() {
        #expect(WALGap(fork: LSN(16 << 20), reported: nil, timeLimit: .seconds(6), now: start).target == LSN(144 << 20))
        #expect(WALGap(fork: LSN(16 << 20), reported: LSN(1 << 20), timeLimit: .seconds(6), now: start).target == LSN(144 << 20))
        #expect(WALGap(fork: LSN(16 << 20), reported: LSN(96 << 20), timeLimit: .seconds(6), now: start).target == LSN(224 << 20))
        #expect(WALGap(fork: LSN(16 << 20), reported: LSN(516 << 20), timeLimit: .seconds(6), now: start).target == LSN(1016 << 20))
    }

    @Test func `an incomplete gap ends at its time limit and is reported (AG26)`() {
        var gap: WALGap = WALGap(fork: .zero, reported: nil, timeLimit: .seconds(6), now: start)
        gap.didExtend()
        let steps: [WALGap.Step] = [5, 6].map { gap.nextStep(flushed: nil, now: start.advanced(by: .seconds($0))) }
        #expect(steps == [.extend, .timedOut])
        var watch: ConsumerWatch = ConsumerWatch()
        watch.recordIncomplete(gap: gap, now: start)
        #expect(watch.warning(now: start)?.hasPrefix("the failover advanced WAL to 0/2000000 instead of 0/8000000") == true)
        #expect(watch.warning(now: start.advanced(by: .seconds(3600))) == nil)
    }

    @Test func `a failed step is repeated, and the promotion is reported only after the gap (AG26)`() {
        let bench: AgentBench = AgentBench("b")
        bench.assignedToB()
        var promoted: ServerFacts = server(inRecovery: false, timeline: 3, lsn: 900)
        promoted.slots = [SlotFacts(name: "cdc", isPhysical: false, isActive: false)]
        bench.context.facts = facts("b", promoted)
        bench.context.guardStatus = status("b", .primary, token: 2)
        bench.turn(failing: true)
        for _ in 0..<3 { bench.turn() }
        #expect(bench.ownReport.promoted == nil)
        for _ in 0..<8 { bench.turn() }
        #expect(bench.jobs.filter { $0 == .leaveGap }.count == 5)
    }

    /// How many steps of 32 MB node b writes when it is promoted under token 2, after timeline 2 has served under token 1.
    private func gapSteps(isFailoverSlot: Bool = false, change: (inout ClusterState) -> Void) -> Int {
        let bench = AgentBench("b")
        bench.assignedToB()
        change(&bench.context.state)
        var promoted = server(inRecovery: false, timeline: 3, lsn: 900)
        promoted.history = [TimelineSwitch(timeline: TimelineID(2), switchPoint: LSN(900))]
        promoted.slots = [SlotFacts(name: "cdc", isPhysical: false, isActive: false)]
        promoted.slots[0].isFailover = isFailoverSlot
        bench.context.facts = facts("b", promoted)
        bench.context.guardStatus = status("b", .primary, token: 2)
        for _ in 0..<16 { bench.turn() }
        return bench.jobs.filter { $0 == .leaveGap }.count
    }

    @Test(arguments: [(UInt64(2), UInt32(2), 6), (2, 1, 4), (1, 1, 6), (0, 1, 4)])
    func `pledges count from the last promotion that served onward (AG26)`(token: UInt64, timeline: UInt32, steps: Int) {
        let certificate = LossCertificate(
            operationID: "earlier", oldToken: .never, newToken: FencingToken(token), mode: .quorum, rules: [],
            answers: [.init(node: name("c"), position: at(timeline, 64 << 20))], silent: [], lastKnownPrimaryLSN: nil,
            chosen: at(timeline, 900), provenZero: true, bytesMax: 0)
        #expect(gapSteps { $0.certificates = [certificate] } == steps)
        #expect(gapSteps(isFailoverSlot: true) { $0.certificates = [certificate] } == 0)
    }

    @Test(arguments: [(UInt64?.some(0), 0), (5000, 1), (40 << 20, 2), (nil, 4)])
    func `an old primary that has told its end of WAL needs no margin (AG26)`(lacking: UInt64?, steps: Int) {
        let certificate = LossCertificate(
            operationID: "op", oldToken: FencingToken(1), newToken: FencingToken(2), mode: .quorum, rules: [], answers: [], silent: [],
            lastKnownPrimaryLSN: nil, chosen: at(2, 900), provenZero: true, bytesMax: lacking)
        #expect(gapSteps { $0.certificates = [certificate] } == steps)
    }

    @Test(arguments: [false, true], [false, true])
    func `a restored cluster leaves a gap, and a new cluster does not (AG26, D68)`(isRestored: Bool, isFailoverSlot: Bool) {
        let steps = gapSteps(isFailoverSlot: isFailoverSlot) { state in
            state.operation?.kind = .bootstrap
            state.barrier = isRestored ? BarrierRecord(nodes: [:], waitMilliseconds: 0, claimed: name("a")) : nil
        }
        #expect(steps == (isRestored ? 4 : 0))
    }

    @Test(arguments: [(UInt32(2), 1, UInt64(5000)), (1, 1, 900), (2, 2, 900)])
    func `a stored position counts only for current data on the last served timeline (AG26)`(timeline: UInt32, life: Int, end: UInt64) {
        let bench = PolicyBench()
        bench.silent = [name("a")]
        _ = bench.decide()
        bench.wait(3090)
        bench.step()
        _ = bench.decide()
        var pledge = answer("b", at(2, 800), stopped: false, ballot: 2)
        pledge.knownPositions = [KnownPosition(dataID: dataOf("a", life: life), position: at(timeline, 5000))]
        bench.policy.receive(pledge, now: stamp(bench.now))
        bench.pledge("c", at(2, 800))
        #expect(bench.step().assigned?.certificate?.lastKnownPrimaryLSN == LSN(end))
    }

    @Test func `the position of a primary outlasts its report of a stopped server (AG26)`() {
        let serving = TimedReport(report: report("a", .primary, lsn: 900), at: start)
        #expect(TimedReport(report: report("a", .crashed, lsn: 950), at: start, replacing: serving).lastPrimaryPosition == at(2, 900))
        #expect(TimedReport(report: report("b", .replica, lsn: 900), at: start).lastPrimaryPosition == nil)
    }

    /// What each reading shows of the slot: the position that its consumer asked for, or none, and the confirmed one.
    @Test(
        arguments: [
            ([(901, 901)], true), ([(0, 800), (5000, 5000)], true), ([(900, 800), (5000, 5000)], false), ([(0, 950), (950, 950)], false),
        ] as [([(UInt64, UInt64)], Bool)])
    func `a consumer that first asks for a position beyond the fork loses its slot (AG26)`(readings: [(UInt64, UInt64)], isRefused: Bool) {
        var primary: ServerFacts = server(inRecovery: false, timeline: 3, lsn: 9000)
        primary.history = [TimelineSwitch(timeline: TimelineID(2), switchPoint: LSN(900))]
        primary.slots = [SlotFacts(name: "cdc", isPhysical: false, isActive: false)]
        var watch: ConsumerWatch = ConsumerWatch()
        watch.notePromotion(of: primary)
        for (requested, confirmed) in readings {
            primary.slots[0].requestedLSN = requested == 0 ? nil : LSN(requested)
            primary.slots[0].confirmedLSN = LSN(confirmed)
            watch.observe(primary: primary, readAt: start)
        }
        let dropped: [String?] = [watch.takeRefusedSlot(now: start), watch.takeRefusedSlot(now: start)]
        #expect(dropped == [isRefused ? "cdc" : nil, nil])
        #expect((watch.warning(now: start) != nil) == isRefused)
    }

    @Test(arguments: [(UInt64(1000), true), (UInt64(2000), false)])
    func `a consumer is reported only if it is ahead of the next reading too (AG26)`(nextEnd: UInt64, isReported: Bool) {
        var primary: ServerFacts = server(inRecovery: false, timeline: 3, lsn: 900)
        primary.slots = [SlotFacts(name: "cdc", isPhysical: false, isActive: true)]
        var consumer: StreamingReplica = StreamingReplica(applicationName: "orders", state: "streaming", syncState: "async")
        consumer.flushLSN = LSN(2000)
        primary.replicas = [consumer]
        var watch: ConsumerWatch = ConsumerWatch()
        for _ in 0..<2 { watch.observe(primary: primary, readAt: start) }
        #expect(watch.warning(now: start) == nil)
        primary.flushLSN = LSN(nextEnd)
        let later: ClockStamp = start.advanced(by: .seconds(1))
        watch.observe(primary: primary, readAt: later)
        #expect((watch.warning(now: later) != nil) == isReported)
    }
}
