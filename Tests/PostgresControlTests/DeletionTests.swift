import ClusterModel
import Glibc
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

/// What a clone deletes, and what it keeps of the node's own files.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct DeletionTests {
    private func input(in directory: TestDirectory) throws -> PostgresSettingsInput {
        let input = PostgresSettingsInput(
            binDirectory: "/nonexistent", dataDirectory: directory.file("data"), stateDirectory: directory.file("state"),
            socketDirectory: directory.path, port: 1, listenAddresses: [], logFile: directory.file("log"))
        try DurableFiles.makeDirectory(input.ownDirectory)
        return input
    }

    /// A data directory whose WAL is on another disk.
    private func makeData(_ input: PostgresSettingsInput, wal: String, segment: String) throws {
        for path in [input.dataDirectory, wal] { try DurableFiles.makeDirectory(path) }
        try DurableFiles.write("15\n", to: input.dataDirectory + "/PG_VERSION")
        try DurableFiles.link(input.walDirectory, to: wal)
        try DurableFiles.write("", to: wal + "/" + segment)
    }

    @Test func `only generated names are deleted, and each deletion is logged`() throws {
        let directory = TestDirectory("pgb-delete")
        defer { directory.remove() }
        let input = try input(in: directory)
        let (theirs, ours) = (directory.file("data.clone-for-audit"), directory.file("data.clone-0a1b2c3d"))
        for path in [theirs, ours] { try DurableFiles.makeDirectory(path + "/inner") }
        try DurableFiles.link(ours + "/link", to: theirs)
        #expect(throws: BastionError.self) { try TreeDeleter(input).delete(generated: theirs, reason: "wrong") }
        try TreeDeleter(input).delete(generated: ours, reason: "right")
        #expect(Files.exists(theirs + "/inner") && !Files.exists(ours))
        let lines = try Files.read(input.ownDirectory + "/deletions.log")?.split(separator: "\n")
        #expect(lines?.map { $0.drop { $0 != " " } } == [" \(ours): right"])
    }

    @Test func `a requested retention outlasts a full disk and prevents a rewind`() throws {
        let directory = TestDirectory("pgb-retain")
        defer { directory.remove() }
        let input = try input(in: directory)
        let quarantine = Quarantine(input)
        try makeData(input, wal: directory.file("wal"), segment: "first")
        let retained = try quarantine.admitDataDirectory(keepSeconds: 3600)
        try makeData(input, wal: directory.file("wal"), segment: "second")
        let expendable = try quarantine.admitDataDirectory()
        try makeData(input, wal: directory.file("wal"), segment: "third")
        #expect(try quarantine.deleteExpired(defaultRetentionDays: 7, minimumFreePercent: 101) == [expendable])
        #expect(try Files.list(retained + "/pg_wal") == ["first"] && Files.list(directory.file("wal"))?.count == 2)
        #expect(try quarantine.retainedWithinDataDirectory() == Paths.linkTarget(retained + "/pg_wal"))
        try quarantine.remember(keepSeconds: 60)
        #expect(try quarantine.keepSeconds(requested: nil, after: nil) == 60 && quarantine.keepSeconds(requested: 5, after: nil) == 5)
        try quarantine.endOrderedClone()
        #expect(try quarantine.keepSeconds(requested: nil, after: nil) == nil)
        try quarantine.remember(keepSeconds: 30 * 86_400)
        try quarantine.endOrderedClone()
        #expect(try quarantine.keepSeconds(requested: nil, after: nil) == 2_592_000)
        // A refused `--keep-old 0` is no permission for a later automatic clone.
        try quarantine.remember(keepSeconds: 0)
        #expect(try quarantine.keepSeconds(requested: nil, after: nil) == nil)
        #expect(try quarantine.keepSeconds(requested: nil, after: JobMarker(kind: .clone, id: "", isComplete: false)) == 0)
    }

    @Test func `a directory that the operator renamed keeps its WAL on the other disk`() throws {
        let directory = TestDirectory("pgb-renamed")
        defer { directory.remove() }
        let input = try input(in: directory)
        let wal = directory.file("wal")
        try makeData(input, wal: wal, segment: "first")
        try DurableFiles.move(try Quarantine(input).admitDataDirectory(), to: directory.file("keep"))
        try makeData(input, wal: wal, segment: "second")
        #expect(try Quarantine(input).deleteExpired(defaultRetentionDays: -1, minimumFreePercent: 101).isEmpty)
        #expect(try Files.list(directory.file("keep/pg_wal")) == ["first"])
        #expect(try Quarantine(input).retainedWithinDataDirectory() != nil)

        try DurableFiles.move(input.dataDirectory, to: directory.file("broken"))
        let disk = OutsidePlace(name: "pg_wal", path: wal)
        for path in [input.dataDirectory, disk.aside("init")] { try DurableFiles.makeDirectory(path) }
        try disk.settle(disk.aside("init"), of: input.dataDirectory)
        #expect(try Files.list(disk.aside("displaced")) == ["second"])
    }

    @Test func `a clone that cannot work changes nothing, and the dry run says what a clone deletes`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (primary, replica) = (nodes[0], nodes[1])
                try await primary.bootstrap()
                try await replica.join(primary)
                let leftover = Paths.resolved(replica.input.dataDirectory) + ".clone-0a1b2c3d"
                try DurableFiles.makeDirectory(leftover)
                let steps = try await replica.adapter.planClone(source: primary.endpoint, slot: "node_2", keepOldSeconds: nil)
                #expect(steps.count == 4 && steps[0].contains(leftover) && steps[1].contains("MiB with basebackup"), "\(steps)")
                let before = await replica.adapter.facts().dataID
                replica.server.stop()

                func refusal() async -> String {
                    "\(await replica.adapter.perform(.clone(source: primary.endpoint, slot: nil, keepOldSeconds: 0)))"
                }
                replica.input.copyMethods = [CopyMethod(name: "nas", command: ["/nonexistent/copy"]), .nothingElse]
                #expect(await refusal().contains("could not find"))
                replica.input.copyMethods = []
                primary.server.stop()
                #expect(await refusal().contains("the source is not ready"))
                let after = await replica.adapter.facts()
                #expect(after.unfinishedJob == nil && after.dataID == before && Files.exists(leftover))
            }
        }
    }

    @Test func `a re-clone keeps the node's own settings and keys, unless PostgreSQL rejects them`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (primary, replica) = (nodes[0], nodes[1])
                let data = replica.input.dataDirectory
                func append(_ line: String, to file: String) throws {
                    try DurableFiles.write(try (Files.read(data + "/" + file) ?? "") + line + "\n", to: data + "/" + file)
                }
                try await primary.bootstrap()
                try DurableFiles.write("source\n", to: primary.input.dataDirectory + "/server.key")
                chmod(primary.input.dataDirectory + "/server.key", 0o640)
                try await replica.join(primary)
                var status = stat()
                #expect(stat(data + "/server.key", &status) == 0 && status.st_mode & 0o777 == 0o600)

                replica.server.stop()
                for name in ["site", "empty"] { try DurableFiles.makeDirectory(data + "/" + name) }
                try append("include_dir 'site'\ninclude_dir 'empty'", to: "postgresql.conf")
                try append("work_mem = 77MB", to: "site/memory.conf")
                try append("temp_buffers = 33MB\nrecovery_target = 'immediate'", to: "postgresql.auto.conf")
                try DurableFiles.write("own\n", to: data + "/server.key")
                try await replica.join(primary)
                let caughtUp = await replica.catchesUp(with: primary)
                #expect(caughtUp && replica.server.query("SHOW work_mem") == "77MB" && replica.server.query("SHOW temp_buffers") == "33MB")
                #expect(try Files.read(data + "/server.key") == "own\n" && !Files.exists(replica.input.savedConfiguration))

                replica.server.stop()
                try append("work_mme = 1MB", to: "site/memory.conf")
                try await replica.join(primary)
                #expect(replica.server.query("SHOW work_mem") == primary.server.query("SHOW work_mem"))
                #expect(try Files.read(data + "/server.key") == "own\n")
            }
        }
    }
}
