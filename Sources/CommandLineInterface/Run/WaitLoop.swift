import ClusterModel
import Host
import Operations

/// `wait` and `op wait`: repeats the request until its deadline while no daemon is available, as during a restart.
struct WaitLoop: Sendable {
    static let operations: [String] = ["wait", "op.wait"]
    private static let interval: Duration = .milliseconds(200)

    let call: OperationCall
    let isQuiet: Bool
    let terminal: Terminal

    /// Ends like its last attempt.
    func run(through invoker: any OperationInvoker) async throws(BastionError) -> OperationEnvelope {
        let start = ContinuousClock.now
        var hasNoted = false
        let retry = Retry(timeout: call.waitLimit ?? .zero, interval: Self.interval)
        let last = await retry.result { (delay) async throws(BastionError) -> OperationEnvelope in
            var attempt = call
            attempt.waitLimit = call.waitLimit.map { $0 - delay }
            attempt.timeout -= delay
            var answer = try await invoker.invoke(attempt)
            // The daemon has timed only this attempt.
            if delay > .zero, answer.data?["elapsed_seconds"] != nil {
                answer.data?.setMember("elapsed_seconds", .number("\(start.duration(to: .now).inSeconds)"))
            }
            return answer
        } while: { result, _ in
            let failure: BastionError? = if case .success(let answer) = result { answer.error } else { result.failure }
            guard let failure, failure.code == .unavailable else { return false }
            if !hasNoted, !isQuiet { terminal.note("pgbastion: note: \(failure.message); retrying until the timeout") }
            hasNoted = true
            return true
        }
        return try last.get()
    }
}
