/// Matches one login attempt against rules.
///
/// - Source: PostgreSQL, `check_hba`, `check_db` and `check_role` in `hba.c`.
struct RuleMatcher {
    /// Ordered so that "and" is the minimum and "or" the maximum.
    enum Match: Comparable {
        case no
        case needsHostName
        case needsRoleMemberships
        /// A regular expression that `NamePattern` does not evaluate.
        case unknown
        case yes

        init(_ value: Bool?, otherwise undecided: Match = .unknown) { self = value.map { $0 ? .yes : .no } ?? undecided }
    }

    /// Safety: PostgreSQL truncates longer names of the startup packet before it looks at any rule.
    private static let nameBytes: Int = 63

    private let attempt: LoginAttempt
    private let database: [UInt8]
    private let user: [UInt8]

    init(_ attempt: LoginAttempt) {
        self.attempt = attempt
        user = Array(attempt.user.utf8.prefix(RuleMatcher.nameBytes))
        database = attempt.database.isEmpty ? user : Array(attempt.database.utf8.prefix(RuleMatcher.nameBytes))
    }

    func match(_ rule: AccessRule) -> Match {
        guard rule.scope.kind.includes(attempt.isEncrypted ? .tls : .plain) else { return .no }
        let address: Match = Match(rule.address.matches(attempt.address, name: attempt.hostName), otherwise: .needsHostName)
        guard address != .no else { return .no }
        let databases: Match = rule.scope.databases.reduce(.no) { max($0, match(database: $1)) }
        guard databases != .no else { return .no }
        return min(address, databases, rule.scope.users.reduce(.no) { max($0, match($1, against: user)) })
    }

    private func match(database name: RuleName) -> Match {
        attempt.isPhysicalReplication ? Match(name == .replication) : match(name, against: database)
    }

    private func match(_ name: RuleName, against value: [UInt8]) -> Match {
        switch name {
        case .all: .yes
        case .replication: .no
        case .sameUser: Match(database == user)
        case .sameRole: isMember(of: database)
        case .literal(let text): Match(text.utf8.elementsEqual(value))
        case .members(let role): isMember(of: Array(role.utf8))
        case .pattern(let pattern): Match(pattern.matches(value))
        }
    }

    private func isMember(of role: [UInt8]) -> Match {
        Match(attempt.memberOf?.contains { $0.utf8.elementsEqual(role) }, otherwise: .needsRoleMemberships)
    }
}
