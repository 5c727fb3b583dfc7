import ClusterModel
import Host
import Testing

@Suite struct RetryTests {
    /// The delay of each attempt, and the code of the last error. Attempts fail with `codes`, and then with the last of them.
    private func attempts(failingWith codes: [ErrorCode], timeout: Duration) async -> (delays: [Duration], code: ErrorCode?) {
        var delays: [Duration] = []
        let last = await Retry(timeout: timeout, interval: .milliseconds(10)).result { (delay) async throws(BastionError) -> Int in
            delays.append(delay)
            throw BastionError(codes[min(delays.count, codes.count) - 1], "it failed")
        } while: { result, _ in
            result.failure?.code == .noLeader
        }
        return (delays, last.failure?.code)
    }

    @Test func `the first result that the predicate declines is final`() async {
        let (delays, code) = await attempts(failingWith: [.noLeader, .noLeader, .timeout, .noLeader], timeout: .seconds(600))
        #expect(code == .timeout)
        #expect(delays.count == 3 && delays[0] == .zero && delays[2] >= .milliseconds(20))
    }

    @Test(arguments: [Duration.zero, .milliseconds(100)])
    func `the timeout ends the retries with the last error`(timeout: Duration) async {
        let (delays, code) = await attempts(failingWith: [.noLeader], timeout: timeout)
        #expect(code == .noLeader)
        #expect(delays.first == .zero && delays.dropFirst().allSatisfy { $0 < timeout })
    }

    @Test func `cancellation ends the retries`() async {
        let task = Task { await attempts(failingWith: [.noLeader], timeout: .seconds(600)) }
        task.cancel()
        #expect(await task.value.code == .interrupted)
    }
}
