import Glibc
import PostgresControl
import Testing

@testable import LocalSandbox

extension ScenarioTests {
    /// What replicates changes by their meaning needs `wal_level = logical`.
    @Suite(.serialized) struct WALLevelScenarios {
        @Test func `wal_level is raised on the replica first, and a node's own file counts without it`() async throws {
            let directory = "/tmp/pgbastion-test-\(getpid())-level"
            let sandbox = try SandboxEntry.make(directory: directory, nodes: 2, binary: ProgramUnderTest.copy, log: { Report.line($0) })
            do {
                try await sandbox.startWithReplicationTLS()
                try await raise(sandbox)
                try await handBack(sandbox)
            } catch {
                Report.line("FAILED wal_level: \(error)")
                await sandbox.stop()
                throw error
            }
            await sandbox.stop()
            sandbox.remove()
        }

        private func raise(_ sandbox: Sandbox) async throws {
            let primary = try await sandbox.primary()
            let replica = try #require(sandbox.layout.nodes.first { $0 != primary })
            func run(_ words: String) -> Shell.Result { ClientProgram.run(words, on: replica, of: sandbox) }
            // Members tell each other within seconds what their programs can read.
            try await sandbox.wait("wal_level to be taken", seconds: 20) { run("pgconfig set wal_level=logical --yes").status == 0 }
            let minimal = run("pgconfig set wal_level=minimal --yes")
            try hold(minimal.status == 65 && minimal.errors.contains("replication and base backups are impossible"), "\(minimal)")
            try await sandbox.wait("both to wait for a restart", seconds: 15) {
                run("pgconfig pending-restart -o name").output.split(separator: "\n").count == 2
            }
            let early = run("node restart \(primary.name) --yes")
            try hold(early.status == 3 && early.errors.contains("settings.order"), "\(early)")
            for node in [replica, primary] {
                let restarted = run("node restart \(node.name) --yes")
                try hold(restarted.status == 0, "\(restarted)")
                try await sandbox.waitUntilHealthy()
                let level = try level(node, sandbox)
                try hold(level == "logical", "\(node.name) has \(level)")
            }
        }

        private func handBack(_ sandbox: Sandbox) async throws {
            let primary = try await sandbox.primary()
            func run(_ words: String) -> Shell.Result { ClientProgram.run(words, on: primary, of: sandbox) }
            let admin = sandbox.adminConnection(primary)
            _ = try SimpleQuery.column("SELECT pg_create_logical_replication_slot('consumer', 'pgoutput')", on: admin)
            try await sandbox.wait("the slot to be known", seconds: 10) { run("slots").output.contains("consumer") }
            let lowered = run("pgconfig set wal_level=replica --yes")
            try hold(lowered.status == 3 && lowered.errors.contains("slot drop"), "\(lowered)")
            _ = try SimpleQuery.column("SELECT pg_drop_replication_slot('consumer')", on: admin)

            try hold(run("pgconfig unset wal_level --yes").status == 0, "unset")
            try await sandbox.wait("the primary to wait for a restart", seconds: 15) {
                run("pgconfig pending-restart -o name").output.contains(primary.name)
            }
            let file = sandbox.layout.dataDirectory(primary) + "/postgresql.conf"
            try hold(Shell.run("sed -i '1i wal_level = logical' '\(file)'").status == 0, "the file")
            _ = try SimpleQuery.column("SELECT pg_reload_conf()", on: admin)
            try await sandbox.wait("nothing to wait for", seconds: 15) {
                !run("pgconfig pending-restart -o name").output.contains(primary.name)
            }
            try hold(run("node restart \(primary.name) --yes").status == 0, "the restart")
            try hold(try level(primary, sandbox) == "logical", "the node's own file does not count")
        }

        private func level(_ node: SandboxNode, _ sandbox: Sandbox) throws -> String {
            try SimpleQuery.column("SHOW wal_level", on: sandbox.adminConnection(node)).first ?? ""
        }
    }
}
