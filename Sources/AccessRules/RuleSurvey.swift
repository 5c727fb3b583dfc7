import ClusterModel

/// Puts a typical client of each of the operator's rules before `ProxyAccess`, to find the rules that act differently through a proxy.
package struct RuleSurvey {
    /// Limit: each client is matched against all rules. Those with unusual methods come first.
    private static let ruleLimit: Int = 200
    /// It stands for `all` as a database or role.
    private static let anyName: String = "any_other"

    private let access: ProxyAccess
    private let mode: ProxyTLSMode

    package init(access: ProxyAccess, mode: ProxyTLSMode) {
        self.access = access
        self.mode = mode
    }

    package var effects: ProxyEffects {
        let rules: [AccessRule] = access.server.rules.filter { $0.origin == .operator && $0.strength != .reject }
        var effects: ProxyEffects = ProxyEffects()
        for rule in (rules.filter { $0.strength == .external } + rules.filter { $0.strength != .external }).prefix(Self.ruleLimit) {
            // A rule for loopback is meant for direct connections, unless the members are on loopback too.
            guard let attempt = typicalClient(of: rule), access.addressAtServer(of: attempt.address) == attempt.address,
                access.server.verdict(for: attempt) == .admit(rule)
            else { continue }
            switch access.decide(attempt, mode: mode) {
            case .refused(let message), .refusedByServer(_, _, let message): effects.refusals.append("\(rule): \(message)")
            default: if rule.needsOwnConnection { effects.passThrough.append(rule.description) }
            }
        }
        return effects
    }

    private func typicalClient(of rule: AccessRule) -> LoginAttempt? {
        guard let address = rule.address.certainNetworks.first?.firstHost, let user = rule.scope.users.compactMap(Self.example).first
        else { return nil }
        let database: String? = rule.scope.databases.compactMap { $0 == .sameUser || $0 == .sameRole ? user : Self.example(of: $0) }.first
        guard database != nil || rule.scope.databases.contains(.replication) else { return nil }
        var attempt: LoginAttempt = LoginAttempt(
            address: address, isEncrypted: access.server.tls != .off && rule.scope.kind.includes(.tls), database: database ?? "",
            user: user, isPhysicalReplication: database == nil)
        (attempt.memberOf, attempt.hostName) = ([user], "")
        return attempt
    }

    private static func example(of name: RuleName) -> String? {
        switch name {
        case .all: anyName
        case .literal(let text), .members(let text): text
        case .sameUser, .sameRole, .replication, .pattern: nil
        }
    }
}
