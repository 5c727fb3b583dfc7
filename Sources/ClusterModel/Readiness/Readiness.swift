/// Whether a running server could also accept a new session, reload, restart and be promoted now. Each node checks its own.
package struct Readiness: Sendable, Codable, Hashable {
    package struct Problem: Sendable, Codable, Hashable {
        /// PostgreSQL's own error where it has one.
        package var message: String
        /// After a stop, the server would not start again.
        package var blocksRestart: Bool
        /// As the primary, the server could not be configured, store data or feed its replicas.
        package var blocksPromotion: Bool

        package init(message: String, blocksRestart: Bool, blocksPromotion: Bool) {
            self.message = message
            self.blocksRestart = blocksRestart
            self.blocksPromotion = blocksPromotion
        }
    }

    package var problems: [Problem]
    /// The running settings that `SettingsComparison` compares and that are not at their defaults; nil until they were read.
    package var settings: [String: String]?
    /// Of a replica that does not stream: the last error in PostgreSQL's log since it did.
    package var replicationError: String?
    /// nil until they were read, or if the node's version does not read them.
    package var dependencies: DataDependencies?
    /// AG28: of a primary, the first few unlogged relations that have data; nil if there are none.
    package var unloggedRelations: [String]?
    /// SE13: why this replica would not give the primary's answers. It is also the first of `problems`.
    package private(set) var difference: String?
    /// D46: why this replica would not archive WAL as the primary. It is healthy nonetheless, so this is none of `problems`.
    package var archiveObstacle: String?

    package init(problems: [Problem] = [], settings: [String: String]? = nil) {
        self.problems = problems
        self.settings = settings
    }

    package mutating func add(differences: [String]) {
        difference = differences.first
        problems.insert(contentsOf: differences.map { Problem(message: $0, blocksRestart: false, blocksPromotion: true) }, at: 0)
    }

    package var restartObstacle: String? { problems.first(where: \.blocksRestart)?.message }
    package var promotionObstacle: String? { problems.first(where: \.blocksPromotion)?.message ?? archiveObstacle }
}

extension NodeView {
    /// For output that leaves the field out when there is no problem.
    package var readinessProblems: [String]? {
        guard let problems = readiness?.problems, !problems.isEmpty else { return nil }
        return problems.map(\.message)
    }
}
