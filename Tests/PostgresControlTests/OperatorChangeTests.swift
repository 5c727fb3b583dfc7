import ClusterModel
import Host
import PostgresTestKit
import Testing
import Waiting

@testable import PostgresControl

/// Changes that operators make without pgbastion: configuration files, databases and roles.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct OperatorChangeTests {
    @Test func `the files count for sizes, and only ALTER SYSTEM lowers an adopted one`() {
        let adopted: AdoptedConfiguration = AdoptedConfiguration(
            configFile: "", hbaFile: "", identFile: "", settings: ["max_connections": "300"])
        func value(configured: String, altered: String?) -> String? {
            let own: OperatorSettings.CommandLineValues = OperatorSettings.CommandLineValues(
                configured: ["max_connections": configured], altered: altered.map { ["max_connections": $0] } ?? [:])
            return AdoptedConfiguration.settings(adopted, own: own)["max_connections"]
        }
        #expect(value(configured: "100", altered: nil) == "300")
        #expect(value(configured: "400", altered: nil) == "400")
        #expect(value(configured: "400", altered: "200") == "200")
    }

    @Test func `roles are checked every 5 s while transactions complete, else once a minute`() {
        var check: RoleCheck = RoleCheck()
        let start: ContinuousClock.Instant = .now
        let samples: [(second: Int, transactions: UInt64)] = [(0, 1), (4, 2), (5, 2), (30, 2), (31, 3), (90, 3), (91, 3)]
        let due: [Int] = samples.filter { check.begin(transactions: $0.transactions, now: start + .seconds($0.second)) }.map(\.second)
        #expect(due == [5, 31, 91])
    }

    @Test func `a connection error keeps its text, and its SQLSTATE decides about the fallback`() {
        let missing: SQLFailure = SQLFailure(
            connectionError: "failed: FATAL:  3D000: database \"app\" does not exist\nLOCATION:  InitPostgres, postinit.c:945\n")
        #expect(missing.dependsOnDatabase && missing.message == "failed: FATAL:  database \"app\" does not exist")
        #expect(!SQLFailure(connectionError: "failed: FATAL:  57P03: the database system is starting up\n").dependsOnDatabase)
        #expect(DatabaseChoice.exact.attempts(for: "app").map(\.database) == ["app"])
    }

    @Test func `a replica reports insufficient settings and errors in its files`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (primary, replica) = (nodes[0], nodes[1])
                try await primary.bootstrap()
                try await replica.join(primary)
                #expect(replica.server.query("SELECT pg_wal_replay_pause()") != nil)
                let paused: ServerFacts? = await replica.adapter.facts().server
                #expect(paused?.isReplayPaused == true && paused?.insufficientSettings == nil)
                #expect(replica.server.query("SELECT pg_wal_replay_resume()") != nil)

                #expect(primary.server.query("ALTER SYSTEM SET max_connections = 120") != nil)
                #expect(primary.server.query("SELECT pg_reload_conf()") != nil)
                #expect(await Eventually.holds { await primary.adapter.facts().server?.commandLineWanted?["max_connections"] == 120 })
                primary.server.stop()
                try await primary.start(asStandby: false)
                #expect(primary.server.query("SHOW max_connections") == "120")
                #expect(await Eventually.holds { await replica.adapter.facts().server?.insufficientSettings == ["max_connections"] })
                replica.server.stop()
                try await replica.start()
                #expect(await replica.catchesUp(with: primary))

                let path: String = replica.input.dataDirectory + "/postgresql.conf"
                let valid: String = try Files.read(path) ?? ""
                try DurableFiles.write("work_mme = 64MB\n" + valid, to: path)
                guard case .failed(let error) = await replica.adapter.perform(.stopReceiver(replica.settings())) else {
                    throw BastionError(.failed, "the replica pledged without a reload")
                }
                #expect(error.code == .invalidConfiguration)
                #expect(error.detail?.hasPrefix("unrecognized configuration parameter \"work_mme\" in file") == true)
                try DurableFiles.write(valid, to: path)
                _ = try await replica.stopReceiver()
            }
        }
    }

    @Test func `no database named postgres is needed, and changed roles are repaired`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2", adjust: { $0.database = "app" }) { nodes in
                let (primary, replica) = (nodes[0], nodes[1])
                try await primary.bootstrap()
                let input: PostgresSettingsInput = primary.input
                let session: SQLSession = SQLSession(label: "test") { LocalConnection.parameters(input) }
                func run(_ statement: String) async throws -> String? {
                    try await session.run(statement, within: .seconds(10)).last?.value
                }
                #expect(await primary.adapter.facts().server != nil)
                #expect(try await run("SELECT current_database()") == "postgres")
                _ = try await run("CREATE DATABASE app")
                await session.close()
                try await replica.adapter.adopt(secrets: try #require(try await primary.adapter.secrets()))
                let source = SourceServer(endpoint: primary.endpoint, input: replica.input)
                #expect(await source.database() == "postgres", "only there may it read files")

                _ = try await run("DROP DATABASE postgres WITH (FORCE)")
                _ = try await run("ALTER ROLE replicator NOLOGIN PASSWORD 'other'; ALTER ROLE pgbastion_rewind VALID UNTIL '2999-01-01'")
                #expect(await Eventually.holds { await primary.adapter.facts().server?.roleProblems != nil })
                let problems: [String] = await primary.adapter.facts().server?.roleProblems ?? []
                #expect(problems.contains("role \"replicator\" has a different password"), "\(problems)")
                #expect(problems.contains("role \"pgbastion_rewind\" has a connection limit or an expiry date"), "\(problems)")
                try await primary.perform(.ensureRoles)
                let repaired: ServerFacts? = await primary.adapter.facts().server
                #expect(repaired != nil && repaired?.roleProblems == nil)
                #expect(await source.database() == "app")
                try await primary.perform(.ensureSlots(keep: [replica.name.slotName], drop: []))
                try await replica.perform(.clone(source: primary.endpoint, slot: replica.name.slotName))

                var missing: PostgresSettingsInput = input
                missing.database = "missing"
                let parameters: [String: String] = LocalConnection.parameters(missing)
                let fallback: SQLSession = SQLSession(label: "test") { parameters }
                #expect(try await fallback.run("SELECT current_database()", within: .seconds(5)).first?.value == "template1")
                _ = try await run("CREATE DATABASE other")
                await fallback.close()
            }
        }
    }
}
