import ClusterModel
import FailoverCore

/// Creates, rotates and revokes the named tokens of the API.
struct TokenPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    /// - Returns: nil if the request is not about a token.
    func change(_ request: ClusterRequest, review: inout ChangeReview) -> RequestDecision? {
        let command: ClusterCommand
        let summary: String
        switch request {
        case .createToken(let name, let role, let digest):
            guard isRepeated || state.token(named: name) == nil else {
                return .refuse(.refusal("token.unused", "token \"\(name)\" exists", "rotate it, or choose another name"))
            }
            guard state.sortedTokens.count < ClusterState.Caps.tokens else {
                return .refuse(.refusal("token.unused", "the cluster has \(ClusterState.Caps.tokens) tokens already", nil))
            }
            command = .createToken(
                TokenRecord(name: name, role: role, digest: digest, createdAt: observed.wallTime, createdBy: metadata.actor))
            review.ask("token.unused", nil)
            review.steps = ["make token \"\(name)\" with role \(role.rawValue) and print its value"]
            summary = "token \"\(name)\" created"
        case .rotateToken(let name, let digest):
            guard isRepeated || state.token(named: name) != nil else { return .refuse(unknownToken(name)) }
            command = .rotateToken(name: name, digest: digest)
            review.steps = ["refuse the old value of token \"\(name)\"", "print a new one"]
            summary = "token \"\(name)\" has a new value"
        case .revokeToken(let name):
            guard isRepeated || state.token(named: name) != nil else { return .refuse(unknownToken(name)) }
            command = .revokeToken(name: name)
            review.steps = ["refuse token \"\(name)\" from now on"]
            summary = "token \"\(name)\" revoked"
        default: return nil
        }
        return .propose(command, reply: ClusterReply(summary: summary))
    }

    /// Q10: answered from the first outcome by `apply`.
    private var isRepeated: Bool {
        metadata.idempotencyKey.map { key in state.idempotency.contains { $0.requestID == key } } ?? false
    }

    private func unknownToken(_ name: String) -> BastionError {
        BastionError(.notFound, "there is no token \"\(name)\"", hint: "see `pgbastion token list`")
    }
}
