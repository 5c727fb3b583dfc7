import Glibc
import PostgresControl
import Testing

@testable import LocalSandbox

extension ScenarioTests {
    /// Changes that begin later and go on by themselves, and the programs that hear of them.
    @Suite(.serialized) struct PlannedChangeScenarios {
        @Test func `a planned switchover, settings rolled out by restarts in order, a node lost amid a distributed transaction (D9, D58)`()
            async throws
        {
            let directory = "/tmp/pgbastion-test-\(getpid())-plans"
            let hooks = ["on_start", "on_stop", "on_restart", "on_role_change", "before_promotion"].map {
                "  \($0): [/bin/sh, -c, 'echo \"$PGBASTION_NODE $@\" >> \(directory)/told', hook]"
            }
            let sandbox = try SandboxEntry.make(
                directory: directory, nodes: 3, binary: ProgramUnderTest.copy,
                extraConfiguration: "hooks:\n\(hooks.joined(separator: "\n"))\n", log: { Report.line($0) })
            do {
                try await sandbox.startWithReplicationTLS()
                try await sandbox.settled()
                try await switches(sandbox, told: directory + "/told")
                try await rollsOut(sandbox, told: directory + "/told")
                try await keepsPrepared(sandbox)
            } catch {
                for node in sandbox.layout.nodes { Report.line(Shell.run("tail -n 40 '\(sandbox.layout.log(node))'").output) }
                await sandbox.stop()
                throw error
            }
            await sandbox.stop()
            sandbox.remove()
        }

        private func switches(_ sandbox: Sandbox, told: String) async throws {
            let (first, second) = (sandbox.layout.nodes[0], sandbox.layout.nodes[1])
            _ = Shell.run("rm '\(told)'")
            let late = ClientProgram.run("switchover node2 --at '2001-01-01 03:00' --yes", on: first, of: sandbox)
            try hold(late.status == 64 && late.errors.contains("is in the past"), "\(late)")
            let planned = ClientProgram.run("switchover node2 --at +4s --yes", on: first, of: sandbox)
            try hold(planned.status == 0 && planned.output.contains("pgbastion plan cancel plan-"), "\(planned)")
            let listed = ClientProgram.run("plan list", on: second, of: sandbox)
            try hold(listed.output.contains("switchover to node2") && listed.output.contains("waiting"), "\(listed)")
            try hold(try await sandbox.primary() == first, "it began at once")
            try await sandbox.wait("the planned switchover", seconds: 30) { try await sandbox.primary() == second }
            try await sandbox.settled()
            try await sandbox.wait("the end of the plan", seconds: 10) {
                ClientProgram.run("plan list", on: first, of: sandbox).output.contains("done")
            }
            let lines = Set(Shell.text(told).split(separator: "\n").map(String.init))
            for line in [
                "node2 before_promotion replica sandbox", "node2 on_role_change primary sandbox", "node1 on_stop primary sandbox",
                "node1 on_role_change replica sandbox",
            ] { try hold(lines.contains(line), "\(line) is missing: \(lines)") }
        }

        private func rollsOut(_ sandbox: Sandbox, told: String) async throws {
            let node = sandbox.layout.nodes[0]
            let before = sandbox.layout.nodes.map { sandbox.postmasterPID($0) }
            let set = ClientProgram.run("pgconfig set max_connections=130 max_prepared_transactions=10 --yes", on: node, of: sandbox)
            try hold(set.status == 0, "\(set)")
            let restarted = ClientProgram.run("node restart --pending --yes", on: node, of: sandbox)
            try hold(restarted.status == 0 && restarted.output.contains("restarted: node1, node3, node2"), "\(restarted)")
            try await sandbox.settled()
            let after = sandbox.layout.nodes.map { sandbox.postmasterPID($0) }
            try hold(zip(before, after).allSatisfy { $0 != $1 }, "a server was not restarted: \(before), \(after)")
            let again = ClientProgram.run("node restart --pending --yes", on: node, of: sandbox)
            try hold(again.status == 0 && again.output.contains("no setting has a pending restart"), "\(again)")
            try hold(Shell.text(told).contains("node3 on_restart replica sandbox"), Shell.text(told))
        }

        /// What a coordinator, as that of Citus, relies on: its part of a transaction is there under the same address.
        private func keepsPrepared(_ sandbox: Sandbox) async throws {
            try await sandbox.prepareClients()
            let primary = try await sandbox.primary()
            let entrance = sandbox.clientConnection(sandbox.layout.nodes.filter { $0 != primary }[0])
            _ = try SimpleQuery.column("BEGIN; INSERT INTO \(CommitProbe.table) VALUES (1); PREPARE TRANSACTION 'part-1'", on: entrance)
            sandbox.killNode(primary)
            try await sandbox.wait("a new primary with the prepared transaction", seconds: 30) {
                try SimpleQuery.column("SELECT gid FROM pg_prepared_xacts WHERE NOT pg_is_in_recovery()", on: entrance) == ["part-1"]
            }
            _ = try SimpleQuery.column("COMMIT PREPARED 'part-1'", on: entrance)
            try hold(try SimpleQuery.column("SELECT id FROM \(CommitProbe.table)", on: entrance) == ["1"], "the row is not there")
        }
    }
}
