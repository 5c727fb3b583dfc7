import ClusterModel
import Operations

/// `verify`: waits in short requests, so that no connection must last for hours, and tells the progress between them.
struct VerifyLoop: Sendable {
    private static let step: Duration = .seconds(2)
    /// Limit: a request lasts longer than its step while a node does not answer.
    private static let requestTimeout: Duration = .seconds(40)
    /// Limit: for a daemon that does not answer, as during a restart.
    private static let patience: Duration = .seconds(30)

    let call: OperationCall
    let isQuiet: Bool
    let terminal: Terminal

    func run(through invoker: any OperationInvoker) async throws(BastionError) -> OperationEnvelope {
        guard let limit = call.waitLimit else { throw BastionError(.usage, "'pgbastion verify' cannot run with --no-wait.") }
        let outcome = await terminal.untilInterrupted { () async -> Result<OperationEnvelope?, BastionError> in
            do throws(BastionError) { return .success(try await follow(through: invoker, limit: limit)) } catch { return .failure(error) }
        }
        if !outcome.wasInterrupted, let answer = try outcome.value.get() { return answer }
        var stop: OperationCall = call
        stop.input.setMember("cancel", .bool(true))
        (stop.waitLimit, stop.timeout) = (nil, .seconds(10))
        var hint: String?
        do throws(BastionError) { _ = try await invoker.invoke(stop).get() } catch {
            hint = "a node that could not be told stops within a minute"
        }
        if outcome.wasInterrupted { throw terminal.interrupted("the verification was stopped", hint: hint) }
        throw BastionError(.timeout, "the verification was stopped after \(DurationValue(limit))", hint: "raise --timeout or --max-rate")
    }

    /// nil if it is still running after `limit`.
    private func follow(through invoker: any OperationInvoker, limit: Duration) async throws(BastionError) -> OperationEnvelope? {
        let start: ContinuousClock.Instant = .now
        let noteInterval: Duration = terminal.isErrorTerminal ? .seconds(10) : .seconds(60)
        var attempt: OperationCall = call
        (attempt.waitLimit, attempt.timeout) = (Self.step, Self.requestTimeout)
        var answeredAt: ContinuousClock.Instant?
        var nextNote: ContinuousClock.Instant = start
        while !Task.isCancelled, start.duration(to: .now) < limit {
            let answer: OperationEnvelope
            do throws(BastionError) {
                answer = try await invoker.invoke(attempt)
                if let error = answer.error, error.code == .unavailable { throw error }
            } catch {
                guard let answeredAt, answeredAt.duration(to: .now) < Self.patience else { throw error }
                await terminal.pause(Self.step)
                continue
            }
            answeredAt = .now
            guard let data = answer.data, data["is_running"]?.bool == true else { return answer }
            if !isQuiet, ContinuousClock.now >= nextNote {
                terminal.note(try JSONText.decode(VerifyOutput.self, from: data).summary)
                nextNote = .now + noteInterval
            }
        }
        return nil
    }
}
