import ClusterModel

/// The lines that let a member's proxy log in on behalf of any client that the operator's rules admit (decision 0054).
///
/// The proxy applies the client's own rule and method. From a member's address the server must therefore ask for the weakest method
/// that any address is entitled to, for that transport, database and role. Every account on that machine has this address
/// too, so `trust` is copied only as `ProxyTrust` allows.
struct ProxyRules {
    /// What the copies for a member depend on.
    private struct Need: Hashable {
        var isLoopback: Bool
        /// The `trust` rules that would give the member's accounts a login which they do not have.
        var widening: [Int]
    }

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
    static func lines(for rules: [AccessRule], members: [String], trust: ProxyTrust) -> [String] {
        guard !members.isEmpty else { return [] }
        let own = rules.filter { $0.origin == .operator && $0.scope.kind != .local }
        let generator = ProxyRules(rules: own)
        var copiesByNeed: [Need: [AccessRule]] = [:]
        return Set(members).sorted().flatMap { name -> [String] in
            let member: RuleAddress = name == "samehost" ? .local(keyword: name, networks: []) : RuleAddress(member: name)
            // A client on loopback counts as the member itself, unless the server is on loopback too.
            let relevant = member.isLoopback ? RuleSet(own.indices) : generator.remote
            guard generator.areNeeded(for: member, copying: relevant) else { return [] }
            let need = Need(isLoopback: member.isLoopback, widening: trust == .byAddress ? [] : generator.trustRules(widening: member))
            let widening = RuleSet(need.widening).intersection(relevant)
            let copies =
                copiesByNeed[need]
                ?? generator.copies(of: trust == .unavailable ? relevant.subtracting(widening) : relevant, certifying: widening)
            copiesByNeed[need] = copies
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
        let (applicable, certain) = rules(for: member)
        return relevant.intersection(copyable).intersection(distinct).contains { position in
            let rule = rules[position]
            guard let deciding = scopes.first(containing: rule.scope, among: certain) else { return true }
            // These win at the client's own address too.
            let shadowing = addresses.rules(around: position).before(position)
            let stricter = applicable.before(deciding + 1).subtracting(shadowing).subtracting(rulesSatisfied(by: rule))
            return scopes.first(overlapping: rule.scope, among: stricter) != nil
        }
    }

    /// The rules that may match the member's address, and those that do for certain.
    private func rules(for member: RuleAddress) -> (applicable: RuleSet, certain: RuleSet) {
        let isKnown = member.networks?.isEmpty == false
        let applicable = RuleSet(distinct.filter { !isKnown || rules[$0].address.intersection(member) != [] })
        return (applicable, RuleSet(applicable.filter { isKnown ? rules[$0].address.contains(member) : rules[$0].address == .all }))
    }

    /// The `trust` rules for sessions that the operator's rules do not provably trust from the member's machine as well.
    private func trustRules(widening member: RuleAddress) -> [Int] {
        guard let trusting = byStrength[.trust] else { return [] }
        let (applicable, certain) = rules(for: member)
        let stricter = applicable.subtracting(trusting)
        return trusting.filter { position in
            let rule = rules[position]
            // Every local account can use any loopback address.
            if member.isLoopback, rule.address.isLoopback { return false }
            guard let deciding = scopes.first(containing: rule.scope, among: certain) else { return true }
            return scopes.first(overlapping: rule.scope, among: stricter.before(deciding + 1)) != nil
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
    ///
    /// - Parameter certified: The `trust` rules whose copies need TLS and a node's certificate, whatever the client uses.
    private func copies(of relevant: RuleSet, certifying certified: RuleSet) -> [AccessRule] {
        let admitting = byStrength.mapValues { $0.intersection(relevant).intersection(copyable) }
        let certified = certified.intersection(relevant)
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
                if strength == .trust, rule.strength != .trust, hidesPlainClients(rule, of: certified.after(position)) { continue }
                if rule.strength == .trust, certified.contains(position) {
                    guard rule.scope.kind != .hostgssenc else { continue }
                    (copy.scope.kind, copy.options) = (.hostssl, [ProxyTrust.option])
                }
                if copy.method == "password" { copy.method = "md5" }
                result.append(copy)
                copied.insert(position)
            }
        }
        return result
    }

    /// Whether a copy of a rule that is only for TLS would decide for clients without TLS, whom the proxy logs in over it.
    private func hidesPlainClients(_ rule: AccessRule, of certified: RuleSet) -> Bool {
        var plain = rule.scope
        plain.kind = .hostnossl
        return rule.scope.kind == .hostssl && scopes.first(overlapping: plain, among: certified) != nil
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
