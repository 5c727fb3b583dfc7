import ClusterModel

/// Repeats a request until a deadline.
package struct Retry {
    /// Limit: no attempt begins later than this after the first.
    private let timeout: Duration
    private let interval: Duration

    package init(timeout: Duration, interval: Duration = .milliseconds(250)) { (self.timeout, self.interval) = (timeout, interval) }

    /// - Parameters:
    ///   - attempt: Receives its delay after the first attempt.
    ///   - shouldRepeat: Receives a result and the delay of the next attempt, and is called only if there is time for one. It must
    ///     return false for a request that may have arrived and is not safe to repeat.
    /// - Returns: The last result, or `interrupted` if the task is cancelled between two attempts.
    package func result<Value>(
        of attempt: (_ delay: Duration) async throws(BastionError) -> Value,
        while shouldRepeat: (Result<Value, BastionError>, _ delay: Duration) -> Bool
    ) async -> Result<Value, BastionError> {
        let start = ContinuousClock.now
        var delay = Duration.zero
        while true {
            let result: Result<Value, BastionError>
            do throws(BastionError) { result = .success(try await attempt(delay)) } catch { result = .failure(error) }
            delay = start.duration(to: .now) + interval
            guard delay < timeout, shouldRepeat(result, delay) else { return result }
            do { try await Task.sleep(for: interval) } catch { return .failure(BastionError(.interrupted, "the wait was interrupted")) }
        }
    }
}

extension Result {
    package var failure: Failure? { if case .failure(let error) = self { error } else { nil } }
}
