import ClusterModel
import FoundationEssentials
import Glibc
import Host
import PostgresTestKit
import Testing
import Waiting

@testable import PostgresControl

@Suite(.serialized) struct ArchiveMonitoringTests {
    /// Abridged from pgBackRest 2.45.
    private static let info: String = """
        [{"backup":[{"database":{"id":1,"repo-key":1},"label":"20260217-010000F","type":"full","timestamp":{"start":90,"stop":100}}],\
        "db":[{"id":1,"repo-key":1,"system-id":7,"version":"15"}],"repo":[{"key":1,"status":{"code":0,"message":"ok"}}]}]
        """
    private static let first: DataBackupFacts = DataBackupFacts(newest: .init(label: "20260217-010000F", finishedAt: 100))

    @Test func `pgBackRest is asked again as soon as a backup has finished, and never waited for long`() async throws {
        let directory = TestDirectory("pgb")
        defer { directory.remove() }
        let input = TestNode("node-1", in: directory).input
        try DurableFiles.makeDirectory(input.ownDirectory)
        let program = directory.file("pgbackrest")
        let archive = try #require(PgBackRestArchive(archiveCommand: "\(program) --stanza=main archive-push %p"))
        let subject = DataBackupPoller.Subject(archive: archive, systemIdentifier: 7, major: 15)
        func finishBackup(thenAnswering script: String) throws {
            // Written by a child, so that no other test's fork holds the program open for writing.
            try "#!/bin/sh\n\(script)\n".write(toFile: program + ".text", atomically: false, encoding: .utf8)
            try #require(system("install \(program).text \(program) && touch \(input.ownDirectory)/data-backup-finished") == 0)
        }
        let path = RecoveryPath(timeline: TimelineID(1), history: [])
        let poller = DataBackupPoller(input: input)
        #expect(await poller.pollIfDue(subject, on: path)?.error?.contains("No such file") == true)
        try finishBackup(thenAnswering: "echo '\(Self.info)'")
        #expect(await poller.pollIfDue(subject, on: path) == Self.first)
        #expect(await poller.pollIfDue(subject, on: path) == nil)

        try finishBackup(thenAnswering: "echo 'ERROR: [029]: outside of section at line 1: repo1-cipher-pass=hunter2' >&2; exit 29")
        let error = await poller.pollIfDue(subject, on: path)?.error
        #expect(error == "ERROR: [029]: outside of section at line 1: repo1-cipher-pass=\(Redactor.mark)")

        try finishBackup(thenAnswering: "sleep 600")
        let hung = await DataBackupPoller(input: input, timeout: .milliseconds(100)).pollIfDue(subject, on: path)
        #expect(hung == DataBackupFacts(error: "pgbackrest did not answer within 100ms"))
    }

    @Test func `an archiver that hangs, fails and recovers is seen as such`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let (node, data) = (nodes[0], nodes[0].input.dataDirectory)
                try await node.perform(.initialize)
                try await node.perform(.prepareStandby(node.settings()))
                let settings = "archive_mode = on\narchive_command = 'while test -e hang; do sleep 0.05; done; test ! -e fail'\n"
                try settings.write(toFile: data + "/postgresql.auto.conf", atomically: false, encoding: .utf8)
                for name in ["hang", "fail"] { try "".write(toFile: "\(data)/\(name)", atomically: false, encoding: .utf8) }
                try await node.start()
                #expect(
                    await Eventually.holds(within: .seconds(30)) { await node.adapter.facts().archive == ArchiveFacts(isEnabled: true) })

                let session = SQLSession(label: "test") { [input = node.input] in LocalConnection.parameters(input) }
                func archiver(_ condition: (ArchiveFacts) -> Bool) async throws -> Bool {
                    try await Eventually.holds(within: .seconds(90)) {
                        let row = try await session.query(ArchiverQuery.text, purpose: "ask").rows.first
                        return row.flatMap(ArchiverQuery.read(row:)).map { condition($0.facts) } ?? false
                    }
                }
                node.server.promote()
                #expect(try await archiver { $0.waitingFiles > 0 && $0.stalledSeconds > 0 && $0.failedFile == nil })
                try #require(unlink(data + "/hang") == 0)
                #expect(try await archiver { $0.isFailing && $0.failedFile == "00000002.history" })
                try #require(unlink(data + "/fail") == 0)
                _ = node.server.query("SELECT pg_switch_wal()")
                #expect(try await archiver { $0.waitingFiles == 0 && $0.problem == nil && $0.lastArchivedAt != nil })
            }
        }
    }
}
