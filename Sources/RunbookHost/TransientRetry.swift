import ClusterModel
import Operations

/// Repeats a request while a daemon restarts or the cluster elects a Raft leader. The request must be safe to repeat.
struct TransientRetry {
    /// Limit: no attempt begins later than this after the first.
    var timeout: Duration = .seconds(15)
    var signals: SignalBox?
    /// Called with the first error, before the second attempt.
    var onRetry: (BastionError) -> Void = { _ in }

    /// - Returns: The first result that is not a transient error; after the timeout or a signal, the last error.
    func result<Value>(of request: () async -> Result<Value, BastionError>) async -> Result<Value, BastionError> {
        let deadline = ContinuousClock.now + timeout
        var isFirstAttempt = true
        while true {
            let result = await request()
            guard case .failure(let error) = result, error.code.isTransient, .now < deadline, signals?.all.isEmpty != false else {
                return result
            }
            if isFirstAttempt { onRetry(error) }
            isFirstAttempt = false
            do { try await Task.sleep(for: .milliseconds(250)) } catch { return result }
        }
    }
}

extension ErrorCode {
    /// An election or a restart of the daemon causes it, and ends by itself.
    var isTransient: Bool { [.unavailable, .noLeader, .notLeader, .timeout].contains(self) }
}
