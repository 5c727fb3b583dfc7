import RaftCore

/// Linearizable reads, from the request until the read index is applied.
struct ReadTracker: Sendable {
    enum Resolution {
        case answered(id: UInt64, isConfirmed: Bool)
        case awaitingApply
        /// The context belongs to a lease or virtual IP round.
        case untracked
    }

    private var lastContext: UInt64 = 0
    private var requestsByContext: [UInt64: UInt64] = [:]
    private var awaitingApply: [(id: UInt64, index: LogIndex)] = []

    /// Client reads, lease rounds and virtual IP rounds share one sequence, because Raft reports them all alike.
    mutating func allocateContext() -> UInt64 {
        lastContext += 1
        return lastContext
    }

    /// - Returns: The context to pass to Raft.
    mutating func register(requestID: UInt64) -> UInt64 {
        let context: UInt64 = allocateContext()
        requestsByContext[context] = requestID
        return context
    }

    mutating func resolve(_ read: ReadResult, appliedIndex: LogIndex) -> Resolution {
        guard let id = requestsByContext.removeValue(forKey: read.context) else { return .untracked }
        guard let index = read.index else { return .answered(id: id, isConfirmed: false) }
        if index <= appliedIndex { return .answered(id: id, isConfirmed: true) }
        awaitingApply.append((id, index))
        return .awaitingApply
    }

    /// - Returns: The IDs of the reads that can now be served, newest first.
    mutating func removeReady(appliedIndex: LogIndex) -> [UInt64] {
        var ready: [UInt64] = []
        for position in awaitingApply.indices.reversed() where awaitingApply[position].index <= appliedIndex {
            ready.append(awaitingApply.remove(at: position).id)
        }
        return ready
    }
}
