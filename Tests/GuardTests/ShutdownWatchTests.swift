import ClusterModel
import Testing

@testable import FailoverCore

/// SW1: what a stop ends, and when.
@Suite struct ShutdownWatchTests {
    private static let target: Int32 = 1
    private static let member: Int32 = 2
    private static let logical: Int32 = 3
    private static let physical: Int32 = 4
    private static let archiver: Int32 = 5
    private static let backend: Int32 = 6

    /// A watch that is shown its survey every 20 ms.
    private struct Bench {
        var now: ClockStamp = ClockStamp(raw: 0)
        var watch: ShutdownWatch
        var survey: ShutdownSurvey = ShutdownSurvey(childCount: 10)
        var fenceAt: ClockStamp?
        var inputs: [GuardInput] = []

        init(plan: ShutdownPlan?, wasWritable: Bool = true) {
            watch = ShutdownWatch(wasWritable: wasWritable, now: now)
            if let plan { watch.adopt(plan: plan, children: [1, 2, 3, 4]) }
        }

        mutating func step() -> ShutdownWatch.Step {
            now = now.advanced(by: .milliseconds(20))
            let step: ShutdownWatch.Step = watch.observe(survey: survey, fenceAt: fenceAt, now: now)
            inputs += step.inputs
            return step
        }

        /// - Returns: Who got SIGTERM meanwhile.
        mutating func run(milliseconds: Int) -> Set<Int32> {
            var terminated: Set<Int32> = []
            for _ in 0..<milliseconds / 20 { terminated.formUnion(step().terminate) }
            return terminated
        }
    }

    private static func plan(isSwitchover: Bool = true) -> ShutdownPlan {
        func sender(_ pid: Int32, _ name: String, patience: Int64?) -> ShutdownPlan.Sender {
            ShutdownPlan.Sender(
                pid: pid, name: name, isMember: pid <= member, isLogical: pid == logical, isTarget: isSwitchover && pid == target,
                patienceMilliseconds: patience)
        }
        let senders: [ShutdownPlan.Sender] = [
            sender(target, "b", patience: nil), sender(member, "c", patience: isSwitchover ? 1000 : nil),
            sender(logical, "capture", patience: 350), sender(physical, "barman", patience: 550),
        ]
        return ShutdownPlan(senders: senders, isHandover: isSwitchover, hurriesArchiver: true)
    }

    @Test func `a stuck logical consumer is ended alone, repeatedly, and named once`() {
        var bench: Bench = Bench(plan: Self.plan())
        bench.survey.connections = [Self.target, Self.member, Self.logical, Self.physical]
        #expect(bench.run(milliseconds: 340).isEmpty)
        #expect(bench.run(milliseconds: 100) == [Self.logical])
        #expect(bench.run(milliseconds: 2000) == [Self.logical])
        #expect(bench.inputs.filter { if case .sendersEnded = $0 { true } else { false } } == [.sendersEnded(names: ["capture"])])
    }

    @Test(arguments: [ShutdownSurvey.Checkpointer.busy, .writing])
    func `nobody is blamed for a long checkpoint`(checkpointer: ShutdownSurvey.Checkpointer) {
        var bench: Bench = Bench(plan: Self.plan())
        bench.survey.connections = [Self.target, Self.member, Self.physical]
        (bench.survey.archiver, bench.survey.checkpointer) = (Self.archiver, checkpointer)
        #expect(bench.run(milliseconds: 10_000).isEmpty)
        #expect(bench.watch.lastResort(survey: bench.survey).terminate == [Self.physical, Self.archiver])
    }

    @Test func `once the target has the checkpoint, the others get a moment`() {
        var bench: Bench = Bench(plan: Self.plan())
        bench.survey.connections = [Self.member, Self.physical]
        #expect(bench.run(milliseconds: 100) == [Self.member])
        bench.survey.connections = [Self.physical]
        #expect(bench.run(milliseconds: 140).isEmpty)
        #expect(bench.run(milliseconds: 60) == [Self.physical])
    }

    @Test func `in other stops a member's sender is ended only when nothing else keeps the stop from being clean`() {
        var bench: Bench = Bench(plan: Self.plan(isSwitchover: false))
        (bench.survey.backends, bench.survey.connections) = ([Self.backend], [Self.target, Self.member, Self.logical])
        #expect(bench.run(milliseconds: 20_000) == [Self.backend])
        #expect(bench.watch.lastResort(survey: bench.survey).terminate == [Self.logical, Self.backend])
        (bench.survey.backends, bench.survey.connections) = ([], [Self.target, Self.member])
        #expect(bench.run(milliseconds: 20_000).isEmpty)
        #expect(bench.watch.lastResort(survey: bench.survey).terminate == [Self.target, Self.member])
    }

    @Test(arguments: [true, false])
    func `exiting backends are progress, and on a primary so is a short stall`(wasWritable: Bool) {
        var bench: Bench = Bench(plan: nil, wasWritable: wasWritable)
        bench.survey.backends = [Self.backend]
        _ = bench.run(milliseconds: 8000)
        #expect(bench.inputs.count == (wasWritable ? 14 : 0))
        bench.inputs = []
        _ = bench.run(milliseconds: 8000)
        #expect(bench.inputs.isEmpty)
        bench.survey.childCount -= 1
        #expect(bench.step().inputs == [.shutdownAdvanced(bytes: 0)])
    }

    @Test func `a backend that computes for ever does not count for ever`() {
        var bench: Bench = Bench(plan: nil)
        (bench.survey.backends, bench.survey.bytes) = ([Self.backend], 0)
        _ = bench.run(milliseconds: 31_000)
        #expect(bench.inputs.count >= 60)
        bench.inputs = []
        _ = bench.run(milliseconds: 5000)
        #expect(bench.inputs.isEmpty)
    }

    @Test func `the archiver first stops taking files, and then leaves its command behind`() {
        var bench: Bench = Bench(plan: Self.plan())
        bench.survey.archiver = Self.archiver
        #expect(bench.run(milliseconds: 340).isEmpty)
        #expect(bench.run(milliseconds: 600) == [Self.archiver])
        #expect(bench.step().abandonCommandOf == nil)
        _ = bench.run(milliseconds: 100)
        #expect(bench.step().abandonCommandOf == Self.archiver)
    }

    @Test(arguments: [true, false])
    func `LE16: only a server without sessions and senders may outlast its lease, and not in a handover`(isHandover: Bool) {
        var bench: Bench = Bench(plan: isHandover ? Self.plan() : nil)
        bench.fenceAt = bench.now.advanced(by: .milliseconds(400))
        (bench.survey.backends, bench.survey.checkpointer) = ([Self.backend], .writing)
        #expect(bench.step() == ShutdownWatch.Step())
        (bench.survey.backends, bench.survey.connections) = ([], [Self.target])
        #expect(bench.step() == ShutdownWatch.Step(terminate: isHandover ? [] : [Self.target]))
        bench.survey.connections = []
        #expect(bench.step().maySurviveLease == !isHandover)
    }
}
