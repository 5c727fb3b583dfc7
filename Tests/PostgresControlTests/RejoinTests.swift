import ClusterModel
import FoundationEssentials
import PostgresControl
import PostgresTestKit
import Testing
import Waiting

/// A former primary that comes back: by a rewind where that is possible, and without a gap in the archive.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct RejoinTests {
    @Test func `a crashed primary is rewound without checksums and with a prepared transaction`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2", adjust: { $0.commandLineSettings["max_prepared_transactions"] = "5" }) { nodes in
                let (old, new) = (nodes[0], nodes[1])
                try await old.perform(.initialize)
                let checksums = TestProcess.run([TestServer.binDirectory + "/pg_checksums", "--disable", "-D", old.input.dataDirectory])
                #expect(checksums == 0)
                try await old.bootstrap()
                try await new.join(old)
                #expect(old.server.query("CREATE TABLE t (x int)") != nil)
                #expect(old.server.query("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'open'") != nil)
                let caughtUp = await new.catchesUp(with: old)
                #expect(caughtUp)
                _ = try await new.stopReceiver()
                #expect(old.server.query("CREATE TABLE lost AS SELECT 1 AS x") != nil)
                old.server.kill()
                try await new.promote(to: 3)
                try await new.perform(.checkpoint)
                try await new.perform(.ensureSlots(keep: ["node_1"], drop: []))

                try await old.perform(.rewind(source: new.endpoint))
                try await old.perform(.prepareStandby(old.settings(following: new)))
                try await old.start()
                let streams = await old.streams(from: new.server.port)
                #expect(streams && old.server.query("SELECT count(*) FROM lost") == nil)
                #expect(new.server.query("COMMIT PREPARED 'open'") != nil)
                let follows = await old.catchesUp(with: new)
                #expect(follows && old.server.query("SELECT count(*) FROM t") == "1")
            }
        }
    }

    @Test func `WAL that waits for the archive gets there before a copy replaces it, or is kept (D46)`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2", "node-3") { nodes in
                let (old, new, third) = (nodes[0], nodes[1], nodes[2])
                let archive = old.server.socketDirectory + "/archive"
                try await old.perform(.initialize)
                // Found only where the server looks for programs.
                let command = "pg_controldata --version > /dev/null && cp %p \(archive)/%f"
                func configure(_ lines: String, on node: TestNode) throws {
                    let configuration = node.input.dataDirectory + "/postgresql.conf"
                    let text = try String(contentsOfFile: configuration, encoding: .utf8)
                    try Data((lines + "\n" + text).utf8).write(to: URL(filePath: configuration))
                }
                try configure("archive_mode = on\narchive_command = '\(command)'", on: old)
                try await old.bootstrap()
                try await new.join(old)
                let segment = try #require(old.server.query("SELECT pg_walfile_name(pg_current_wal_lsn())"))
                #expect(old.server.query("CREATE TABLE t AS SELECT 1 AS x") != nil)
                #expect(old.server.query("SELECT pg_switch_wal()") != nil)
                let caughtUp = await new.catchesUp(with: old)
                #expect(caughtUp)
                let isWaiting = await Eventually.holds {
                    FileManager.default.fileExists(atPath: old.input.dataDirectory + "/pg_wal/archive_status/\(segment).ready")
                }
                #expect(isWaiting)
                old.server.kill()
                _ = try await new.stopReceiver()
                try await new.promote(to: 3)
                try await new.perform(.ensureSlots(keep: ["node_1"], drop: []))

                #expect(TestProcess.run(["/bin/mkdir", archive]) == 0)
                try await old.perform(.clone(source: new.endpoint, slot: "node_1"))
                #expect(FileManager.default.fileExists(atPath: archive + "/" + segment))
                #expect(await old.adapter.facts().unarchivedWAL == nil)

                // Version 14 has no modules.
                guard let version = new.server.query("SHOW server_version_num").flatMap({ Int($0) }), version >= 150_000 else { return }
                // A module archives only in a running server: the copy goes on, and somebody is tthird.
                // On a node that never ran: the old primary's background archiving would race with this for the kept file.
                try await third.adapter.adopt(secrets: try #require(try await new.adapter.secrets()))
                try await third.perform(.clone(source: new.endpoint, slot: "node_1"))
                try await third.perform(.prepareStandby(third.settings(following: new)))
                try configure("archive_library = 'basic_archive'", on: third)
                let names = try FileManager.default.contentsOfDirectory(atPath: third.input.dataDirectory + "/pg_wal")
                let waiting = try #require(names.first { $0.count == 24 })
                try Data().write(to: URL(filePath: third.input.dataDirectory + "/pg_wal/archive_status/\(waiting).ready"))
                try await third.perform(.clone(source: new.endpoint, slot: "node_1"))
                let kept = third.input.stateDirectory + "/postgresql/unarchived-wal"
                #expect(try FileManager.default.contentsOfDirectory(atPath: kept) == [waiting])
                #expect(await third.adapter.facts().unarchivedWAL?.contains(kept) == true)
                try FileManager.default.removeItem(atPath: kept)
                #expect(await third.adapter.facts().unarchivedWAL == nil)
            }
        }
    }
}
