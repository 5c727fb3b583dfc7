import BackupArchive
import ClusterModel
import FailoverCore
import Glibc
import Host
import NodeCore
import Operations
import Testing

@testable import Backups
@testable import LocalNode

/// Finding and opening archives: without a configuration, from released versions, encrypted, and with redacted state.
@Suite struct ArchiveAccessTests {
    private let node = StoppedNode()

    private func run(_ verb: String, _ input: JSONValue = [:]) async throws -> OperationResult {
        let commands = BackupCommands(
            configurationPath: node.path("pgbastion.yaml"),
            connect: { () throws(BastionError) in throw BastionError(.unavailable, "no daemon runs in this test") }, note: { _ in })
        return try await commands.run("backup." + verb, input: input)
    }

    private func create(_ input: JSONValue = [:]) async throws -> String {
        try #require(try await run("create", input.adding(["offline": .bool(true)])).data["path"]?.string)
    }

    @Test(arguments: Files.names(in: ReleasedNode.root + "/backups"))
    func `an archive of a released version opens on a machine without configuration`(release: String) async throws {
        let directory = ReleasedNode.root + "/backups/" + release
        let archive = try await ArchiveLookup(location: directory, identity: nil, configuration: nil).open("latest")
        let state = try StateArchive.state(try ArchiveReader.member(ArchiveMember.state, of: archive.file))
        #expect(archive.isSealed && state.postgresParameters?.values == ["work_mem": "8MB"])
        #expect(try RedactedState(state).state == state)
        let path = JSONValue.string(archive.location)
        #expect(try await run("verify", ["archive": path]).exitStatus == 0)
        #expect(try await run("show", ["archive": path]).data["id"]?.string == archive.manifest.id)
        #expect(try await run("list", ["dir": .string(directory)]).names == [archive.manifest.id])
        #expect(try await run("diff", ["a": path, "b": path]).data["changes"] == .array([]))
    }

    @Test func `archives are found by every kind of word`() async throws {
        try node.make(entries: 3, committed: 3)
        let old = try ArchiveReader.manifest(try ArchiveFile(path: try await create()))
        let path = try await create()
        let new = try ArchiveReader.manifest(try ArchiveFile(path: path))
        let lookup = try ArchiveLookup(location: node.backups, identity: nil, configuration: nil)
        for word in [
            "latest", "latest-verified", new.id, new.archiveName, path, "@\(new.createdAt)", node.backups, node.backups + "/latest.tar.gz",
        ] {
            #expect(try await lookup.open(word).manifest == new, "\(word)")
        }
        let older = try await lookup.open("@\(old.createdAt)")
        #expect(older.manifest == old && older.newerID == new.id)
        for (word, status) in [("@2001-01-01T00:00:00Z", 10), ("nothing", 10), ("@soon", 64), ("gs://bucket/a.tar.gz", 64)] {
            let error = await #expect(throws: BastionError.self) { try await lookup.open(word) }
            #expect(error?.code.exitStatus == Int32(status), "\(word)")
        }
        truncate(path, 900)
        for word in ["latest", "latest-verified"] { #expect(try await lookup.open(word).manifest == old) }
    }

    @Test func `with only the public key an archive is listed and checksummed, and the private key opens it`() async throws {
        try node.make(entries: 3, committed: 3)
        try #require(
            system("cd \(node.directory) && (age-keygen -o key && age-keygen -o other && age-keygen -y key >public) 2>/dev/null") == 0)
        let encryption: JSONValue = ["encrypt_to": .array([.string(node.path("public"))])]
        let path = try await create(encryption)
        #expect(!Files.names(in: node.backups).contains { $0.hasSuffix(".tar.gz") })
        #expect(try await run("list").data["backups"]?.elements?.first?["encrypted"] == .bool(true))
        #expect(try await run("verify").text.contains("quick  passed"))
        #expect(try await run("verify", ["level": "full"]).exitStatus == 2)
        #expect(try await run("verify", ["identity": .string(node.path("other")), "quarantine": .bool(true)]).exitStatus == 2)
        let withKey: JSONValue = ["archive": .string(path), "identity": .string(node.path("key"))]
        #expect(try await run("verify", withKey).text.contains("full  passed"))
        // A checksum file lost in a crash is written again by the next run.
        unlink(path + ".sha256")
        _ = try await create(encryption)
        #expect(try await run("list").names.count == 2)
        truncate(path, 900)
        #expect(try await run("verify", ["archive": .string(path)]).exitStatus == 9)
        unlink(path + ".sha256")
        #expect(try await run("verify", withKey).exitStatus == 9)
    }

    @Test func `a broken identity file makes verification inconclusive, and nothing is quarantined`() async throws {
        try node.make(entries: 3, committed: 3)
        let script = """
            cd \(node.directory) && age-keygen -o key 2>/dev/null && age-keygen -y key >public &&
            age -a -R public key | head -n -1 >cut-armor && age -R public key | head -c 60 >cut-header && head -c -10 key >cut-key
            """
        try #require(system(script) == 0)
        _ = try await create(["encrypt_to": .array([.string(node.path("public"))])])
        let files = Files.names(in: node.backups).sorted()
        // age quotes the name of a missing file.
        for identity in ["cut-armor", "cut-header", "cut-key", "trailing data"] {
            let result = try await run("verify", ["all": .bool(true), "quarantine": .bool(true), "identity": .string(node.path(identity))])
            #expect(result.exitStatus == 2 && result.text.contains("could not decrypt"), "\(identity): \(result.text)")
            #expect(Files.names(in: node.backups).sorted() == files, "\(identity)")
        }
    }

    @Test(arguments: [("99.0.0", 65), ("1.0.0", 9)] as [(String, Int32)])
    func `a state that does not load is damage, unless a newer version wrote it`(version: String, status: Int32) async throws {
        try node.make(entries: 3, committed: 3)
        let path = try await create()
        let file = try ArchiveFile(path: path)
        let manifest = try ArchiveReader.manifest(file)
        var state = try JSONParser.parse(try ArchiveReader.member(ArchiveMember.state, of: file))
        state.set("unknown", at: ["cluster", "later_field"])
        let prepared = try BackupContents(
            createdAt: manifest.createdAt, tool: .init(version: version, commit: "abc"), cluster: manifest.cluster, source: manifest.source,
            raft: manifest.raft, stateFacts: .init(schemaVersion: 1, agreedBy: [], disagree: [], counts: [:]), postgres: manifest.postgres,
            state: state.canonicalBytes, membership: Array("{}".utf8), facts: Array("{}".utf8), runs: Array("[]".utf8)
        ).prepared()
        try DurableFiles.replace(try ArchiveWriter.bytes(of: prepared), at: path)
        unlink(path + ".sha256")
        let result = try await run("verify", ["archive": .string(path), "quarantine": .bool(true)])
        #expect(result.exitStatus == status && (access(path, F_OK) == 0) == (status == 65), "\(result.text)")
    }

    @Test func `nothing is stored if a location or a recipient is invalid`() async throws {
        try node.make(entries: 3, committed: 3)
        let inputs: [JSONValue] = [["copy_to": .array(["gs://bucket"])], ["encrypt_to": .array(["age1typo"])], ["all_nodes": .bool(true)]]
        for input in inputs { await #expect(throws: BastionError.self) { try await create(input) } }
        #expect(Files.names(in: node.backups).filter { $0 != ".lock" }.isEmpty)
    }

    @Test func `settings with secrets move from the state to the manifest, and voters are compared before that`() throws {
        try node.make(entries: 3, committed: 3)
        var state = try StoppedDirectory.open(node.raft).committed.state
        state.postgresParameters = try JSONText.decode(
            PostgresParametersRecord.self,
            from: [
                "values": ["work_mem": "8MB", "app.jwt_secret": "HUSH", "archive_command": "PGPASSWORD=HUSH push %p"],
                "version": .integer(1), "updated_at": .integer(0), "updated_by": "deploy --token=HUSH",
            ] as JSONValue)
        let redacted = try RedactedState(state)
        #expect(redacted.originalSHA256 == (try StateCodec.digest(of: state)))
        #expect(try StateArchive.state(redacted.bytes).postgresParameters?.values == ["work_mem": "8MB"])
        #expect(redacted.removedSettings == ["app.jwt_secret": "!redacted", "archive_command": "!redacted"])
        #expect(!String(decoding: redacted.bytes, as: UTF8.self).contains("HUSH"))
    }
}
