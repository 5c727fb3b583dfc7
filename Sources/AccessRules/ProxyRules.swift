/// The lines that let a member's proxy log in on behalf of any client that the operator's rules admit (decision 0054).
///
/// The proxy applies the client's own rule and method. From a member's address the server must therefore ask for the weakest method
/// that any address is entitled to, for that transport, database and role.
struct ProxyRules {
    private let member: RuleAddress
    /// The operator's host rules, without those that are meant for the server's own machine only.
    private let rules: [AccessRule]

    /// - Parameter members: IP addresses or host names; `samehost` stands for the server's own machine.
    /// - Returns: No lines for a member that the operator's rules serve as they are.
    static func lines(for rules: [AccessRule], members: [String]) -> [String] {
        let own: [AccessRule] = rules.filter { $0.origin == .operator && $0.scope.kind != .local }
        return Set(members).sorted().flatMap { name -> [String] in
            let member: RuleAddress = name == "samehost" ? .local(keyword: name, networks: []) : RuleAddress(member: name)
            let generator: ProxyRules = ProxyRules(member: member, all: own)
            return generator.areNeeded(given: own) ? generator.copies.map(\.written) : []
        }
    }

    private init(member: RuleAddress, all: [AccessRule]) {
        self.member = member
        // A password rule for loopback, as every default file has, would otherwise take the place of these methods for everybody.
        let hasExternal: Bool = all.contains { $0.strength == .external && !$0.address.isLoopback }
        rules = all.filter { rule in
            guard rule.address.isLoopback, member.networks?.isEmpty != false || !rule.address.contains(member) else { return true }
            return rule.strength != .trust && rule.scope.databases != [.replication] && !hasExternal
        }
    }

    /// Through a proxy, `ident` would identify the proxy's own account.
    private static func isCopied(_ rule: AccessRule) -> Bool { rule.strength != .reject && rule.method != "ident" }

    private func areNeeded(given all: [AccessRule]) -> Bool {
        let isKnown: Bool = member.networks?.isEmpty == false
        let applicable: [AccessRule] = all.filter { !isKnown || $0.address.intersection(member) != [] }
        return rules.contains { rule in
            guard ProxyRules.isCopied(rule) else { return false }
            let earlier: ArraySlice<AccessRule> = all.prefix { $0 != rule }
            for other in applicable where other.scope.mayOverlap(rule.scope) {
                let shadows: Bool = other.address.contains(rule.address) && earlier.contains(other)
                guard shadows || other == rule || rule.demandsAsMuch(as: other) else { return true }
                let applies: Bool = isKnown ? other.address.contains(member) : other.address == .all
                if applies, other.scope.contains(rule.scope) { return false }
            }
            return true
        }
    }

    /// One pass for each strength, the weakest first.
    private var copies: [AccessRule] {
        var result: [AccessRule] = []
        for strength in AccessRule.Strength.allCases {
            for index in rules.indices {
                let rule: AccessRule = rules[index]
                let isDue: Bool = rule.strength == strength && ProxyRules.isCopied(rule)
                guard var copy = isDue ? rule : shadow(at: index, over: strength) else { continue }
                copy.address = member
                if copy.method == "password" { copy.method = "md5" }
                if !result.contains(where: { $0.scope.contains(copy.scope) }) { result.append(copy) }
            }
        }
        return result
    }

    /// A stronger rule that wins over later ones of `strength` at all their addresses must win over their copies too.
    private func shadow(at index: Int, over strength: AccessRule.Strength) -> AccessRule? {
        var rule: AccessRule = rules[index]
        let overlapping: [Int] = rules.indices.filter { ProxyRules.isCopied(rules[$0]) && rules[$0].scope.mayOverlap(rule.scope) }
        let later: [Int] = overlapping.filter { $0 > index && rules[$0].strength == strength }
        guard rule.strength > strength, !later.isEmpty, later.allSatisfy({ rule.address.contains(rules[$0].address) }) else { return nil }
        // The copy also hides those of the following passes, so it may ask for no more than any of them that can decide.
        let hidden: [AccessRule] = overlapping.filter { $0 < index || !rule.address.contains(rules[$0].address) }.map { rules[$0] }
            .filter { $0.strength > strength || ($0.strength == .external && strength == .external) }
        if let weakest = hidden.min(by: { $0.strength < $1.strength }), weakest.strength < rule.strength {
            // A method that needs a client certificate is valid only in a `hostssl` line.
            guard !weakest.needsClientCertificate || rule.scope.kind == .hostssl else { return nil }
            rule.method = weakest.method
            rule.options = weakest.options
        }
        return rule
    }
}
