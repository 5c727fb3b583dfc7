import ClusterModel
import Testing

@testable import Operations

@Suite struct LockedOutClientsTests {
    private func results(enforced: Bool, rules: String?, differing: [String] = []) throws -> [DiagnosisResult] {
        let node: NodeName = try #require(NodeName("node2"))
        let row: HBARefusalsOperation.Output.Row = .init(
            address: "10.0.9.50", user: "shop", database: "shop", refused: false, count: 1, lastAt: "", proxies: [node], reason: "")
        let differences: [RuleDifference] = differing.isEmpty ? [] : [RuleDifference(node: node, file: "pg_hba.conf", lines: differing)]
        return LockedOutClients(
            shown: .init(
                node: nil, file: "pg_hba.conf", rules: rules, version: rules == nil ? 0 : 1, enforced: enforced, updatedAt: nil,
                updatedBy: nil),
            refusals: .init(refusals: [row], unreachable: []),
            diff: .init(reference: nil, differences: differences, problems: [], unreachable: [])
        ).results
    }

    @Test func `PX11 a client that an old proxy lets through is an error, and a replica's own rule is named`() throws {
        let found: [DiagnosisResult] = try results(enforced: false, rules: nil, differing: ["  a", "+ host all eve all md5"])
        #expect(found.map(\.severity) == [.error, .warning])
        #expect(found.map(\.detail) == ["shop@10.0.9.50 (database shop)", "node2: + host all eve all md5"])
    }

    @Test func `PX11 a cluster that enforces its rules hears only of trust beyond loopback`() throws {
        #expect(try results(enforced: true, rules: "local all all trust\nhost all all 127.0.0.1/32 trust\n").isEmpty)
        let found: [DiagnosisResult] = try results(enforced: true, rules: "host all app  10.0.9.0/24 trust # the shop\n")
        #expect(found.map(\.severity) == [.info] && found.map(\.detail) == ["host all app 10.0.9.0/24 trust"])
    }

    @Test func `servers differ only if neither is about to load the cluster's rules`() {
        func facts(_ digest: String, version: UInt64, problem: String? = nil) -> AccessFacts {
            var facts: AccessFacts = AccessFacts(rulesDigest: digest, problem: problem)
            facts.version = version
            return facts
        }
        #expect(facts("a", version: 2).differs(from: facts("b", version: 2), underVersion: 2))
        #expect(!facts("a", version: 2).differs(from: facts("b", version: 1), underVersion: 2))
        #expect(facts("a", version: 2).differs(from: facts("b", version: 1, problem: "rejected"), underVersion: 2))
    }
}
