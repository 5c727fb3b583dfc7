import ClusterModel
import ConfigFiles
import Glibc
import Host
import Operations
import Testing

@testable import Backups
@testable import LocalNode
@testable import Recovery
@testable import RunbookHost

/// `restore --bootstrap` without a configuration file. The data restore itself is tested in Tests/Recovery.
@Suite struct BareMachineTests {
    private let folder = StoppedNode()
    private var path: String { folder.path("pgbastion.yaml") }
    private var entry: RecoveryEntry { RecoveryEntry(configurationPath: path) }

    /// Backs up a node with these further lines in its configuration, then deletes everything but the backup.
    private func loseMachine(postgresql: String = "", other: String = "") async throws -> RestoreInput {
        try folder.make(entries: 3, committed: 3)
        let section = "postgresql:\n  bin_dir: \(folder.directory)\n  data_dir: \(folder.path("data"))\n  \(postgresql)\n"
        try DurableFiles.replace(try #require(Files.text(of: path)) + section + other, at: path)
        let commands = OfflineCommands(
            configurationPath: path, connect: { () throws(BastionError) in throw BastionError(.unavailable, "no daemon") }, note: { _ in })
        _ = try await commands.run(BackupOperations.create, .record([("offline", .bool(true))]))
        for name in Files.names(in: folder.directory) where name != "backups" { Files.removeTree(folder.path(name)) }
        var input = RestoreInput(archive: "latest")
        (input.dir, input.noData) = (folder.backups, true)
        return input
    }

    private func refusal(_ input: RestoreInput) async -> String? {
        await #expect(throws: BastionError.self) { try await entry.restore(input) }?.checks.first?.id
    }

    @Test func `the configuration comes back valid, with a new token and a list of the missing secrets`() async throws {
        let input = try await loseMachine(
            postgresql: "connect_dsn: host=127.0.0.1 password=hunter2hunter2 port=6001",
            other: "hooks:\n  on_start: /bin/echo\n  on_stop: [/bin/echo, --password=swordfish]\n")
        _ = try await entry.planRestore(input)
        #expect(Files.names(in: folder.directory) == ["backups"])
        let text = try await entry.restore(input).text
        #expect(text.contains("supply again: hooks.on_stop") && text.contains("supply again: postgresql.connect_dsn"))
        let configuration = try RecoverySite(configurationPath: path).configuration
        #expect(configuration.api.authToken?.revealed.count == 64 && configuration.postgresql?.port == 6001)
        #expect(configuration.hooks.onStart == ["/bin/echo"] && configuration.hooks.onStop.isEmpty)
    }

    @Test func `a token of the operator is used, and survives the undo`() async throws {
        let input = try await loseMachine(postgresql: "connect_dsn: postgresql://u:hunter2hunter2@127.0.0.1:6001/postgres")
        try DurableFiles.replace("mine\n", at: folder.path("api-token"))
        _ = try await entry.restore(input)
        #expect(try RecoverySite(configurationPath: path).configuration.api.authToken?.revealed == "mine")
        _ = try await entry.undo()
        #expect(Files.text(of: path) == nil && Files.text(of: folder.path("api-token")) == "mine\n")
        _ = try await entry.restore(input)
        #expect(Files.text(of: path) != nil)
    }

    @Test func `an earlier recovery target never limits a restore silently`() async throws {
        var input = try await loseMachine(postgresql: "bootstrap: {method: pgbackrest, recovery_target: xid=700}")
        _ = try await entry.restore(input)
        let text = try #require(Files.text(of: path))
        #expect(!text.contains("xid=700"))
        try DurableFiles.replace(text.replacing("method: pgbackrest", with: "method: pgbackrest\n    recovery_target: xid=700"), at: path)
        input.noData = nil
        #expect(await refusal(input) == "target_unclear")
    }

    @Test func `without a method or without PostgreSQL nothing is created`() async throws {
        var input = try await loseMachine()
        input.noData = nil
        #expect(await refusal(input) == "no_method")
        input.method = "pgbackrest"
        #expect(await refusal(input) == "postgres_missing")
        input.target = "yesterday"
        let error = await #expect(throws: BastionError.self) { try await entry.restore(input) }
        #expect(error?.code == .usage && error?.message.contains("--target") == true)
        #expect(Files.names(in: folder.directory) == ["backups"])
    }

    @Test func `the data comes from the stanza that the cluster archives to, not the one it was bootstrapped from`() throws {
        let text = "node: {name: a, address: 127.0.0.1}\npostgresql: {bootstrap: {method: {name: pgbackrest, source: old}}}"
        let source = DataSource(
            postgresql: try #require(try ConfigurationFile.parse(text: text).configuration.postgresql), clusterName: "main",
            settings: ["archive_command": "/opt/pgbackrest --config=/etc/b.conf --stanza new archive-push %p"])
        let method = try #require(try source.plan(RestoreInput())).method
        #expect(method.command.starts(with: ["/opt/pgbackrest", "--config=/etc/b.conf", "--stanza=new"]))
        #expect(method.restoreCommand?.hasPrefix("/opt/pgbackrest --config=/etc/b.conf --stanza=new") == true)
    }

    @Test func `pgBackRest's files lose their secrets and never shadow the operator's`() throws {
        let files = PgBackRestFiles(directory: folder.path("pgbackrest"))
        try DurableFiles.replace(
            "[global]\n#repo1-s3-key=OLD\nrepo1-s3-key = AKIA\nrepo1-s3-key-type=shared\n", at: files.directory + ".conf")
        var archived = try #require(files.archived())
        #expect(files.restored(from: archived).isEmpty)
        unlink(files.directory + ".conf")
        archived["conf.d/../../outside.conf"] = "x"
        #expect(files.restored(from: archived).map(\.text) == ["[global]\n#repo1-s3-key=!redacted\nrepo1-s3-key-type=shared\n"])
    }

    @Test func `a drill deletes abandoned scratch directories, but none in use`() throws {
        let (running, abandoned) = (try ScratchDirectory(in: folder.directory), folder.path("pgbastion-drill-killed"))
        defer { running.delete() }
        mkdir(abandoned, 0o700)
        try DurableFiles.replace("", at: abandoned + "/drill.lock")
        try ScratchDirectory(in: folder.directory).delete()
        #expect(Files.names(in: folder.directory).map(folder.path) == [running.path])
    }
}
