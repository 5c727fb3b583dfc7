import ClusterModel
import DataCore

extension Replacement {
    /// Executes every step, and throws the first error after the cleanup that it calls for.
    ///
    /// - Parameter wroteNothing: Asked after `displace` has failed: whether the old data is provably as it was.
    func run(
        isolation: isolated (any Actor)? = #isolation, wroteNothing: () -> Bool = { false },
        perform: (Step) async throws(BastionError) -> Void
    ) async throws(BastionError) {
        var replacement: Replacement = self
        var failure: BastionError?
        while let step: Step = replacement.step {
            do {
                try await perform(step)
                replacement.advance(after: .done)
            } catch {
                failure = failure ?? error
                replacement.advance(after: step == .displace && wroteNothing() ? .failedWithoutWriting : .failed)
            }
        }
        if let failure { throw failure }
    }
}
