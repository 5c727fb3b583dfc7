import ClusterModel
import FailoverCore
import Testing

/// The daemon replaces a guard that freezes while it fences.
@Suite struct FenceWatchTests {
    private var fencing: GuardStatus {
        var fencing = status("a", .primary, token: 1)
        fencing.state = .fencing
        return fencing
    }

    /// It has seen a lease whose fence is due at 10 s.
    private func watchOfLease(stopBudgetMilliseconds: Int64 = 500) -> FenceWatch {
        var leased = status("a", .primary, token: 1)
        leased.fenceAt = stamp(10_000)
        leased.deadline = stamp(10_000 + stopBudgetMilliseconds)
        var watch = FenceWatch()
        #expect(watch.record(status: leased, now: stamp(8000)) == nil)
        return watch
    }

    @Test(arguments: [200, 500, 1000] as [Int64])
    func `GU1: a guard that is silent after SIGQUIT is replaced before the deadline`(budget: Int64) {
        var watch = watchOfLease(stopBudgetMilliseconds: budget)
        #expect(watch.record(status: fencing, now: stamp(10_000)) == .milliseconds(budget * 2 / 5))
        #expect(watch.check(status: fencing) == .ping(checkAfter: .milliseconds(budget / 5)))
        #expect(watch.check(status: fencing) == .takeOver)
    }

    @Test func `GU1: a fence that began late is checked sooner`() {
        var watch = watchOfLease()
        #expect(watch.record(status: fencing, now: stamp(10_140)) == .milliseconds(100))
    }

    @Test(arguments: [(10_000, true), (10_500, false), (20_000, false)] as [(Int64, Bool)])
    func `LE13: an unconfirmed suspension is watched closely only if it began before the deadline`(began: Int64, isWatched: Bool) {
        var suspending = status("a", .primary, token: 1)
        suspending.deadline = stamp(10_500)
        suspending.suspension = GuardSuspension(since: stamp(began), isConfirmed: false)
        var watch = watchOfLease()
        #expect((watch.record(status: suspending, now: stamp(began)) != nil) == isWatched)
    }

    @Test func `GU1: a new daemon watches a fence that is under way`() {
        var watch = FenceWatch()
        #expect(watch.record(status: fencing, now: stamp(0)) == .milliseconds(200))
    }

    @Test func `LE11: a guard that answers is kept, also if its postmaster cannot be killed`() {
        var watch = watchOfLease()
        #expect(watch.record(status: fencing, now: stamp(10_000)) != nil)
        for round in 0..<10 as Range<Int64> {
            #expect(watch.check(status: fencing) == .ping(checkAfter: .milliseconds(100)))
            #expect(watch.record(status: fencing, now: stamp(10_201 + round * 100)) == nil, "one check is scheduled at a time")
        }
    }

    @Test func `GU1: the watch ends with the postmaster or the guard, and begins again at the next fence`() {
        var killed = fencing
        killed.postmasterPID = nil
        var watch = watchOfLease()
        for latest in [killed, nil] {
            #expect(watch.record(status: fencing, now: stamp(10_000)) != nil)
            #expect(watch.check(status: latest) == .done)
        }
    }
}
