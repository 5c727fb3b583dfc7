import CLinux
import ClusterModel
import Glibc
import Host

/// Samples the checkpointer while PostgreSQL stops. Reads only `/proc`, so that no disk can delay the lease deadline (D6).
final class ShutdownMonitor {
    private static let interval: Duration = .milliseconds(500)
    /// Limit: the checkpointer is among the postmaster's first children.
    private static let maximumChildren: Int = 64

    /// Readable when `sample` is due.
    let timer: Int32 = pgb_timerfd_create()
    private var meter: ProgressMeter = ProgressMeter()
    private var sampledAt: ClockStamp?

    deinit { if timer >= 0 { close(timer) } }

    func start() {
        meter = ProgressMeter()
        sampledAt = nil
        _ = pgb_timerfd_set(timer, Self.interval.inNanoseconds / 5)
    }

    /// Also schedules the next sample.
    ///
    /// - Returns: The bytes written so far if the shutdown has advanced since the previous sample; otherwise nil.
    func sample(postmaster: Int32) -> UInt64? {
        let now: ClockStamp = SystemClock.now()
        let elapsed: Duration = sampledAt.map { now.since($0) } ?? .zero
        sampledAt = now
        _ = pgb_timerfd_set(timer, Self.interval.inNanoseconds)
        return meter.record(samples: Self.samples(postmaster: postmaster), elapsed: elapsed) ? meter.bytes : nil
    }

    /// A process title can block its reader, so the checkpointer is recognized by ignoring SIGTERM. Last, the postmaster alone frees
    /// the shared memory.
    private static func samples(postmaster: Int32) -> [Int32: ProcessSample] {
        guard let children: [Int32] = HostProcess(pid: postmaster).children else { return [:] }
        var samples: [Int32: ProcessSample] = [:]
        for pid in children.isEmpty ? [postmaster] : Array(children.prefix(maximumChildren)) {
            let sample: ProcessSample? = HostProcess(pid: pid).sample
            if pid == postmaster || sample?.ignoresTermination == true { samples[pid] = sample }
        }
        return samples
    }
}
