import ClusterModel
import Synchronization

/// When this node's primary must no longer be heard.
package struct LeaseDeadline: Sendable, Hashable, Codable {
    /// Raw nanoseconds at which the lease ends; `.max` without a timed lease, `.min` when nothing here may be writable.
    fileprivate var raw: Int64
    /// The suspension count when the guard said so: a machine that slept since has no lease (LE1).
    fileprivate var suspended: Int64
    /// LE13: for how long the server may wait for a new lease after this one; nil or 0: it is killed.
    fileprivate var suspensionTimeoutMilliseconds: Int64?

    /// - Parameter end: nil without a timed lease.
    package init(end: ClockStamp?, mayBeWritable: Bool, suspensionTimeoutMilliseconds: Int64? = nil) {
        self.suspensionTimeoutMilliseconds = suspensionTimeoutMilliseconds
        // What a fenced server still had in its sockets is never heard; one without a timed lease is not limited.
        raw = end?.raw ?? (mayBeWritable ? .max : .min)
        suspended = end?.suspended ?? .max
    }
}

/// Whether bytes of this node's primary may still reach a client (PX9): asked by the proxy for each piece of data.
///
/// The deadline is the last one that the guard reported: never later than the guard's own, which only an order to this
/// guard can lower, and then the guard fences before it answers. Without a daemon it is not renewed.
final class LeaseGate: Sendable {
    private let deadline = Atomic<Int64>(.max)
    private let suspended = Atomic<Int64>(.max)
    private let suspensionMilliseconds: Atomic<Int64> = Atomic(0)

    /// For how long a closed gate may open again for the same server.
    var suspensionTimeout: Duration { .milliseconds(suspensionMilliseconds.load(ordering: .relaxed)) }

    func note(_ lease: LeaseDeadline) {
        suspensionMilliseconds.store(lease.suspensionTimeoutMilliseconds ?? 0, ordering: .relaxed)
        suspended.store(lease.suspended, ordering: .relaxed)
        deadline.store(lease.raw, ordering: .relaxed)
    }

    func isOpen(at now: ClockStamp) -> Bool {
        let sleptAt = suspended.load(ordering: .relaxed)
        guard sleptAt == .max || !now.wasSuspended(since: ClockStamp(raw: 0, suspended: sleptAt)) else { return false }
        return now.raw < deadline.load(ordering: .relaxed)
    }
}
