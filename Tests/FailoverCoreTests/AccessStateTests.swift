import ClusterModel
import FailoverCore
import Testing

@Suite struct AccessStateTests {
    private func offer(_ word: String) -> SecretsOffer {
        SecretsOffer(
            memberSecret: Secret("secret-" + word), passwords: .init(replication: Secret("password-" + word), rewind: Secret("r")),
            authority: ClusterAuthority(certificate: "ca-" + word, key: Secret("key-" + word)))
    }

    private func proven() -> StateBench {
        let bench: StateBench = .serving()
        bench.must(.raiseFeatures(to: FeatureLevel.proof))
        bench.must(.setAuthority(AuthorityOffer(certificate: "ca-0", key: Secret("key-0"), replaces: nil)))
        return bench
    }

    @Test func `every cluster awaits its first rules, and proxies of the last release enforce them in an upgraded one only on request`() {
        let new: StateBench = StateBench()
        new.must(.initCluster(id: clusterID, epoch: 1, name: "demo", leaseMilliseconds: 3000, level: FeatureLevel.accessRules))
        #expect(new.state.enforcesAccessRules && new.state.awaitsFirstAccessRules)
        let upgraded: StateBench = .serving()
        upgraded.must(.finalizeUpgrade(level: FeatureLevel.accessRules))
        #expect(!upgraded.state.enforcesAccessRules && upgraded.state.awaitsFirstAccessRules)
        upgraded.must(.enforceAccessRules(true))
        #expect(upgraded.state.enforcesAccessRules)
        upgraded.must(.setAccessRules(nil, expectedVersion: nil))
        #expect(!upgraded.state.awaitsFirstAccessRules, "hba unset lasts")
    }

    @Test func `rules have versions, keep their pg_ident, and survive an archive`() throws {
        let bench: StateBench = .serving()
        bench.must(.setAccessRules(AccessText(hba: "one", ident: "maps"), expectedVersion: 0))
        bench.refuses(.setAccessRules(AccessText(hba: "late", ident: nil), expectedVersion: 0), "hba.version")
        bench.refuses(.setAccessRules(AccessText(hba: String(repeating: "#", count: 128 << 10), ident: nil), expectedVersion: nil), "CS4")
        bench.must(.setAccessRules(AccessText(hba: "two", ident: nil), expectedVersion: nil))
        bench.must(.enforceAccessRules(true))
        let archived: ClusterState = try ArchivedState(bench.state).clusterState()
        #expect(archived == bench.state && archived.accessRules?.text == AccessText(hba: "two", ident: "maps"))
        bench.must(.setAccessRules(nil, expectedVersion: 2))
        #expect(bench.state.accessRules?.version == 3 && bench.state.accessRules?.text == nil)
    }

    @Test func `a rotation keeps the old secrets until every member has confirmed, and no archive has the new ones`() throws {
        StateBench.serving().refuses(.beginRotation(generation: 1, offer("1"), retiring: []), "RA23")
        let bench: StateBench = proven()
        bench.must(.beginRotation(generation: 1, offer("1"), retiring: ["token"]))
        bench.refuses(.beginRotation(generation: 1, offer("other"), retiring: []), "CS4")
        #expect(bench.state.authority?.trusted == ["ca-1", "ca-0"] && bench.state.secrets?.retired == [])
        bench.refuses(.finishRotation(generation: 1, confirmed: ["a", "b", "c"].map(name)), "CS4")
        bench.must(.finishRotation(generation: 1, confirmed: ["a", "b", "c", "w"].map(name)))
        #expect(bench.state.authority?.trusted == ["ca-1"] && bench.state.secrets?.retired == ["token"])
        let archive: String = String(decoding: try ArchivedState(bench.state).canonicalBytes, as: UTF8.self)
        #expect(!["secret-1", "password-1", "key-1"].contains { archive.contains($0) })
    }

    @Test func `a rotation that a removed node took part in starts again`() {
        let bench: StateBench = proven()
        bench.must(.beginRotation(generation: 1, offer("1"), retiring: ["token"]))
        #expect(bench.state.canResumeRotation)
        bench.must(.removeNode(name: name("c"), memberID: member("c")))
        let rest: [NodeName] = ["a", "b", "w"].map(name)
        bench.refuses(.finishRotation(generation: 1, confirmed: rest), "CS4")
        bench.must(.beginRotation(generation: 2, offer("2"), retiring: []))
        #expect(bench.state.secrets?.memberSecrets == [Secret("secret-2"), Secret("secret-1")])
        bench.must(.finishRotation(generation: 2, confirmed: rest))
        #expect(bench.state.secrets?.memberSecrets == [Secret("secret-2")] && bench.state.secrets?.retired == ["token"])
    }
}
