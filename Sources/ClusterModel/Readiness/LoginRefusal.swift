/// DE12: a running server refuses new sessions for a reason of its own. Open sessions and streams may go on.
///
/// Refusals that concern the client, or that the next primary would repeat, are not counted: see `LoginFault` in `PostgresControl`.
package struct LoginRefusal: Sendable, Codable, Hashable {
    package enum Cause: String, Sendable, Codable, Hashable {
        /// The running instance is broken: its shared memory is gone, or it was told to shut down and waits for its sessions.
        case instance
        /// It lacks memory, file descriptors or processes.
        case resources
        /// It cannot read its files. A restart would only end the sessions that still work.
        case files

        /// Limit: a peak of load may pass by itself. Before files count, every other node has tested a login too.
        var patience: Duration {
            switch self {
            case .instance: .seconds(5)
            case .files: .seconds(15)
            case .resources: .seconds(30)
            }
        }
    }

    package static let prefix: String = "a new session fails: "

    /// A report may be older than a restart.
    package var postmasterPID: Int32
    package var cause: Cause
    /// PostgreSQL's own message where it has one.
    package var reason: String
    /// Logins that failed in a row, and the time from the first to the last.
    package var count: Int
    package var milliseconds: Int64

    package init(postmasterPID: Int32, cause: Cause, reason: String, count: Int, milliseconds: Int64) {
        self.postmasterPID = postmasterPID
        self.cause = cause
        self.reason = reason
        self.count = count
        self.milliseconds = milliseconds
    }

    /// The count keeps a stall of the daemon between two failures from counting as a long refusal.
    package var isPersistent: Bool { count >= 4 && Duration.milliseconds(milliseconds) >= cause.patience }

    package var text: String { Self.prefix + reason }

    /// What an operator can do.
    package func advice(node: String, isPrimary: Bool) -> String {
        guard cause == .files else { return "run `pgbastion node restart \(node)`" }
        return "repair its files, or run " + (isPrimary ? "`pgbastion failover`" : "`pgbastion node reinit \(node)`")
    }
}

extension PostgresFacts {
    /// `readiness` as it is shown. The readiness check runs less often than the test of a login, and does not know the node.
    package func shownReadiness(node: NodeName, isPrimary: Bool) -> Readiness? {
        guard let refusal = loginRefusal, refusal.isPersistent else { return readiness }
        var shown: Readiness = readiness ?? Readiness()
        shown.problems.removeAll { $0.message.hasPrefix(LoginRefusal.prefix) }
        let message: String = "\(refusal.text); \(refusal.advice(node: node.rawValue, isPrimary: isPrimary))"
        shown.problems.append(Readiness.Problem(message: message, blocksRestart: false, blocksPromotion: true))
        return shown
    }
}
