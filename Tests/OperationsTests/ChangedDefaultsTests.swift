import ClusterModel
import Testing

@testable import Operations

@Suite struct ChangedDefaultsTests {
    private func changes(mode: String, replicas: [String]) throws -> String {
        let nodes = (["east"] + replicas).enumerated().map { index, site in
            #"{"name": "node\#(index)", "role": "\#(site == "witness" ? site : "replica")", "site": "\#(site)"}"#
        }
        let text = #"{"primary": {"name": "node0"}, "synchronous": {"mode": "\#(mode)"}, "nodes": [\#(nodes.joined(separator: ","))]}"#
        return ChangedDefaults(state: try JSONText.decode(JSONValue.self, from: Array(text.utf8))).changes.joined(separator: "\n")
    }

    @Test func `each cluster is told of the changes to its commits, and of no others`() throws {
        let pair = try changes(mode: "off", replicas: ["east", "witness"])
        #expect(pair.contains("will wait for a replica") && !pair.contains("will block") && !pair.contains("another site"))
        let sites = try changes(mode: "quorum", replicas: ["east", "west"])
        #expect(!sites.contains("will wait for a replica") && sites.contains("will block") && sites.contains("another site"))
        #expect(try !changes(mode: "strict", replicas: ["east", "east"]).contains("commits will"))
    }

    @Test(arguments: [("1.2.0", "1.3.0", true), ("1.2.0", "1.2.0", false), ("1.3.0", "1.2.0", false), ("1.3.0", "1.4.0", false)])
    func `only an upgrade across the version is concerned`(from: String, to: String, isConcerned: Bool) {
        #expect(ChangedDefaults.concern(report: UpgradeReport(checks: [], order: [], from: from, to: to, notes: [])) == isConcerned)
    }
}
