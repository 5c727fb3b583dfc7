import ClusterModel
import Host
import Testing

@testable import Diagnostics

/// What `doctor` is told of the runbooks of a node.
@Suite struct RunbookFactsTests {
    private let folder = StoppedNode()

    @Test func `installed runbooks are counted and linted`() throws {
        #expect(RunbookFiles.facts(in: [folder.path("nothing")]).count == 0)
        let good = """
            apiVersion: pgbastion.io/v1
            kind: Runbook
            metadata: { name: look, title: Look, risk: read }
            steps:
              - { id: quorum, assert: { that: { path: raft.has_quorum, equals: true } } }
            """
        try DurableFiles.replace(good, at: folder.path("look.yaml"))
        let fine = RunbookFiles.facts(in: [folder.directory])
        #expect(fine.count == 1 && fine.errors.isEmpty, "\(fine)")
        try DurableFiles.replace(good.replacing("assert", with: "asert"), at: folder.path("other.yaml"))
        let broken = RunbookFiles.facts(in: [folder.directory])
        #expect(broken.count == 2 && broken.errors.contains { $0.contains("other.yaml:5:") && $0.contains("asert") }, "\(broken)")
    }
}
