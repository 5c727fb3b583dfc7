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
            bench.feed(.checkpointAdvanced(bytes: second << 20))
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

    @Test func `SE6: a failover does not wait for the checkpoint`() {
        let (bench, began): (CoreBench, ClockStamp) = stop(budget: 1000, mode: .sole)
        #expect(bench.instant(of: .immediate)?.since(began) == .seconds(2))
    }
}
