import FoundationEssentials
import Glibc
import PostgresControl
import Testing

@testable import LocalSandbox

extension ScenarioTests {
    @Suite(.serialized) struct ReadinessScenarios {
        @Test func `a typo on one replica is named everywhere, and does not keep the other from taking over`() async throws {
            let directory = "/tmp/pgbastion-test-\(getpid())-ready"
            let sandbox = try SandboxEntry.make(directory: directory, nodes: 3, binary: ProgramUnderTest.copy, log: { Report.line($0) })
            do {
                try await sandbox.startWithReplicationTLS()
                try await sandbox.settled(stableFor: .seconds(2))
                try await play(sandbox)
            } catch {
                Report.line("FAILED readiness: \(error)")
                await sandbox.stop()
                throw error
            }
            await sandbox.stop()
            sandbox.remove()
        }

        private func play(_ sandbox: Sandbox) async throws {
            let primary = try await sandbox.primary()
            let replicas = sandbox.layout.nodes.filter { $0 != primary }
            let (broken, good) = (replicas[0], replicas[1])
            func run(_ words: String) -> Shell.Result { ClientProgram.run(words, on: good, of: sandbox) }
            let file = sandbox.layout.dataDirectory(broken) + "/postgresql.conf"
            let original = try String(contentsOfFile: file, encoding: .utf8)
            try ("work_mme = 64MB\n" + original).write(toFile: file, atomically: false, encoding: .utf8)

            try await sandbox.wait("the typo in status", seconds: 20) { run("status").output.contains("work_mme") }
            for words in ["status --exit-code", "doctor postgres"] {
                let result = run(words)
                try hold(result.status != 0 && result.output.contains("work_mme"), "\(words): \(result)")
            }
            let health = run("health \(broken.name)")
            try hold(health.status == 0 && health.output.contains("not ready"), "\(health)")
            for (words, check) in [("node restart", "node.can_restart"), ("switchover", "replica.can_take_over")] {
                let refused = run("\(words) \(broken.name) --yes")
                try hold(refused.status == 3 && refused.errors.contains(check) && refused.errors.contains("work_mme"), "\(refused)")
            }

            try await sandbox.wait("commits to wait for \(good.name) alone", seconds: 20) {
                try await sandbox.rest(good).synchronous.members == ["\(good.name)"]
            }
            for part in [.daemon, .guardProcess, .postmaster] as [Sandbox.Process] { sandbox.signal(SIGKILL, part, primary) }
            try await sandbox.wait("\(good.name) to serve", seconds: 60) {
                let now = try await sandbox.rest(good).primary
                return now?.name == "\(good.name)" && now?.phase == "serving"
            }
            try original.write(toFile: file, atomically: false, encoding: .utf8)
            try await sandbox.settled(restarting: true, seconds: 90)
            try await sandbox.wait("no finding", seconds: 20) { run("status --exit-code").status == 0 }
        }
    }
}
