import ClusterModel
import Testing

@testable import FailoverCore

@Suite struct ReplacementAgentTests {
    @Test func `AG19 a rewind whose source does not answer is repeated, and never becomes a clone`() {
        let bench = AgentBench("a")
        bench.bServesTimeline3(fork: 800)
        bench.stopped(at(2, 900), wasStandby: false)
        for attempt in 1...8 {
            guard let action = bench.job(.inspectStopped), case .rewind = action else {
                Issue.record("attempt \(attempt) is no rewind: \(bench.jobs)")
                return
            }
            bench.finish(action, .failed(BastionError(.unavailable, "too many clients")))
            bench.wait(16_000)
        }
    }
}
