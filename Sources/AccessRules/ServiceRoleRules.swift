/// The lines that keep a general rule such as `host all all all` from admitting the service roles. They follow the members' lines.
///
/// The operator's rules go on applying to these roles at the addresses that are meant for them: those of a rule that names one of the
/// roles, or that allows the replication role physical replication, as for a standby cluster or a backup server.
enum ServiceRoleRules {
    static func lines(for rules: [AccessRule], replicationUser: String, rewindUser: String) -> [String] {
        let own: [AccessRule] = rules.filter { $0.origin == .operator && $0.scope.kind != .local }
        let roles: [String] = [replicationUser, rewindUser]
        let meant: [RuleAddress] = own.filter { rule in
            guard rule.strength != .reject else { return false }
            if roles.contains(where: { names(rule, role: $0) }) { return true }
            return rule.scope.databases.contains(.replication) && covers(rule, role: replicationUser) && !rule.address.isLoopback
        }.map(\.address)
        var lines: [String] = []
        for var rule in meant.isEmpty ? [] : own {
            rule.scope.users = roles.filter { covers(rule, role: $0) }.map { .literal($0) }
            rule.scope.databases.removeAll { $0 == .replication }
            guard !rule.scope.users.isEmpty, !rule.scope.databases.isEmpty else { continue }
            let address: RuleAddress = rule.address
            for part in meant.flatMap({ address.intersection($0) ?? (rule.strength == .reject ? [address] : []) }) {
                rule.address = part
                if !lines.contains(rule.written) { lines.append(rule.written) }
            }
        }
        // `all` does not include physical replication, which only the operator's own `replication` rules allow.
        return lines + [
            "host all \(AuthFile.quoted(replicationUser)) all reject", "host all,replication \(AuthFile.quoted(rewindUser)) all reject",
        ]
    }

    private static func names(_ rule: AccessRule, role: String) -> Bool {
        rule.scope.users.contains { $0 == .literal(role) || $0 == .members(of: role) }
    }

    private static func covers(_ rule: AccessRule, role: String) -> Bool {
        names(rule, role: role) || rule.scope.users.contains { $0.contains(.literal(role)) }
    }
}
