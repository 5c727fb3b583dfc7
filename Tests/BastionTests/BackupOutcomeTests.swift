import BackupArchive
import ClusterModel
import Glibc
import Host
import Operations
import Testing

@testable import Backups

/// The exit statuses of `backup create` and `backup verify`.
@Suite struct BackupOutcomeTests {
    private let folder = StoppedNode()

    private func run(_ operation: String, _ fields: [(String, JSONValue)] = []) async throws -> OperationResult {
        try await folder.run(operation, fields)
    }

    private func create(_ fields: [(String, JSONValue)] = []) async throws -> OperationResult {
        try await run("backup.create", [("offline", .bool(true))] + fields)
    }

    private func status(_ body: () async throws -> OperationResult) async throws -> Int32 {
        do { return try await body().exitStatus } catch let error as BastionError { return error.code.exitStatus }
    }

    private func path(_ answer: OperationResult) throws -> String { try #require(answer.data["path"]?.string) }

    private func damage(_ path: String) {
        let descriptor = open(path, O_WRONLY | O_CLOEXEC)
        pwrite(descriptor, "x", 1, 200)
        close(descriptor)
    }

    // MARK: verify

    @Test func `verify: 0 for good, 2 for unsealed, 9 for damaged, 65 for what is none of ours, 10 for what is not there`() async throws {
        try folder.make(entries: 3, committed: 3)
        let good = try path(try await create())
        let unsealed = try path(try await create())
        let damaged = try path(try await create())
        unlink(unsealed + ".sha256")
        damage(damaged)
        try DurableFiles.replace("not ours", at: folder.path("foreign.tar.gz"))
        func verify(_ word: String) async throws -> Int32 {
            try await status { try await run("backup.verify", [("archive", .array([.string(word)]))]) }
        }
        #expect(try await verify(good) == 0)
        #expect(try await verify(unsealed) == 2)
        #expect(try await verify(damaged) == 9)
        #expect(try await verify(folder.path("foreign.tar.gz")) == 65)
        #expect(try await verify("20200101T000000Z-e1-i1-00000000") == 10)
        #expect(try await status { try await run("backup.verify", [("all", .bool(true))]) } == 9)
        // Nothing was changed without being asked for.
        #expect(access(damaged, F_OK) == 0 && access(unsealed + ".sha256", F_OK) != 0)
    }

    @Test func `verify --all does not pass where it finds no backup`() async throws {
        try folder.make(entries: 3, committed: 3)
        let missing = folder.path("not mounted")
        let error = await #expect(throws: BastionError.self) {
            try await run("backup.verify", [("all", .bool(true)), ("dir", .string(missing))])
        }
        #expect(error?.code == .notFound && error?.hint?.contains("`pgbastion backup list --all --dir '\(missing)'`") == true)
    }

    @Test(arguments: [false, true])
    func `an older backup does not pass in place of a damaged newest one`(isTruncated: Bool) async throws {
        try folder.make(entries: 3, committed: 3)
        let good = try await create()
        let newest = try path(try await create())
        if isTruncated { truncate(newest, 0) } else { damage(newest) }
        for operation in ["backup.verify", "backup.drill"] { #expect(try await status { try await run(operation) } == 9, "\(operation)") }
        let shown = try await run("backup.show", [("archive", "latest")])
        #expect(shown.data["id"] == good.data["id"] && shown.warnings.contains { $0.hasPrefix(newest + " was skipped") })
        #expect(try await run("backup.drill", [("archive", "latest-verified")]).text.contains("skipped     the table data"))
        #expect(try await create().text.contains("no table data is saved"))
        #expect(try await status { try await run("backup.verify") } == 0)
    }

    @Test func `verify --quarantine puts aside what fails, and the link names the newest good archive`() async throws {
        try folder.make(entries: 3, committed: 3)
        let good = try path(try await create())
        let newest = try path(try await create())
        damage(newest)
        #expect(try await status { try await run("backup.verify", [("all", .bool(true)), ("quarantine", .bool(true))]) } == 9)
        #expect(access(newest, F_OK) != 0 && access(newest + ".quarantine", F_OK) == 0)
        #expect(try await status { try await run("backup.verify", [("all", .bool(true))]) } == 0)
        let link = try #require(realpath(folder.backups + "/latest.tar.gz", nil))
        defer { free(link) }
        #expect(String(cString: link).hasSuffix(String(try #require(good.split(separator: "/").last))))
    }

    // MARK: create

    @Test func `a held directory is 8 at once, and with --lock-wait it is waited for`() async throws {
        try folder.make(entries: 3, committed: 3)
        _ = try await create()
        let repository = BackupRepository(directory: folder.backups, reload: StateReloading.reload)
        var held: BackupRepository.Lock? = try repository.lock()
        #expect(try await status { try await create() } == 8)
        async let waiting = create([("lock_wait", .string("120s"))])
        held = nil
        #expect(held == nil)
        #expect(try await waiting.exitStatus == 0)
    }

    @Test func `copies have the same bytes; one that fails is 7, and the archive itself is good`() async throws {
        try folder.make(entries: 3, committed: 3)
        let copies = folder.path("copies")
        let made = try path(try await create([("copy_to", .array([.string(copies)]))]))
        let name = String(try #require(made.split(separator: "/").last))
        #expect(try ArchiveFile(path: made).sha256() == ArchiveFile(path: "\(copies)/\(name)").sha256())
        #expect(access("\(copies)/\(name).sha256", F_OK) == 0)
        try DurableFiles.replace("a file", at: folder.path("file"))
        #expect(try await status { try await create([("copy_to", .array([.string(folder.path("file"))]))]) } == 7)
        #expect(try await status { try await run("backup.verify", [("all", .bool(true))]) } == 0)
    }

    @Test func `a policy that keeps nothing is 78 before anything is written, --retention takes the place of keep_within (R14)`()
        async throws
    {
        try folder.make(entries: 3, committed: 3)
        let text = try #require(Files.text(of: folder.path("pgbastion.yaml")))
        let keeping = ["last", "hourly", "daily", "weekly", "monthly"].map { "    keep_\($0): 0\n" }.joined()
        try DurableFiles.replace(
            text + "  retention:\n\(keeping)    keep_within: 7d\n    min_redundancy: 1\n", at: folder.path("pgbastion.yaml"))
        #expect(try await status { try await create([("retention", .string("0s"))]) } == 78)
        #expect(!Files.names(in: folder.backups).contains { $0.hasSuffix(".tar.gz") })
        for _ in 0..<2 { _ = try await create([("no_prune", .bool(true))]) }
        #expect(try await create().data["pruned"]?.elements?.isEmpty == true)
        let pruned = try await create([("retention", .string("1s")), ("keep", .bool(true))])
        #expect(pruned.data["pruned"]?.elements?.count ?? 0 >= 2)
        #expect(access(try path(pruned) + ".keep", F_OK) == 0)
    }

    @Test func `what needs a running daemon is a usage error offline, and without a daemon the default is 5 with the hint`() async throws {
        try folder.make(entries: 3, committed: 3)
        #expect(try await status { try await create([("once_per", .string("1h"))]) } == 64)
        let failure = await #expect(throws: BastionError.self) { try await run("backup.create") }
        #expect(failure?.code.exitStatus == 5)
        #expect(Files.names(in: folder.backups).filter { $0 != ".lock" }.isEmpty)
    }

    @Test func `offline the catalogue cannot be told, which is a warning`() async throws {
        try folder.make(entries: 3, committed: 3)
        let made = try await create()
        #expect(made.exitStatus == 0 && made.warnings.contains { $0.contains("could not record") }, "\(made.warnings)")
    }
}
