import ClusterModel
import FailoverCore
import FoundationEssentials
import NodeCore
import Testing

/// RA23: how a cluster comes by its authority, and that nobody but the nodes' certificates sees it.
@Suite struct CommonAuthorityTests {
    private func offer(_ node: String, replaces: String? = nil) -> AuthorityOffer {
        AuthorityOffer(certificate: "certificate of \(node)", key: Secret("PRIVATE KEY of \(node)"), replaces: replaces)
    }

    /// Three members, each with an authority of its own.
    private func bench() throws -> TestNodes {
        let bench = try TestNodes("a")
        for node in ["b", "c"] { try bench.add(node) }
        for node in ["a", "b", "c"] { bench.feed(node, .authorityOffered(offer(node))) }
        return bench
    }

    @Test func `the leader's own becomes that of all members, who are told once`() throws {
        let bench = try bench()
        #expect(bench.run(until: { ["a", "b", "c"].allSatisfy { bench.state($0).authority != nil } }))
        let leader = try #require(bench.leader)
        for node in ["a", "b", "c"] {
            #expect(bench.state(node).authority?.certificate == "certificate of \(leader)")
            #expect(bench.authorities[node]?.map(\.certificate) == ["certificate of \(leader)"])
        }
        bench.feed(leader, .authorityOffered(offer("next", replaces: "certificate of \(leader)")))
        #expect(bench.run(until: { ["a", "b", "c"].allSatisfy { bench.authorities[$0]?.count == 2 } }))
        #expect(bench.state("b").authority?.trusted == ["certificate of next", "certificate of \(leader)"])
    }

    @Test func `no view, log line, listed entry or answer shows the key`() throws {
        let bench = try bench()
        #expect(bench.run(until: { ["a", "b", "c"].allSatisfy { bench.state($0).authority != nil } }))
        for node in ["a", "b", "c"] {
            let view = try #require(bench.view(node))
            let entries = try #require(bench.nodes[node]).logEntries(last: 1000)
            #expect(entries.contains { $0.command == "setAuthority" })
            let texts = ["\(view)", "\(entries)", "\(bench.logged)", "\(bench.nodes[node]?.state as Any)"]
            #expect(!texts.contains { $0.contains("PRIVATE") })
            #expect(!String(decoding: try JSONEncoder().encode(view), as: UTF8.self).contains("PRIVATE"))
        }
        #expect(bench.logged.values.joined().contains { $0.name == "membership.proven" })
    }
}
