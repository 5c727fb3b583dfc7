import ClusterModel
import Glibc

/// An instant of the monotonic clock by which a wait must end.
struct Deadline: Sendable {
    private let nanoseconds: Int64

    static func after(_ duration: Duration) -> Deadline {
        Deadline(nanoseconds: now() + duration.inMilliseconds * 1_000_000)
    }

    var isOver: Bool { Deadline.now() >= nanoseconds }

    /// At least 0, rounded up: a wait of this length never ends before the deadline.
    var remainingMilliseconds: Int32 {
        let left = (nanoseconds - Deadline.now() + 999_999) / 1_000_000
        return Int32(clamping: max(0, left))
    }

    static func now() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
