/// Finds the rules whose address contains, or lies within, the address of one of them, without comparing all pairs.
struct AddressIndex {
    /// One distinct address.
    private struct Entry {
        let address: RuleAddress
        var rules: RuleSet = RuleSet()
        /// The rules whose address this one contains.
        var inner: RuleSet = RuleSet()
        /// The entries whose address contains this one.
        var outer: [Int] = []
    }

    private var entries: [Entry] = []
    /// The entry of each rule.
    private var entryOfRule: [Int] = []
    /// The rules whose address is not one CIDR block. Two blocks are either nested or disjoint.
    private var irregular: RuleSet = RuleSet()

    init(_ addresses: [RuleAddress]) {
        var numbers: [RuleAddress: Int] = [:]
        for (position, address) in addresses.enumerated() {
            let number = numbers[address] ?? entries.count
            if number == entries.count { entries.append(Entry(address: address)) }
            numbers[address] = number
            entries[number].rules.insert(position)
            entryOfRule.append(number)
            if !address.isBlock { irregular.insert(position) }
        }
        linkEntries(numbers: numbers)
    }

    /// The rules whose address certainly contains that of the rule at `position`.
    func rules(around position: Int) -> RuleSet {
        entries[entryOfRule[position]].outer.reduce(into: RuleSet()) { $0.formUnion(entries[$1].rules) }
    }

    /// The rules whose address is certainly contained in that of the rule at `position`.
    func rules(within position: Int) -> RuleSet { entries[entryOfRule[position]].inner }

    /// Those of `candidates` whose address is not known to be disjoint from that of the rule at `position`.
    func rules(near position: Int, among candidates: RuleSet) -> RuleSet {
        guard entries[entryOfRule[position]].address.isBlock else { return candidates }
        return rules(around: position).union(rules(within: position)).union(irregular).intersection(candidates)
    }

    private mutating func linkEntries(numbers: [RuleAddress: Int]) {
        var masks: Set<[UInt8]> = []
        var keywords: [Int] = []
        for (number, entry) in entries.enumerated() {
            switch entry.address {
            case .network(let network): masks.insert(network.mask)
            case .all, .local: keywords.append(number)
            case .hostName: break
            }
        }
        for number in entries.indices {
            let address = entries[number].address
            let candidates: [Int] =
                switch address {
                case .network(let network): keywords + masks.compactMap { network.applying(mask: $0).flatMap { numbers[.network($0)] } }
                case .hostName: keywords + [number]
                case .all, .local: Array(entries.indices)
                }
            let rules = entries[number].rules
            for outer in candidates where entries[outer].address.contains(address) {
                entries[number].outer.append(outer)
                entries[outer].inner.formUnion(rules)
            }
        }
    }
}

extension RuleAddress {
    fileprivate var isBlock: Bool { if case .network(let network) = self { network.prefix != nil } else { false } }
}
