import ClusterModel

/// The lines that keep a general rule such as `host all all all` from admitting the service roles. They follow the members' lines.
///
/// The operator's rules go on applying to these roles at the addresses that are meant for them: those of a rule that names one of the
/// roles, or that allows the replication role physical replication, as for a standby cluster or a backup server.
enum ServiceRoleRules {
    static func lines(for rules: [AccessRule], replicationUser: String, rewindUser: String) -> [String] {
        let own: [AccessRule] = rules.filter { $0.origin == .operator && $0.scope.kind != .local }
        let roles: [String] = [replicationUser, rewindUser]
        var meantAddresses: Set<RuleAddress> = []
        let meant = own.indices.filter { position in
            let rule = own[position]
            let replicates = rule.scope.databases.contains(.replication) && covers(rule, role: replicationUser) && !rule.address.isLoopback
            guard rule.strength != .reject, replicates || roles.contains(where: { names(rule, role: $0) }) else { return false }
            return meantAddresses.insert(rule.address).inserted
        }
        let lines = meant.isEmpty ? [] : narrowed(own, to: roles, atAddressesOf: RuleSet(meant))
        // `all` does not include physical replication, which only the operator's own `replication` rules allow.
        return lines + [
            "host all \(AuthFile.quoted(replicationUser)) all reject", "host all,replication \(AuthFile.quoted(rewindUser)) all reject",
        ]
    }

    /// The parts of `rules` that apply to `roles` at the addresses of the rules in `meant`, each line once.
    ///
    /// - Limit: A host name is compared with each of those addresses.
    private static func narrowed(_ rules: [AccessRule], to roles: [String], atAddressesOf meant: RuleSet) -> [String] {
        let addresses = AddressIndex(rules.map(\.address))
        var written: Set<String> = []
        return rules.indices.flatMap { position -> [String] in
            var rule = rules[position]
            rule.scope.users = roles.filter { covers(rule, role: $0) }.map { .literal($0) }
            rule.scope.databases.removeAll { $0 == .replication }
            guard !rule.scope.users.isEmpty, !rule.scope.databases.isEmpty else { return [] }
            let undecided = rule.strength == .reject ? [rule.address] : []
            let parts = addresses.rules(near: position, among: meant).flatMap { rule.address.intersection(rules[$0].address) ?? undecided }
            var seen: Set<RuleAddress> = []
            return parts.filter { seen.insert($0).inserted }.map { rule.moved(to: $0).written }.filter { written.insert($0).inserted }
        }
    }

    private static func names(_ rule: AccessRule, role: String) -> Bool {
        rule.scope.users.contains { $0 == .literal(role) || $0 == .members(of: role) }
    }

    private static func covers(_ rule: AccessRule, role: String) -> Bool {
        names(rule, role: role) || rule.scope.users.contains { $0.contains(.literal(role)) }
    }
}
