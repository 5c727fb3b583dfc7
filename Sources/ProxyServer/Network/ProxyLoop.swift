import CLinux
import ClusterModel
import Glibc
import NIOCore
import Synchronization

/// A descriptor that a loop watches. A class rather than a protocol, so that epoll's token can point at it.
class Watcher {
    func handle(events: UInt32) {}
}

/// One thread with a level-triggered epoll set and timers (decision 0051).
///
/// Safety: only `execute` may be called from another thread.
final class ProxyLoop: @unchecked Sendable {
    /// Limit: bytes of one read, and so the most that waits for a slow reader.
    static let readSize: Int = 65_536

    /// Scratch space that all connections of the loop share; none of it outlives one event.
    let readBuffer: UnsafeMutableRawPointer = .allocate(byteCount: ProxyLoop.readSize, alignment: 16)
    var decrypted: ByteBuffer = ByteBuffer()
    var encrypted: ByteBuffer = ByteBuffer()

    private let epoll: Int32 = pgb_epoll_create()
    private let wakeup: Int32 = pgb_eventfd_create()
    /// A timeout of `epoll_wait` would start and cancel a kernel timer for every packet.
    private let alarm: Int32 = pgb_timerfd_create()
    /// When `alarm` fires; nil if it is not set.
    private var alarmDeadline: Int64?
    private let submitted: Mutex<[@Sendable () -> Void]> = Mutex([])
    private var deferred: [() -> Void] = []
    private var timers: TimerQueue = TimerQueue()
    private var isRunning: Bool = true

    init() {
        precondition([wakeup, alarm].allSatisfy { pgb_epoll_add(epoll, $0, PGB_EPOLLIN, 0) == 0 }, "no event loop: error \(errno)")
        DetachedThread.start { self.run() }
    }

    deinit {
        close(epoll)
        close(wakeup)
        close(alarm)
        readBuffer.deallocate()
    }

    func execute(_ task: @escaping @Sendable () -> Void) {
        let isFirst: Bool = submitted.withLock { tasks in
            tasks.append(task)
            return tasks.count == 1
        }
        if isFirst { _ = pgb_eventfd_raise(wakeup) }
    }

    /// Wraps `body`, which may touch this loop's objects, into a callback that any thread can call once.
    func callback<Value: Sendable>(_ body: @escaping (Value) -> Void) -> @Sendable (Value) -> Void {
        nonisolated(unsafe) let body: (Value) -> Void = body
        return { value in self.execute { body(value) } }
    }

    /// Runs `task` after the present batch of events.
    func later(_ task: @escaping () -> Void) { deferred.append(task) }

    @discardableResult
    func schedule(after delay: Duration, _ task: @escaping () -> Void) -> LoopTimer {
        timers.add(deadline: pgb_clock_monotonic_ns() + delay.inNanoseconds, task: task)
    }

    /// The caller keeps `watcher` alive while it is watched, and until the end of the batch in which that ends.
    ///
    /// - Returns: False if the kernel has no room for the descriptor.
    @discardableResult
    func watch(_ descriptor: Int32, from old: UInt32, to new: UInt32, watcher: Watcher) -> Bool {
        let token: UInt64 = UInt64(UInt(bitPattern: Unmanaged.passUnretained(watcher).toOpaque()))
        // Errors and hang-ups are reported whatever the interest is, so a descriptor without any leaves the set.
        if new == 0 { return pgb_epoll_remove(epoll, descriptor) == 0 }
        return (old == 0 ? pgb_epoll_add(epoll, descriptor, new, token) : pgb_epoll_modify(epoll, descriptor, new, token)) == 0
    }

    func stop() { isRunning = false }

    private func run() {
        let capacity: Int = 64
        let events: UnsafeMutablePointer<pgb_event> = .allocate(capacity: capacity)
        defer { events.deallocate() }
        while isRunning {
            let count: Int = Int(pgb_epoll_wait(epoll, events, Int32(capacity), -1))
            for index in 0..<max(0, count) {
                guard let pointer = UnsafeRawPointer(bitPattern: UInt(events[index].token)) else {
                    wakeUp()
                    continue
                }
                Unmanaged<Watcher>.fromOpaque(pointer).takeUnretainedValue().handle(events: events[index].events)
            }
            finishBatch()
        }
    }

    private func wakeUp() {
        if pgb_timerfd_drain(alarm) == 1 { alarmDeadline = nil }
        _ = pgb_eventfd_drain(wakeup)
        let tasks: [@Sendable () -> Void] = submitted.withLock { exchange(&$0, with: []) }
        for task in tasks { task() }
    }

    private func finishBatch() {
        while true {
            while !deferred.isEmpty { for task in exchange(&deferred, with: []) { task() } }
            guard let deadline = timers.nextDeadline(), deadline < alarmDeadline ?? .max else { return }
            let remaining: Int64 = deadline - pgb_clock_monotonic_ns()
            guard remaining <= 0 else {
                _ = pgb_timerfd_set(alarm, remaining)
                return alarmDeadline = deadline
            }
            timers.takeFirst()?()
        }
    }
}
