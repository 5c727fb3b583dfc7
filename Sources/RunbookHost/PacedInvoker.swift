import ClusterModel
import Operations

/// Repeats a request that the API's rate limit has refused. Over TCP, a run's journal alone exceeds that limit.
struct PacedInvoker: OperationInvoker {
    let base: any OperationInvoker

    /// Limit: the API admits five changes a second.
    private static let interval: Duration = .milliseconds(200)
    private static let attemptLimit: Int = 50

    func invoke(_ call: DaemonCall) async throws(BastionError) -> OperationEnvelope {
        for _ in 1..<Self.attemptLimit {
            do throws(BastionError) {
                let answer: OperationEnvelope = try await base.invoke(call)
                guard answer.error?.code == .rateLimited else { return answer }
            } catch {
                guard error.code == .rateLimited else { throw error }
            }
            do { try await Task.sleep(for: Self.interval) } catch { break }
        }
        return try await base.invoke(call)
    }
}
