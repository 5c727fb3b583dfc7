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
            guard generator.areNeeded(given: own) else { return [] }
            return ((name == "samehost" ? loopbackRules(of: own) : []) + generator.copies).map(\.written)
        }
    }

    /// `samehost` includes loopback, where the operator's own rules must go on deciding.
    private static func loopbackRules(of rules: [AccessRule]) -> [AccessRule] {
        guard let last = rules.lastIndex(where: \.address.isLoopback) else { return [] }
        let loopback: [RuleAddress] = ["127.0.0.0/8", "::1"].map { RuleAddress(member: $0) }
        return rules[...last].flatMap { rule -> [AccessRule] in
            let parts: [RuleAddress] = loopback.flatMap { rule.address.intersection($0) ?? [] }
            return (rule.address.isLoopback ? [rule.address] : parts).map { address in
                var copy: AccessRule = rule
                copy.address = address
                return copy
            }
        }
    }

    private init(member: RuleAddress, all: [AccessRule]) {
        self.member = member
        // A client on loopback counts as the member itself, unless the server is on loopback too. Every local account can use any
        // loopback address, so copies give it nothing new.
        rules = all.filter { !$0.address.isLoopback || member.isLoopback }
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
