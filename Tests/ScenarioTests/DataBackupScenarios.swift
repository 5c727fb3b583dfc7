import ClusterModel
import Glibc
import PostgresControl
import PostgresTestKit
import Testing

@testable import LocalSandbox

extension ScenarioTests {
    /// The real pgBackRest with a repository on this machine's disk.
    @Suite(.serialized) struct DataBackupScenarios {
        @Test func `replicas and a new cluster come from pgBackRest, and its archive has no gap over a switchover and a lost primary`()
            async throws
        {
            let began = ContinuousClock.now
            let repository = try Repository()
            let directory = repository.folder + "/old"
            let old = try SandboxEntry.make(
                directory: directory, nodes: 3, binary: ProgramUnderTest.copy,
                extraConfiguration: "  clone:\n    methods: [\(repository.method)]\n", log: { Report.line($0) })
            var made = [old]
            do {
                try await found(old, repository)
                Report.line("founded, archived and backed up after \(Report.seconds(ContinuousClock.now - began))")
                for node in old.layout.nodes.dropFirst() { try await join(old, node) }
                try await old.settled(seconds: 90)
                for node in old.layout.nodes.dropFirst() {
                    let shown = ClientProgram.run("node show \(node.name)", on: node, of: old).output
                    try hold(shown.contains("clone by pgbackrest complete") && !shown.contains("tried before"), shown)
                }
                Report.line("two replicas from the backup after \(Report.seconds(ContinuousClock.now - began))")
                let point = try await changeRoles(old, repository)
                Report.line("switchover, failover and rejoin after \(Report.seconds(ContinuousClock.now - began))")

                let target = "  bootstrap:\n    method: \(repository.method)\n    recovery_target: \"time=\(point)\"\n"
                let new = try SandboxEntry.make(
                    directory: repository.folder + "/new", nodes: 1, binary: ProgramUnderTest.copy, extraConfiguration: target,
                    log: { Report.line($0) })
                made.append(new)
                let first = new.layout.nodes[0]
                try new.startDaemon(first)
                try await new.wait("the question about the archive", seconds: 60) {
                    ClientProgram.run("status", on: first, of: new).output.contains("does not archive WAL yet")
                }
                let decided = ClientProgram.run("pgconfig set archive_mode=off --yes", on: first, of: new)
                try hold(decided.status == 0, "\(decided)")
                try await new.wait("a primary from the backup", seconds: 60) { try await new.rest(first).primary?.phase == "serving" }
                let rows = try SimpleQuery.column("SELECT note FROM notes ORDER BY 1", on: new.adminConnection(first))
                try hold(rows == ["1 backed up", "2 archived", "3 after the switchover"], "\(rows)")
                Report.line("a new cluster from a point in time after \(Report.seconds(ContinuousClock.now - began))")
            } catch {
                Report.line("FAILED pgBackRest: \(error)")
                for node in made.flatMap({ cluster in cluster.layout.nodes.map { cluster.layout.log($0) } }) {
                    Report.line("---- \(node)\n" + Shell.run("tail -n 40 '\(node)'").output)
                }
                for cluster in made { await cluster.stop() }
                throw error
            }
            await withTaskGroup(of: Void.self) { group in
                for cluster in made { group.addTask { await cluster.stop() } }
            }
            _ = Shell.run("rm -rf '\(repository.folder)'")
        }

        /// The first node, with an archive and a full backup.
        private func found(_ old: Sandbox, _ repository: Repository) async throws {
            let first = old.layout.nodes[0]
            try old.startDaemon(first)
            try await old.wait("a primary", seconds: 60) { try await old.rest(first).primary?.phase == "serving" }
            let settings = "archive_mode=on 'archive_command=\(repository.archiveCommand)' 'restore_command=\(repository.restoreCommand)'"
            let refused = ClientProgram.run("pgconfig set \(settings) --yes", on: first, of: old)
            try hold(refused.status == 3 && refused.errors.contains("--override pgconfig.allowed"), "\(refused)")
            // A moment after the founding the cluster knows what its members' programs can read (RA20).
            try await old.wait("the settings of the archive", seconds: 20) {
                _ = try ClientProgram.json("pgconfig set \(settings) --override pgconfig.allowed --confirm sandbox", on: first, of: old)
                return true
            }
            try repository.run("stanza-create", first, old)
            _ = try ClientProgram.json("node restart node1 --yes", on: first, of: old)
            try note("1 backed up", old, first)
            try repository.run("backup --type=full", first, old)
            try note("2 archived", old, first)
        }

        private func join(_ cluster: Sandbox, _ node: SandboxNode) async throws {
            try cluster.startDaemon(node)
            let input = #"{"name":"\#(node.name)","address":"127.0.0.1:\#(node.raftPort)"}"#
            try await cluster.wait("\(node.name) to be added", seconds: 60) {
                try await cluster.call("peer.add", input, through: cluster.layout.nodes[0]).ok
            }
        }

        /// - Returns: A time after the third note and before the fourth.
        private func changeRoles(_ old: Sandbox, _ repository: Repository) async throws -> String {
            let nodes = old.layout.nodes
            _ = try ClientProgram.json("switchover node2 --yes", on: nodes[0], of: old)
            try await old.settled(stableFor: .seconds(2), seconds: 90)
            try note("3 after the switchover", old, nodes[1])
            let now = "SELECT to_char(clock_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"')"
            let point = try SimpleQuery.column(now, on: old.adminConnection(nodes[1])).first ?? ""
            try note("4 after the point", old, nodes[1])
            // A segment that only the old primary could archive, and that it does not get to.
            _ = try SimpleQuery.column("SELECT pg_switch_wal()", on: old.adminConnection(nodes[1]))
            old.killNode(nodes[1])
            try await old.wait("another primary", seconds: 60) {
                let primary = try await old.rest(nodes[0]).primary
                return primary?.phase == "serving" && primary?.name != "node2"
            }
            try old.startDaemon(nodes[1])
            try await old.settled(seconds: 90)
            let primary = try await old.primary()
            try note("5 after the failover", old, primary)
            try repository.run("check", primary, old)
            try hold(repository.gaps.isEmpty, "segments are missing: \(repository.gaps)")
            let verified = Shell.run("\(repository.program) verify --output=text --verbose")
            try hold(verified.status == 0 && verified.output.contains("status: ok"), "\(verified)")
            return point
        }

        private func note(_ text: String, _ cluster: Sandbox, _ node: SandboxNode) throws {
            let table = text.hasPrefix("1") ? "CREATE TABLE notes (note text);" : ""
            let sql = table + "INSERT INTO notes VALUES ('\(text)')"
            _ = try SimpleQuery.column(sql, on: cluster.adminConnection(node))
        }
    }
}

/// One stanza in a folder of its own.
private struct Repository {
    let folder = "/tmp/pgbastion-test-\(getpid())-pgbackrest"
    var program: String { "pgbackrest --config=\(folder)/pgbackrest.conf --stanza=main" }
    // Every node has another data directory: the server's working directory is its own.
    var archiveCommand: String { program + " --pg1-path=\"$PWD\" archive-push %p" }
    var restoreCommand: String { program + " --pg1-path=\"$PWD\" archive-get %f \"%p\"" }

    init() throws {
        // The nodes and their programs share it.
        ServiceUser.become()
        let made = Shell.run("mkdir -p '\(folder)' && printf '%s' \"$TEXT\" > '\(folder)/pgbackrest.conf'", environment: ["TEXT": text])
        try hold(made.status == 0, "\(made)")
    }

    private var text: String {
        let paths = ["repo1-path", "log-path", "lock-path", "spool-path"].map { "\($0)=\(folder)/\($0)\n" }.joined()
        return "[global]\n\(paths)start-fast=y\nrepo1-retention-full=1\nrepo1-bundle=y\ncompress-type=none\n[main]\npg1-path=/nonexistent\n"
    }

    /// The preset's arguments and this repository's configuration.
    var method: String {
        guard let preset = CopyMethod.preset("pgbackrest", source: "main") else { return "pgbackrest" }
        let words = (preset.command + ["--config=\(folder)/pgbackrest.conf"]).map { "\"\($0)\"" }.joined(separator: ", ")
        return "{name: pgbackrest, command: [\(words)], restore_command: '\(restoreCommand)'}"
    }

    @discardableResult
    func run(_ command: String, _ node: SandboxNode, _ cluster: Sandbox) throws -> String {
        let server = "--pg1-path='\(cluster.layout.dataDirectory(node))' --pg1-port=\(node.postgresPort)"
        let result = Shell.run("\(program) \(server) --pg1-socket-path='\(cluster.layout.runDirectory(node))' \(command)")
        try hold(result.status == 0, "pgbackrest \(command): \(result)")
        return result.output
    }

    /// Numbers of segments that no timeline has, between the first and the last one.
    var gaps: [Int] {
        let names = Shell.run("find '\(folder)/repo1-path/archive' -type f -printf '%f\\n'").output.split(separator: "\n")
        let numbers = Set(
            names.filter { $0.contains("-") && !$0.contains("partial") }.compactMap { name in
                Int(name.dropFirst(8).prefix(8), radix: 16).flatMap { high in
                    Int(name.dropFirst(16).prefix(8), radix: 16).map { high << 8 + $0 }
                }
            })
        guard let first = numbers.min(), let last = numbers.max() else { return [-1] }
        return (first...last).filter { !numbers.contains($0) }
    }
}
