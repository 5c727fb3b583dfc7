import ClusterModel
import FoundationEssentials
import PostgresControl
import PostgresTestKit
import Testing

/// No commit that a node still has is lost on the way to a restore, and a restore that saw nothing fails.
@Suite(.serialized)
struct RestoreEvidenceTests {
    @Test func `a replica's WAL may end just before a segment that is still empty`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (primary, replica) = (nodes[0], nodes[1])
                try await primary.bootstrap()
                try await replica.join(primary)
                #expect(primary.server.query("CREATE TABLE t AS SELECT 1") != nil)
                #expect(primary.server.query("SELECT pg_switch_wal()") != nil)
                let end = try #require(primary.server.query("SELECT pg_current_wal_lsn()").flatMap { LSN($0) })
                let next = try #require(primary.server.query("SELECT pg_walfile_name('\(end)'::pg_lsn + 1)"))
                #expect(await replica.catchesUp(with: primary))
                primary.server.kill()
                replica.server.stop()
                let path = replica.input.dataDirectory + "/pg_wal/" + next
                if !FileManager.default.fileExists(atPath: path) { try Data(count: 16 << 20).write(to: URL(filePath: path)) }
                #expect(try await replica.inspected().end.lsn >= end)
            }
        }
    }

    @Test func `archive push gets the last commit of a running and of a crashed primary into the archive`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let (node, archive) = (nodes[0], Archive(nodes[0]))
                try await archive.bootstrap()
                archive.makeBackup("-X", "none")
                var push = ArchivePush(node.input) { _ in }
                push.restoreCommand = { [command = archive.restoreCommand] _ in command }
                #expect(node.server.query("INSERT INTO t VALUES (1)") != nil)
                let running = try await push.run(as: "postgres")
                #expect(!running.archived.isEmpty && running.archived.allSatisfy(archive.has) && running.left.isEmpty && running.isVerified)

                #expect(node.server.query("INSERT INTO t VALUES (2)") != nil)
                let last = try #require(node.server.query("SELECT pg_walfile_name(pg_current_wal_lsn())"))
                node.server.kill()
                // The daemon may restart it in place.
                #expect(try await push.run(as: "postgres").left == [last] && !archive.has(last))
                push.isClusterStopped = true
                #expect(try await push.run(as: "postgres").archived.last == last)
                #expect(FileManager.default.fileExists(atPath: node.input.dataDirectory + "/standby.signal"))
                #expect(try await push.run(as: "postgres").archived.isEmpty)
                let drill = try await archive.restore(on: node).intoScratch(archive.folder + "/drill", query: "TABLE t") { _ in }
                #expect(drill.rows == [["1"], ["2"]])

                let lost = try #require(running.archived.last)
                try FileManager.default.removeItem(atPath: archive.folder + "/wal/" + lost)
                push.checksAll = true
                #expect(try await push.run(as: "postgres").archived.contains(lost) && archive.has(lost))
            }
        }
    }

    @Test func `a restore takes unarchived WAL from the data that were set aside, and queues it for the archive`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let (node, archive) = (nodes[0], Archive(nodes[0]))
                try await archive.bootstrap()
                archive.makeBackup("-X", "none")
                try await node.perform(.applySettings(node.settings(parameters: ["archive_command": "false"])))
                let complete = try #require(archive.write())
                #expect(node.server.query("SELECT pg_create_restore_point('before')") != nil)
                #expect(node.server.query("DROP TABLE t") != nil)
                node.server.kill()
                _ = try await DataRestore.moveAside(node.input, user: "postgres")
                let point = try await archive.restore(on: node, target: .name("before")).intoDataDirectory { _ in }
                #expect(point.localSegments == 2 && point.lastCommitAt != nil && !archive.has(complete))
                let queue = node.input.stateDirectory + "/postgresql/unarchived-wal"
                #expect(try FileManager.default.contentsOfDirectory(atPath: queue) == [complete])
            }
        }
    }

    @Test func `a restore tells an archive that is empty, unreadable or damaged, and none of them is a success`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let archive = Archive(nodes[0])
                try await archive.bootstrap()
                archive.makeBackup("-X", "stream")
                func failure(_ command: String) async -> ErrorCode? {
                    var restore = archive.restore(on: nodes[1])
                    restore.fallbackRestoreCommand = command
                    return await #expect(throws: BastionError.self) { try await restore.intoDataDirectory { _ in } }?.code
                }
                #expect(await failure("cp /nonexistent/%f %p") == .notFound)
                #expect(await failure("echo Connection refused; exit 1") == .io)
                #expect(await failure("case %f in *.history) exit 1 ;; *) echo short >%p ;; esac") == .corrupt)
                // Replay cannot even begin.
                #expect(TestProcess.run(["/bin/sh", "-c", "rm \(archive.folder)/backup/pg_wal/????????????????????????"]) == 0)
                #expect(await failure("cp /nonexistent/%f %p") == .corrupt)
            }
        }
    }
}

extension Archive {
    fileprivate func restore(on node: TestNode, target: RecoveryTarget = .latest) -> DataRestore {
        var plan = RestorePlan(method: method("own", "cp -a \(folder)/backup/. \"$1\""))
        plan.target = target
        var restore = DataRestore(node.input, plan: plan)
        restore.fallbackRestoreCommand = restoreCommand
        return restore
    }
}
