import Testing

@testable import LocalSandbox

extension ScenarioTests {
    /// The runbook commands against real daemons, as an operator and a CI job use them.
    @Suite(.serialized, .cluster("runbooks", nodes: 2)) struct RunbookScenarios {
        /// Runs one function of `Tests/Runbooks/scenarios.sh`.
        @Test(arguments: ["ci_example", "diagnosis", "upgrade_plan", "maintenance_window", "export_redacts"])
        func `runbook commands work end to end`(scenario: String) async throws {
            try await monitored(scenario) { sandbox in
                let repository = "/" + #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
                let result = Shell.run(
                    "'\(repository)/Tests/Runbooks/scenarios.sh' \(scenario) </dev/null",
                    environment: [
                        "PGBASTION_BINARY": sandbox.program, "PGBASTION_CONFIG": sandbox.layout.configuration(sandbox.layout.nodes[0]),
                        "REPLICA_DSN": sandbox.adminConnection(sandbox.layout.nodes[1]),
                    ], limit: .seconds(180))
                try hold(result.status == 0, result.output + result.errors)
            }
        }
    }
}
