import AccessRulesKit
import Testing

@testable import AccessRules

struct IndexTests {
    private func parse(_ text: String) throws -> [AccessRule] { try HBAParser.rules(text: text, path: "", context: AuthContext()) }

    @Test(arguments: [0, 63, 64, 127, 200, 500])
    func `a set of rules behaves as a set of numbers`(position: Int) {
        let samples: [[Int]] = [[], [0], [200, 64, 63], [130, 127, 128, 300], Array(stride(from: 0, to: 400, by: 7))]
        for left in samples {
            #expect(Array(RuleSet(left).before(position)) == left.filter { $0 < position }.sorted())
            #expect(Array(RuleSet(left).after(position)) == left.filter { $0 > position }.sorted())
            for right in samples {
                #expect(Array(RuleSet(left).union(RuleSet(right))) == Set(left).union(right).sorted())
                #expect(Array(RuleSet(left).intersection(RuleSet(right))) == Set(left).intersection(right).sorted())
                #expect(Array(RuleSet(left).subtracting(RuleSet(right))) == Set(left).subtracting(right).sorted())
            }
        }
    }

    @Test(arguments: 0..<3 as Range<UInt64>)
    func `the indexes find what a comparison of all pairs finds`(seed: UInt64) throws {
        var generator = RuleGenerator(
            seed: seed,
            addresses: [
                "all", "0.0.0.0/0", "10.0.0.0/16", "10.0.1.0/24", "10.0.9.50/32", "10.0.0.50 255.255.0.255", "127.0.0.1/32", "fd00::/8",
                "samehost", "samenet", "a.example",
            ])
        let rules = try parse("host /^s /^a all md5\n" + (0..<20).map { _ in generator.file() }.joined())
        let (scopes, addresses) = (ScopeIndex(rules.map(\.scope)), AddressIndex(rules.map(\.address)))
        for (position, rule) in rules.enumerated() {
            let overlapping = rules.indices.filter { scopes.first(overlapping: rule.scope, among: RuleSet([$0])) != nil }
            #expect(overlapping == rules.indices.filter { rules[$0].scope.mayOverlap(rule.scope) })
            let containing = rules.indices.filter { scopes.first(containing: rule.scope, among: RuleSet([$0])) != nil }
            #expect(containing == rules.indices.filter { rules[$0].scope.contains(rule.scope) })
            #expect(Array(addresses.rules(around: position)) == rules.indices.filter { rules[$0].address.contains(rule.address) })
            #expect(Array(addresses.rules(within: position)) == rules.indices.filter { rule.address.contains(rules[$0].address) })
            let meeting = rules.indices.filter { rule.address.intersection(rules[$0].address) != [] }
            #expect(Set(addresses.rules(near: position, among: RuleSet(rules.indices))).isSuperset(of: meeting))
        }
    }

    /// Included files can have that many.
    @Test func `each of 20,000 rules is copied for a proxy, in order`() throws {
        let numbers = 0..<20_000
        let rules = try parse(numbers.map { "host db\($0) user\($0) 10.\($0 / 250).\($0 % 250).0/24 scram-sha-256\n" }.joined())
        let expected = numbers.map { "host \"db\($0)\" \"user\($0)\" 192.168.0.1/32 scram-sha-256" }
        let isAsExpected = ProxyRules.lines(for: rules, members: ["192.168.0.1"], trust: .certified) == expected
        #expect(isAsExpected)
    }
}
