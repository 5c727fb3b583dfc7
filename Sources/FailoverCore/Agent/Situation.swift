import ClusterModel

/// The result of one evaluation of a `NodeAgent`.
package struct AgentDecision: Sendable {
    package let situation: Situation
    package let steps: [AgentStep]

    init(_ situation: Situation, _ steps: [AgentStep] = []) {
        self.situation = situation
        self.steps = steps
    }

    func after(_ earlier: [AgentStep]) -> AgentDecision { AgentDecision(situation, earlier + steps) }
}

/// Why the agent chose its steps. It is only shown: the agent does not keep it, so no evaluation depends on an earlier one's.
package enum Situation: Sendable, Hashable {
    /// Nothing can be decided: facts are missing, the server is suspended, or a job is running.
    case undecided
    /// The data or the server must not be used, and only an operator can change that.
    case failed(String)
    case stranger, recovering, upgrading, awaitingAcceptance
    case starting, stopping, paused, promoting, primary, stoppedPrimary, withoutPrimary
    /// The server accepts writes without the current token.
    case writable
    /// SE3: the primary's token is below the ballot of this node's pledge.
    case pledged
    case following(source: String, missingWAL: String?)
    /// A clone or rewind is next. `cause` says why the present data cannot follow.
    case copying(cause: String?)
    case awaitingCheckpoint(of: NodeName, cause: String?)
    /// This and the following occur only in a standby cluster.
    case diverged
    case withoutSource(upstream: String)
    case awaitingCopy(source: String)

    /// What is wrong with this node's data.
    var cause: String? {
        switch self {
        case .failed(let cause): cause
        case .copying(let cause), .awaitingCheckpoint(_, let cause): cause
        default: nil
        }
    }

    var missingWAL: String? { if case .following(_, let missing) = self { missing } else { nil } }
}
