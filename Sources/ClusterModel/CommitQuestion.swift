/// What a proxy asks about a primary before it tells a client of a commit (PX18, PX19).
package struct CommitQuestion: Sendable, Hashable, Codable {
    package enum Subject: String, Sendable, Hashable, Codable { case positions, sessions }

    package var server: NodeName
    package var subject: Subject

    package init(server: NodeName, subject: Subject) {
        self.server = server
        self.subject = subject
    }
}

package enum CommitAnswer: Sendable, Hashable, Codable {
    /// - Parameter replicated: A commit up to here no longer waits. Without synchronous replicas it is `flushed`.
    case positions(flushed: LSN, replicated: LSN)
    /// - Parameters:
    ///   - waiting: The server processes that wait for the replicas.
    ///   - quiet: The logins whose default of `client_min_messages` hides warnings.
    case sessions(waiting: Set<Int>, quiet: [LoginScope])
    /// The server takes no connections, or is no primary.
    case notServing
    /// Its daemon does not know the question.
    case unsupported
}

/// The logins that a default applies to; nil stands for all.
package struct LoginScope: Sendable, Hashable, Codable {
    private var role: String?
    private var database: String?

    package init(role: String?, database: String?) {
        self.role = role
        self.database = database
    }

    package func contains(role: String, database: String) -> Bool { self.role ?? role == role && self.database ?? database == database }
}
