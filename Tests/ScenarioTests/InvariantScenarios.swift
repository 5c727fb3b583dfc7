import Testing

@testable import LocalSandbox

extension ScenarioTests.ThreeNodes {
    @Suite(.serialized) struct Invariants {
        @Test func `every daemon and every guard of a scenario checks its invariants`() async throws {
            let sandbox = try await SuiteCluster.required().sandbox()
            try await sandbox.settled()
            let lines = InvariantChecks.lines
            #expect(sandbox.members.count == 3)
            for node in sandbox.members {
                for process in [Sandbox.Process.daemon, .guardProcess] {
                    let pid = try #require(sandbox.processID(process, node))
                    #expect(lines.contains("checking \(process.rawValue) pid=\(pid)"))
                }
            }
        }
    }
}
