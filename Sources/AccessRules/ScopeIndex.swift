/// Finds the rules that overlap or contain a scope, without comparing it with every rule. The index only narrows the search, and
/// `RuleScope` decides.
///
/// - Limit: A regular expression is still tried against every name that the other field does not rule out.
struct ScopeIndex {
    /// The rules by the entries of their database field, or of their user field.
    private struct Field {
        private var listing: [RuleName: RuleSet] = [:]
        /// Rules with an entry that stands for many names.
        private var general: RuleSet = RuleSet()
        private var patterns: RuleSet = RuleSet()
        /// Rules that are not for physical replication alone.
        private var ordinary: RuleSet = RuleSet()

        mutating func add(_ names: [RuleName], at position: Int) {
            for name in names {
                listing[name, default: RuleSet()].insert(position)
                if name != .replication { ordinary.insert(position) }
                if case .pattern = name { patterns.insert(position) }
                switch name {
                case .literal, .replication: break
                case .all, .sameUser, .sameRole, .members, .pattern: general.insert(position)
                }
            }
        }

        func candidates(overlapping names: [RuleName]) -> RuleSet {
            names.reduce(into: RuleSet()) { found, name in
                switch name {
                case .replication: found.formUnion(rules(listing: name))
                case .literal: found.formUnion(general.union(rules(listing: name)))
                case .all, .sameUser, .sameRole, .members, .pattern: found.formUnion(ordinary)
                }
            }
        }

        func candidates(containing names: [RuleName], among rules: RuleSet) -> RuleSet {
            names.reduce(rules) { found, name in
                var wider = self.rules(listing: name)
                if name != .replication { wider.formUnion(self.rules(listing: .all)) }
                if case .literal = name { wider.formUnion(patterns) }
                return found.intersection(wider)
            }
        }

        private func rules(listing name: RuleName) -> RuleSet { listing[name] ?? RuleSet() }
    }

    private let scopes: [RuleScope]
    private var databases: Field = Field()
    private var users: Field = Field()
    private var transports: [RuleScope.Transport: RuleSet] = [:]

    /// - Parameter scopes: Of host rules; a `local` rule has no transport.
    init(_ scopes: [RuleScope]) {
        self.scopes = scopes
        for (position, scope) in scopes.enumerated() {
            databases.add(scope.databases, at: position)
            users.add(scope.users, at: position)
            for transport in RuleScope.Transport.allCases where scope.kind.includes(transport) {
                transports[transport, default: RuleSet()].insert(position)
            }
        }
    }

    /// The first of `rules` that may overlap `scope` and meets `condition`.
    func first(overlapping scope: RuleScope, among rules: RuleSet, where condition: (Int) -> Bool = { _ in true }) -> Int? {
        let named = databases.candidates(overlapping: scope.databases).intersection(users.candidates(overlapping: scope.users))
        let reached = rulesByTransport(of: scope).reduce(into: RuleSet()) { $0.formUnion($1.intersection(named)) }
        return reached.intersection(rules).first { scopes[$0].mayOverlap(scope) && condition($0) }
    }

    /// The first of `rules` that certainly contains `scope`.
    func first(containing scope: RuleScope, among rules: RuleSet) -> Int? {
        let named = users.candidates(containing: scope.users, among: databases.candidates(containing: scope.databases, among: rules))
        return rulesByTransport(of: scope).reduce(named) { $0.intersection($1) }.first { scopes[$0].contains(scope) }
    }

    private func rulesByTransport(of scope: RuleScope) -> [RuleSet] {
        RuleScope.Transport.allCases.filter(scope.kind.includes).map { transports[$0] ?? RuleSet() }
    }
}
