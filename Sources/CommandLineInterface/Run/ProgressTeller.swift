import ClusterModel
import Operations

/// Tells the phases of a change while a daemon carries it out, and detaches at Ctrl-C.
///
/// The daemon waits for the outcome and answers with the whole result; the phases are read beside it, so a failure to
/// read them changes nothing.
struct ProgressTeller: Sendable {
    private static let firstLook: Duration = .milliseconds(300)
    private static let interval: Duration = .milliseconds(250)

    private enum Event: Sendable {
        case answered(Result<OperationEnvelope, BastionError>)
        case interrupted
    }

    /// Of the change.
    var requestID: RequestID
    var progress: ProgressLines
    var invoker: any OperationInvoker
    var terminal: Terminal

    /// - Parameter change: Sends it and waits for the answer.
    func during(
        _ change: @escaping @Sendable () async throws(BastionError) -> OperationEnvelope
    ) async throws(BastionError) -> OperationEnvelope {
        let (events, continuation) = AsyncStream.makeStream(of: Event.self)
        let asking = Task {
            do throws(BastionError) {
                continuation.yield(.answered(.success(try await change())))
            } catch {
                continuation.yield(.answered(.failure(error)))
            }
        }
        let telling = Task { await tell() }
        let listening = Task {
            await terminal.interruption()
            if !Task.isCancelled { continuation.yield(.interrupted) }
        }
        var first: Event?
        for await event in events {
            first = event
            break
        }
        asking.cancel()
        telling.cancel()
        listening.cancel()
        var told = await telling.value
        switch first {
        case .answered(let result):
            let envelope = try result.get()
            // The last phases end together with the operation: one more look, when there was something to tell at all.
            if !told.isEmpty { progress.show(told.newPhases(in: await look())) }
            return envelope
        case .interrupted, nil:
            throw detached(told.operationID)
        }
    }

    private func detached(_ operationID: String?) -> BastionError {
        terminal.interrupted(
            "detached; the operation continues in the cluster",
            hint: operationID.map { "follow it with `pgbastion op wait \($0)`" }
                ?? "find it with `pgbastion op list`", operationID: operationID)
    }

    /// Reads the running operation of this request again and again until cancelled.
    private func tell() async -> ToldPhases {
        var told = ToldPhases()
        var turn = 0
        await terminal.pause(Self.firstLook)
        while !Task.isCancelled {
            let seen = await look()
            if !Task.isCancelled, let seen {
                if told.operationID == nil { progress.announce(seen) }
                progress.show(told.newPhases(in: seen))
                progress.spin(seen, turn: turn)
                turn += 1
            }
            await terminal.pause(Self.interval)
        }
        progress.clear()
        return told
    }

    private func look() async -> RunningOperation? {
        guard progress.isShown || progress.asJSON, let id = RequestID("\(requestID)-progress") else { return nil }
        let list = OperationCall(operation: "op.list", requestID: id, timeout: .seconds(2))
        do throws(BastionError) {
            return RunningOperation.find(startedBy: requestID.rawValue, in: try await invoker.invoke(list).data)
        } catch {
            // Progress is a courtesy: the result of the call decides.
            return nil
        }
    }
}
