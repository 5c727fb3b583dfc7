import ClusterModel

/// The lines that let a member's proxy log in on behalf of any client that the operator's rules admit (decision 0054).
///
/// The proxy applies the client's own rule and method. From a member's address the server must therefore ask for the weakest method
/// that any address is entitled to, for that transport, database and role.
struct ProxyRules {
    /// The operator's host rules.
    private let rules: [AccessRule]
    private let scopes: ScopeIndex
    private let addresses: AddressIndex
    private var byStrength: [AccessRule.Strength: RuleSet] = [:]
    /// By method and options.
    private var byAuthentication: [[String]: RuleSet] = [:]
    /// Those that admit a client of a proxy. Through a proxy, `ident` would identify the proxy's own account.
    private var copyable: RuleSet = RuleSet()
    /// Those that are not meant for the server's own machine only.
    private var remote: RuleSet = RuleSet()
    /// Without the repetitions of a file that is included twice.
    private var distinct: RuleSet = RuleSet()

    /// - Parameter members: IP addresses or host names; `samehost` stands for the server's own machine.
    /// - Returns: No lines for a member that the operator's rules serve as they are.
    static func lines(for rules: [AccessRule], members: [String]) -> [String] {
        guard !members.isEmpty else { return [] }
        let own = rules.filter { $0.origin == .operator && $0.scope.kind != .local }
        let generator = ProxyRules(rules: own)
        var copiesByLoopback: [Bool: [AccessRule]] = [:]
        return Set(members).sorted().flatMap { name -> [String] in
            let member: RuleAddress = name == "samehost" ? .local(keyword: name, networks: []) : RuleAddress(member: name)
            // A client on loopback counts as the member itself, unless the server is on loopback too. Every local account can use any
            // loopback address, so copies give it nothing new.
            let relevant = member.isLoopback ? RuleSet(own.indices) : generator.remote
            guard generator.areNeeded(for: member, copying: relevant) else { return [] }
            let copies = copiesByLoopback[member.isLoopback] ?? generator.copies(of: relevant)
            copiesByLoopback[member.isLoopback] = copies
            return ((name == "samehost" ? loopbackRules(of: own) : []) + copies.map { $0.moved(to: member) }).map(\.written)
        }
    }

    /// `samehost` includes loopback, where the operator's own rules must go on deciding.
    private static func loopbackRules(of rules: [AccessRule]) -> [AccessRule] {
        guard let last = rules.lastIndex(where: \.address.isLoopback) else { return [] }
        let loopback = IPNetwork.loopback.map { RuleAddress.network($0) }
        return rules[...last].flatMap { rule -> [AccessRule] in
            let parts = loopback.flatMap { rule.address.intersection($0) ?? [] }
            return (rule.address.isLoopback ? [rule.address] : parts).map { rule.moved(to: $0) }
        }
    }

    private init(rules: [AccessRule]) {
        self.rules = rules
        scopes = ScopeIndex(rules.map(\.scope))
        addresses = AddressIndex(rules.map(\.address))
        var seen: Set<AccessRule> = []
        for (position, rule) in rules.enumerated() {
            byStrength[rule.strength, default: RuleSet()].insert(position)
            byAuthentication[[rule.method] + rule.options, default: RuleSet()].insert(position)
            if rule.strength != .reject, rule.method != "ident" { copyable.insert(position) }
            if !rule.address.isLoopback { remote.insert(position) }
            if seen.insert(rule).inserted { distinct.insert(position) }
        }
    }

    /// Whether a client of one of the `relevant` rules could be refused, or asked for more, when it comes from the address of `member`.
    private func areNeeded(for member: RuleAddress, copying relevant: RuleSet) -> Bool {
        let isKnown = member.networks?.isEmpty == false
        let applicable = RuleSet(distinct.filter { !isKnown || rules[$0].address.intersection(member) != [] })
        let certain = RuleSet(applicable.filter { isKnown ? rules[$0].address.contains(member) : rules[$0].address == .all })
        return relevant.intersection(copyable).intersection(distinct).contains { position in
            let rule = rules[position]
            guard let deciding = scopes.first(containing: rule.scope, among: certain) else { return true }
            // These win at the client's own address too.
            let shadowing = addresses.rules(around: position).before(position)
            let stricter = applicable.before(deciding + 1).subtracting(shadowing).subtracting(rulesSatisfied(by: rule))
            return scopes.first(overlapping: rule.scope, among: stricter) != nil
        }
    }

    /// The rules whose authentication every client of `rule` passes. Below `external`, only their strength decides that.
    private func rulesSatisfied(by rule: AccessRule) -> RuleSet {
        var found = byAuthentication[[rule.method] + rule.options] ?? RuleSet()
        for (strength, group) in byStrength where strength < .external {
            if group.prefix(1).contains(where: { rule.demandsAsMuch(as: rules[$0]) }) { found.formUnion(group) }
        }
        return found
    }

    /// One pass for each strength, the weakest first. The copies still have their own addresses.
    private func copies(of relevant: RuleSet) -> [AccessRule] {
        let admitting = byStrength.mapValues { $0.intersection(relevant).intersection(copyable) }
        var result: [AccessRule] = []
        var copied = RuleSet()
        for strength in AccessRule.Strength.allCases {
            guard let due = admitting[strength] else { continue }
            let stronger = byStrength.filter { $0.key > strength }.values.reduce(into: RuleSet()) { $0.formUnion($1) }
            for position in due.union(stronger.intersection(relevant)) {
                let rule = rules[position]
                guard scopes.first(containing: rule.scope, among: copied) == nil,
                    var copy = rule.strength == strength ? rule : shadow(at: position, over: strength, admitting: admitting)
                else { continue }
                if copy.method == "password" { copy.method = "md5" }
                result.append(copy)
                copied.insert(position)
            }
        }
        return result
    }

    /// A stronger rule that wins over later ones of `strength` at all their addresses must win over their copies too.
    ///
    /// - Parameter admitting: The rules that are copied, by strength.
    private func shadow(at position: Int, over strength: AccessRule.Strength, admitting: [AccessRule.Strength: RuleSet]) -> AccessRule? {
        var rule = rules[position]
        let beaten = addresses.rules(within: position).after(position)
        func first(of candidates: RuleSet?) -> Int? { candidates.flatMap { scopes.first(overlapping: rule.scope, among: $0) } }
        let later = admitting[strength]?.after(position)
        guard first(of: later) != nil, first(of: later?.subtracting(beaten)) == nil else { return nil }
        // The copy also hides those of the following passes, so it may ask for no more than any of them that can decide.
        for hidden in AccessRule.Strength.allCases where (hidden > strength || hidden == .external) && hidden < rule.strength {
            guard let weakest = first(of: admitting[hidden]?.subtracting(beaten)).map({ rules[$0] }) else { continue }
            // A method that needs a client certificate is valid only in a `hostssl` line.
            guard !weakest.needsClientCertificate || rule.scope.kind == .hostssl else { return nil }
            rule.method = weakest.method
            rule.options = weakest.options
            break
        }
        return rule
    }
}
