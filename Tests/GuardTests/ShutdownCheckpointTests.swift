import ClusterModel
import FailoverCore
import Testing

@Suite struct ShutdownCheckpointTests {
    /// A primary whose shutdown checkpoint advances for 20 s.
    private func stop(budget: Int64, mode: LeaseMode) -> (bench: CoreBench, began: ClockStamp) {
        var bench: CoreBench = CoreBench.primary(milliseconds: 12_000, mode: mode)
        bench.endsOn = [.immediate, .kill]
        let began: ClockStamp = bench.now
        for second: UInt64 in 1...20 {
            bench.order(.stop(budgetMilliseconds: budget))
            bench.advance(.seconds(1))
            bench.feed(.shutdownAdvanced(bytes: second << 20))
        }
        return (bench, began)
    }

    @Test func `SW1: a stop is forced only after its checkpoint has stalled`() {
        let (stopping, began): (CoreBench, ClockStamp) = stop(budget: 3000, mode: .sole)
        var bench: CoreBench = stopping
        #expect(bench.status.checkpointBytes == UInt64(20 << 20))
        bench.advance(.seconds(10))
        #expect(bench.instant(of: .terminateBackends)?.since(began) == .seconds(23))
        #expect(bench.instant(of: .immediate)?.since(began) == .seconds(24))
        #expect(bench.status.lastExit?.cause == .fenced)
        #expect(bench.status.checkpointBytes == nil)
    }

    @Test func `LE4: progress does not postpone fencing`() {
        let (bench, began): (CoreBench, ClockStamp) = stop(budget: 3000, mode: .timed)
        #expect(bench.instant(of: .immediate)?.since(began) == .seconds(11))
        #expect(bench.status.state == .fenced)
    }

    @Test func `SW1: progress after SIGTERM begins the escalation anew`() {
        var bench: CoreBench = CoreBench.primary(mode: .sole)
        bench.endsOn = []
        bench.order(.stop(budgetMilliseconds: 3000))
        bench.advance(.milliseconds(3500))
        bench.feed(.shutdownAdvanced(bytes: 0))
        bench.advance(.milliseconds(3500))
        #expect(bench.signals.suffix(3) == [.fastStop, .terminateBackends, .terminateBackends])
    }

    @Test(arguments: [true, false])
    func `LE16: a checkpoint outlasts the lease once the sessions have ended, until it stalls`(finishes: Bool) {
        var bench: CoreBench = CoreBench.guarded()
        bench.endsOn = [.immediate, .kill]
        bench.order(.stop(budgetMilliseconds: 3000))
        bench.advance(.seconds(2))
        bench.feed(.sessionsEnded)
        for second: UInt64 in 1...20 {
            bench.feed(.shutdownAdvanced(bytes: second << 20))
            bench.advance(.seconds(1))
        }
        #expect(bench.status.state == .stopping && !bench.status.mayBeWritable && !bench.device.hasReset)
        if finishes {
            bench.hasPostmaster = false
            bench.feed(.postmasterExited(waitStatus: 0))
        }
        bench.advance(.seconds(5))
        #expect(bench.status.state == .fenced && !bench.device.hasReset)
        #expect(bench.status.lastExit?.cause == (finishes ? .ordered : .fenced))
    }

    @Test func `LE16: a server that was not told to stop is fenced, whatever is reported`() {
        var bench: CoreBench = CoreBench.primary()
        bench.feed(.sessionsEnded)
        #expect(bench.status.mayBeWritable)
        bench.advance(.seconds(3))
        #expect(bench.status.state == .fenced)
    }

    @Test func `PR6: without a daemon, a lease that outlasts the hold also ends with a clean stop`() {
        var bench: CoreBench = CoreBench.primary(milliseconds: 60_000)
        let began: ClockStamp = bench.now
        bench.order(bench.hold(1, milliseconds: 30_000))
        bench.feed(.daemonDisconnected)
        bench.advance(.seconds(61))
        #expect(bench.instant(of: .fastStop)?.since(began) == .seconds(50))
        #expect(bench.status.lastExit?.cause == .ordered)
    }

    @Test func `SW1: who was disconnected is reported until the server is a primary again`() {
        var bench: CoreBench = CoreBench.primary()
        bench.endsOn = []
        bench.order(.stop(budgetMilliseconds: 3000))
        bench.feed(.sendersEnded(names: ["capture"]))
        bench.hasPostmaster = false
        bench.feed(.postmasterExited(waitStatus: 0))
        #expect(bench.status.endedSenders == ["capture"])
        bench.order(.startInPlace(CoreBench.spec, token: FencingToken(1)))
        #expect(bench.status.state == .primary && bench.status.endedSenders == nil)
    }

    @Test func `SE6: a failover does not wait for the checkpoint`() {
        let (bench, began): (CoreBench, ClockStamp) = stop(budget: 1000, mode: .sole)
        #expect(bench.instant(of: .immediate)?.since(began) == .seconds(2))
    }
}
