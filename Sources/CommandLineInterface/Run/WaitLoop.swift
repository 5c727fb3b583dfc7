import ClusterModel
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
        let limit = call.waitLimit ?? .zero
        var attempt = call
        var isRetry = false
        while true {
            let result: Result<OperationEnvelope, BastionError>
            let failure: BastionError?
            do throws(BastionError) {
                var answer = try await invoker.invoke(attempt)
                // The daemon has timed only this attempt.
                if isRetry, answer.data?["elapsed_seconds"] != nil {
                    answer.data?.setMember("elapsed_seconds", .number("\(start.duration(to: .now).inSeconds)"))
                }
                (result, failure) = (.success(answer), answer.error)
            } catch {
                (result, failure) = (.failure(error), error)
            }
            let elapsed = start.duration(to: .now) + Self.interval
            guard let failure, failure.code == .unavailable, elapsed < limit else { return try result.get() }
            if !isRetry, !isQuiet { terminal.note("pgbastion: note: \(failure.message); retrying until the timeout") }
            isRetry = true
            await terminal.pause(Self.interval)
            attempt.waitLimit = limit - elapsed
            attempt.timeout = call.timeout - elapsed
        }
    }
}
