import ClusterModel
import FoundationEssentials
import Glibc
import Host
import PostgresTestKit
import Testing
import Waiting

@testable import PostgresControl

@Suite(.serialized, .timeLimit(.minutes(2)))
struct ReadinessCheckTests {
    private static func append(_ text: String, to path: String) throws {
        try (String(contentsOfFile: path, encoding: .utf8) + text + "\n").write(toFile: path, atomically: false, encoding: .utf8)
    }

    /// Waits until the node reports exactly as many problems as there are fragments, each with its fragment.
    private static func problems(of node: TestNode, containing fragments: [String]) async -> [Readiness.Problem] {
        var found: [Readiness.Problem] = []
        let isSeen = await Eventually.holds {
            guard let readiness = await node.adapter.facts().readiness, readiness.settings != nil else { return false }
            found = readiness.problems
            return found.count == fragments.count && zip(found, fragments).allSatisfy { $0.message.contains($1) }
        }
        #expect(isSeen, "wanted \(fragments), found \(found.map(\.message))")
        return found
    }

    @Test func `what would fail a reload or a restart is found while the server runs, and forgotten when it is corrected`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                let data = node.input.dataDirectory
                let file = data + "/postgresql.auto.conf"
                let original = try String(contentsOfFile: file, encoding: .utf8)
                // A valid value that needs a restart is no problem.
                try Self.append("shared_buffers = 64MB", to: file)
                _ = await Self.problems(of: node, containing: [])

                try Self.append("work_mme = 64MB", to: file)
                let unknown = await Self.problems(of: node, containing: [#"unrecognized configuration parameter "work_mme""#])
                #expect(unknown.allSatisfy { $0.blocksRestart && $0.blocksPromotion })
                // The error in the file is not blamed on a value.
                let values = ["archive_mode": "off", "shared_preload_libraries": "pg_stat_statements", "work_mem": "plenty"]
                #expect(try await Array(node.adapter.problems(of: values).keys) == ["work_mem"])

                try original.write(toFile: file, atomically: false, encoding: .utf8)
                try Self.append("work_mem = 'plenty'\nshared_preload_libraries = 'pg_stat_statements, absent'", to: file)
                try Self.append("host all all 10.9.9.9/32 md6", to: data + "/pg_hba.conf")
                chmod(data, 0o755)
                let start = await Self.problems(
                    of: node,
                    containing: [#"authentication method "md6""#, #""work_mem": "plenty""#, "invalid permissions", #"library "absent""#])
                #expect(start.map(\.blocksRestart) == [true, true, true, true])
                #expect(start.map(\.blocksPromotion) == [true, false, false, false])

                chmod(data, 0o700)
                let rules = try String(contentsOfFile: data + "/pg_hba.conf", encoding: .utf8).replacing("md6", with: "md5")
                try rules.write(toFile: data + "/pg_hba.conf", atomically: false, encoding: .utf8)
                try original.write(toFile: file, atomically: false, encoding: .utf8)
                _ = await Self.problems(of: node, containing: [])
            }
        }
    }

    @Test func `SE13 one database of each locale is compared before the others`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                for database in ["older", "newer", "other TEMPLATE template0 LC_COLLATE 'C'"] {
                    try #require(node.server.query("CREATE DATABASE \(database)") != nil)
                }
                let query = DependencyQuery(version: try #require(DataDirectory.version(node.input.dataDirectory)))
                let sessions = DatabaseSessions(parameters: LocalConnection.parameters(node.input))
                let tables: [SQLTable] = try await sessions.run(query.clusterBatch, in: nil, purpose: "list the databases")
                #expect(tables[1].column == ["postgres", "other", "older", "newer"])
            }
        }
    }

    @Test func `SE13 a named collation in use whose version has changed is reported until it is refreshed`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                try #require(node.server.query("CREATE COLLATION aged (provider = icu, locale = 'en', version = '1')") != nil)
                try #require(node.server.query("CREATE TABLE people (name text COLLATE aged PRIMARY KEY)") != nil)
                func stale() async -> [String]? {
                    guard let server = await node.adapter.facts().server else { return nil }
                    return await DependencyReader(input: node.input).read(server: server)?.staleCollations
                }
                #expect(await stale()?.map { $0.hasSuffix("aged REFRESH VERSION") } == [true])
                try #require(node.server.query("ALTER COLLATION aged REFRESH VERSION") != nil)
                #expect(await stale() == [])
            }
        }
    }

    @Test func `AG28 the unlogged data of a server that is found shut down is reported`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                try #require(node.server.query("CREATE UNLOGGED TABLE carts AS SELECT 1") != nil)
                let file: String = try #require(node.server.query("SELECT pg_relation_filepath('carts')"))
                node.server.stop()
                let restarted = PostgresServer(node.input)
                #expect(await Eventually.holds { await restarted.facts().readiness?.unloggedRelations == [file] })
            }
        }
    }

    @Test func `a new session that fails is found although the open ones work, and secrets in settings are not reported`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                let file = node.input.dataDirectory + "/postgresql.auto.conf"
                try Self.append("tcp_keepalives_idle = '2min'", to: file)
                try Self.append("timezone = 'Europe/Berlin'\nstatement_timeout = '1h'\nssl_passphrase_command = 'echo hunter2'", to: file)
                #expect(node.server.query("SELECT pg_reload_conf()") == "t")
                #expect(await Eventually.holds { await node.adapter.facts().readiness?.settings?["TimeZone"] == "Europe/Berlin" })
                let settings = await node.adapter.facts().readiness?.settings ?? [:]
                #expect(settings["statement_timeout"] == "1h" && settings["port"] == nil && !"\(settings)".contains("hunter2"))
                #expect(TCPTimeouts(settings: settings).keepaliveIdleSeconds == 120)

                try Self.append("session_preload_libraries = 'absent'", to: file)
                #expect(node.server.query("SELECT pg_reload_conf()") == "t")
                _ = await Self.problems(of: node, containing: [#"a new session fails: could not access file "absent""#])
                #expect(await node.adapter.facts().server != nil)
            }
        }
    }

    @Test func `a key, a certificate and a tablespace that a start would refuse are found`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let input = nodes[0].input
                let data = input.dataDirectory
                func problems(_ values: [String: String] = ["ssl": "on"]) -> [Readiness.Problem] {
                    StartRequirements(input: input, nextValues: values, libraryDirectory: "/absent").problems
                }
                try DurableFiles.makeDirectory(data, mode: 0o700)
                try DurableFiles.makeDirectory(data + "/pg_tblspc")
                #expect(problems([:]).isEmpty)
                #expect(
                    problems().map(\.message) == [
                        "ssl_cert_file \(data)/server.crt is missing or not readable",
                        "ssl_key_file \(data)/server.key is missing or not readable",
                    ])

                for name in ["server.crt", "server.key"] { try "pem".write(toFile: data + "/" + name, atomically: false, encoding: .utf8) }
                chmod(data + "/server.key", 0o640)
                #expect(problems().map { $0.message.contains("must have permissions 0600") && !$0.blocksPromotion } == [true])
                chmod(data + "/server.key", 0o600)
                #expect(problems().isEmpty)
                #expect(problems(["ssl": "on", "ssl_ca_file": "ca.crt"]).map { $0.message.hasPrefix("ssl_ca_file") } == [true])

                let volume = data + "/volume"
                #expect(symlink(volume, data + "/pg_tblspc/16400") == 0)
                #expect(problems().map { $0.message.hasSuffix("16400 is not writable: No such file or directory") } == [true])
                #expect(mkdir(volume, 0o500) == 0)
                #expect(problems().map { $0.message.hasSuffix("Permission denied") && $0.blocksRestart && $0.blocksPromotion } == [true])
                chmod(volume, 0o700)
                #expect(problems().isEmpty)
            }
        }
    }

    @Test func `the health check sees a reload, also after its session was ended`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                let file = node.input.dataDirectory + "/postgresql.auto.conf"
                #expect(await node.adapter.facts().server?.pendingRestartSettings == [])
                try Self.append("shared_buffers = 63MB", to: file)
                #expect(node.server.query("SELECT pg_reload_conf()") == "t")
                #expect(await Eventually.holds { await node.adapter.facts().server?.pendingRestartSettings == ["shared_buffers"] })

                // The check that sees a reload ends with another query.
                _ = await node.adapter.facts()
                let end = "SELECT bool_or(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE query LIKE 'EXECUTE pgbastion%'"
                #expect(node.server.query(end) == "t")
                try Self.append("max_files_per_process = 999", to: file)
                #expect(node.server.query("SELECT pg_reload_conf()") == "t")
                let both = ["max_files_per_process", "shared_buffers"]
                #expect(await Eventually.holds { await node.adapter.facts().server?.pendingRestartSettings == both })
            }
        }
    }

    @Test func `a word that PostgreSQL quotes from the access rules is cut off`() {
        let text: Substring = "authentication option not in name=value format: hunter2"
        #expect(ServerMessage.withoutQuotedWord(text: text) == "authentication option not in name=value format")
    }

    @Test func `the log's reason for a refused start names the wrong line, but no word of it`() {
        let unknown = """
            [1] LOG:  unrecognized configuration parameter "work_mme" in file "/d/postgresql.conf" line 1
            [1] FATAL:  configuration file "/d/postgresql.conf" contains errors
            """
        #expect(ServerLog.failure(in: unknown)?.hasSuffix(#"parameter "work_mme" in file "/d/postgresql.conf" line 1"#) == true)
        let syntax = """
            [1] LOG:  syntax error in file "/d/postgresql.conf" line 3, near token "hunter2"
            [1] FATAL:  configuration file "/d/postgresql.conf" contains errors
            """
        #expect(ServerLog.failure(in: syntax)?.hasSuffix(#"syntax error in file "/d/postgresql.conf" line 3"#) == true)
    }

    @Test func `the WAL receiver's last error is told from the errors of sessions`() {
        let log = """
            [2] FATAL:  could not connect to the primary server: FATAL:  password authentication failed for user "replicator"
            [3] FATAL:  role "app" does not exist
            """
        #expect(
            ServerLog.replicationError(in: log)
                == #"could not connect to the primary server: FATAL:  password authentication failed for user "replicator""#)
        #expect(ServerLog.replicationError(in: #"[3] FATAL:  role "app" does not exist"#) == nil)
    }
}
