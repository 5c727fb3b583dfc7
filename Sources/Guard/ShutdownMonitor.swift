import CLinux
import ClusterModel
import FailoverCore
import Glibc
import Host

/// The shell around `ShutdownWatch`. Reads only `/proc`, so that no disk can delay the lease deadline (D6).
final class ShutdownMonitor {
    /// Limit: between two surveys. Within this range they take a twentieth of the time, so that exiting backends have the processors.
    private static let interval: ClosedRange<Duration> = Duration.milliseconds(20)...Duration.milliseconds(250)
    private static let meterInterval: Duration = .milliseconds(500)
    /// Limit: a routine survey ends when it has found so many.
    private static let enoughBackends: Int = 16
    /// Less is read from a signal descriptor, and no sign of a checkpoint.
    private static let pageBytes: UInt64 = 8192

    /// Readable when `sample` is due.
    let timer: Int32 = pgb_timerfd_create()
    private var watch: ShutdownWatch = ShutdownWatch(wasWritable: false, now: SystemClock.now())
    private var meter: ProgressMeter = ProgressMeter()
    private var meteredAt: ClockStamp?
    /// Bytes by process at the previous survey.
    private var checkpointers: [Int32: UInt64] = [:]

    deinit { if timer >= 0 { close(timer) } }

    func start(wasWritable: Bool) {
        watch = ShutdownWatch(wasWritable: wasWritable, now: SystemClock.now())
        (meter, meteredAt, checkpointers) = (ProgressMeter(), nil, [:])
        _ = pgb_timerfd_set(timer, Self.interval.lowerBound.inNanoseconds)
    }

    func adopt(plan: ShutdownPlan, postmaster: Int32) {
        guard watch.plan == nil else { return }
        watch.adopt(plan: plan, children: Self.children(of: postmaster) ?? [])
    }

    /// Also schedules the next sample.
    ///
    /// - Returns: What the guard's core must learn.
    func sample(postmaster: Int32, status: GuardStatus) -> [GuardInput] {
        let now: ClockStamp = SystemClock.now()
        defer {
            let pause: Duration = min(max(SystemClock.now().since(now) * 20, Self.interval.lowerBound), Self.interval.upperBound)
            _ = pgb_timerfd_set(timer, pause.inNanoseconds)
        }
        guard let children: [Int32] = Self.children(of: postmaster) else { return [] }
        var (survey, found): (ShutdownSurvey, [Int32]) = Self.survey(children: children, enoughBackends: Self.enoughBackends)
        measure(survey: &survey, checkpointers: found, others: children.isEmpty ? [postmaster] : survey.backends, now: now)
        let step: ShutdownWatch.Step = watch.observe(survey: survey, fenceAt: status.fenceAt, now: now)
        carryOut(step: step)
        // Safety: the kernel's list of children may skip one while another exits.
        guard step.maySurviveLease, status.mayBeWritable, let all: [Int32] = Self.scanForChildren(of: postmaster),
            Self.survey(children: all, enoughBackends: 1).survey.isDrained
        else { return step.inputs }
        return step.inputs + [.sessionsEnded]
    }

    /// `PostmasterSignal.terminateBackends`.
    func terminateBackends(postmaster: Int32) -> [GuardInput] {
        guard postmaster > 0, let children: [Int32] = Self.children(of: postmaster) else { return [] }
        let step: ShutdownWatch.Step = watch.lastResort(survey: Self.survey(children: children, enoughBackends: .max).survey)
        carryOut(step: step)
        return step.inputs
    }

    private func carryOut(step: ShutdownWatch.Step) {
        for pid in step.terminate { HostProcess(pid: pid).signal(SIGTERM) }
        guard let archiver: Int32 = step.abandonCommandOf else { return }
        // A shell that has replaced itself with the program is left alone.
        for pid in Self.children(of: archiver) ?? [] where HostProcess(pid: pid).name == "sh" { HostProcess(pid: pid).signal(SIGTERM) }
    }

    /// - Parameter others: The backends; last the postmaster, which frees the shared memory alone.
    private func measure(survey: inout ShutdownSurvey, checkpointers found: [Int32], others: [Int32], now: ClockStamp) {
        var samples: [Int32: ProcessSample] = [:]
        for pid in found { samples[pid] = HostProcess(pid: pid).sample }
        let hasWritten: Bool = checkpointers.contains { pid, before in samples[pid].map { $0.bytes >= before + Self.pageBytes } ?? true }
        if hasWritten { survey.checkpointer = .writing }
        checkpointers = samples.mapValues(\.bytes)
        let elapsed: Duration? = meteredAt.map { now.since($0) }
        guard elapsed ?? Self.meterInterval >= Self.meterInterval else { return }
        meteredAt = now
        for pid in others { samples[pid] = HostProcess(pid: pid).sample }
        if meter.record(samples: samples, elapsed: elapsed ?? .zero) { survey.bytes = meter.bytes }
    }

    /// The youngest first, because those are sessions.
    private static func survey(children: [Int32], enoughBackends: Int) -> (survey: ShutdownSurvey, checkpointers: [Int32]) {
        var survey: ShutdownSurvey = ShutdownSurvey(childCount: children.count)
        var checkpointers: [Int32] = []
        for pid in children.reversed() where survey.backends.count < enoughBackends {
            guard let child: PostmasterChild = HostProcess(pid: pid).asPostmasterChild else { continue }
            switch child.role {
            case .backend: survey.backends.append(pid)
            case .connection: survey.connections.append(pid)
            case .archiver: survey.archiver = pid
            case .checkpointer:
                checkpointers.append(pid)
                if !child.isSleeping { survey.checkpointer = .busy }
            case .collector: break
            }
        }
        return (survey, checkpointers)
    }

    /// Not every kernel lists them.
    private static func children(of parent: Int32) -> [Int32]? { HostProcess(pid: parent).children ?? scanForChildren(of: parent) }

    /// nil if `/proc` cannot be read.
    private static func scanForChildren(of parent: Int32) -> [Int32]? {
        let all: [HostProcess] = HostProcess.all
        return all.contains(HostProcess(pid: parent)) ? all.filter { $0.parent == parent }.map(\.pid) : nil
    }
}
