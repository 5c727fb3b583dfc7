import BackupArchive
import ClusterModel
import FailoverCore
import Glibc
import Host
import Operations
import RaftCore
import RaftIO
import Runbooks
import Testing

@testable import Backups
@testable import LocalNode
@testable import Recovery
@testable import RunbookHost

/// Refusals of `restore`, `raft recover` and `node reset` that need no other node, and the way back.
@Suite struct RecoveryCommandsTests {
    private let folder = StoppedNode()

    private var entry: RecoveryEntry { RecoveryEntry(configurationPath: folder.path("pgbastion.yaml")) }
    private var site: RecoverySite { get throws { try RecoverySite(configurationPath: folder.path("pgbastion.yaml")) } }

    /// A stopped node, and an archive of its state.
    private func prepare() async throws {
        try folder.make(entries: 3, committed: 3)
        try await store()
    }

    private func store(_ fields: [(String, JSONValue)] = []) async throws {
        let commands = BackupCommands(
            configurationPath: folder.path("pgbastion.yaml"),
            connect: { () throws(BastionError) in throw BastionError(.unavailable, "no daemon runs in this test") }, note: { _ in })
        _ = try await commands.run("backup.create", input: .record([("offline", .bool(true))] + fields), dryRun: false)
    }

    private func plan(
        _ archive: String = "latest", now: Int64 = wallClockMilliseconds(), _ edit: (inout RestoreInput) -> Void = { _ in }
    ) async throws -> RestoreBootstrap.Plan {
        var options = RestoreInput(archive: archive)
        edit(&options)
        var bootstrap = try await RestoreBootstrap(configurationPath: folder.path("pgbastion.yaml"), input: options)
        bootstrap.wallClock = { now }
        return try await bootstrap.plan()
    }

    private func restore() async throws -> OperationResult { try await entry.restore(RestoreInput(archive: "latest")) }

    private func expect<Value>(
        _ id: String, _ status: Int32, at location: SourceLocation = #_sourceLocation, _ body: () async throws -> Value
    ) async {
        do {
            _ = try await body()
            Issue.record("not refused with \(id)", sourceLocation: location)
        } catch let error as BastionError {
            let ids = error.checks.map(\.id) + [error.code.rawValue]
            #expect(ids.contains(id) && error.code.exitStatus == status, "\(error)", sourceLocation: location)
        } catch {
            Issue.record("\(error)", sourceLocation: location)
        }
    }

    // MARK: restore

    @Test func `undo goes back one restore at a time, to the byte-identical directory (B10)`() async throws {
        try await prepare()
        let first = folder.files()
        _ = try await restore()
        let second = folder.files()
        _ = try await restore()
        #expect(folder.files() != second && second != first)
        _ = try await entry.undo()
        #expect(folder.files() == second)
        _ = try await entry.undo()
        #expect(folder.files() == first)
        await expect("not_found", 10) { try entry.planUndo() }
        #expect(Files.names(in: folder.directory).filter { $0.hasPrefix("raft.undone-") }.count == 2)
    }

    @Test func `archives are found where --dir says, for a restore as well as to look at`() async throws {
        try folder.make(entries: 3, committed: 3)
        let elsewhere = folder.path("elsewhere")
        try await store([("dir", .string(elsewhere))])
        await expect("not_found", 10) { try await plan() }
        #expect(try await plan { $0.dir = elsewhere }.source.manifest.raft.index == 3)
        var options = RestoreInput(archive: "latest")
        options.dir = elsewhere
        let unpacked = try await entry.unpack(options, to: folder.path("look"))
        #expect(unpacked.text.contains("every checksum verified") && Files.names(in: folder.path("look")).contains("manifest.json"))
    }

    @Test func `once the restored node has committed something nothing is undone (already_started)`() async throws {
        try await prepare()
        _ = try await restore()
        let running = try RaftLogStore.open(directory: folder.raft)
        await expect("node_running", 3) { try entry.planUndo() }
        running.noteCommit(LogIndex(1_000_003))
        try running.close()
        #expect(try await !plan().warnings.isEmpty, "started without a commit it may still be restored again")
        let started = try RaftLogStore.open(directory: folder.raft)
        started.noteCommit(LogIndex(1_000_004))
        try started.close()
        await expect("already_started", 3) { try entry.planUndo() }
    }

    @Test func `while the daemon runs nothing is restored, recovered or reset (node_running)`() async throws {
        try await prepare()
        let running = try RaftLogStore.open(directory: folder.raft)
        await expect("node_running", 3) { try await plan() }
        await expect("node_running", 3) { try await entry.recoverPlan(with: []) }
        await expect("node_running", 3) { try await entry.planRecover(with: [], overrides: []) }
        await expect("node_running", 3) { try await entry.planReset(ResetInput()) }
        try running.close()
    }

    @Test func `what is doubtful is warned of, and a restore without doubt is 0`() async throws {
        try await prepare()
        #expect(try await plan().warnings == ["this node has no PostgreSQL: it is a witness"])
        let name = try #require(Files.names(in: folder.backups).first { $0.hasSuffix(".tar.gz") && $0 != "latest.tar.gz" })
        try await store()
        #expect(try await plan("\(folder.backups)/\(name)").warnings.contains { $0.contains("a newer valid backup") })
        let year = wallClockMilliseconds() + 365 * 86_400_000
        #expect(try await plan(now: year).warnings.contains { $0.contains("backup.max_age") })
        unlink("\(folder.backups)/\(name).sha256")
        await expect("unsealed", 9) { try await plan("\(folder.backups)/\(name)") }
        let unsealed = try await plan("\(folder.backups)/\(name)") { $0.override = ["unsealed"] }
        #expect(unsealed.warnings.contains { $0.contains("checksum file is missing") })
        #expect(try await plan { $0.assumeDead = true }.warnings.contains { $0.contains("--assume-dead") })
        try await store([("assume_committed", .bool(true))])
        #expect(try await plan().warnings.contains { $0.contains("assumed to be committed") })
        let text = try #require(Files.text(of: folder.path("pgbastion.yaml")))
        try DurableFiles.replace(
            text + "postgresql:\n  data_dir: \(folder.directory)/data\n  bin_dir: /usr/bin\n", at: folder.path("pgbastion.yaml"))
        try await store()
        let clean = try await entry.planRestore(RestoreInput(archive: "latest"))
        #expect(clean.result.exitStatus == 0 && clean.result.warnings.isEmpty, "\(clean.result.warnings)")
    }

    @Test func `a node that the archive does not know needs --as-new-node, a full disk is no_space`() async throws {
        try await prepare()
        let text = try #require(Files.text(of: folder.path("pgbastion.yaml")))
        try DurableFiles.replace(text.replacing("name: node1", with: "name: nodex"), at: folder.path("pgbastion.yaml"))
        await expect("node_unknown", 3) { try await plan() }
        #expect(try await plan { $0.asNewNode = true }.movesTo != nil)
        let site = try site
        await expect("no_space", 74) { try site.requireRoom(for: .max) }
    }

    // MARK: recover and reset

    @Test func `a single node needs no recovery, an empty or unreadable directory has none to give (9)`() async throws {
        try await prepare()
        await expect("quorum_exists", 3) { try await entry.planRecover(with: [], overrides: []) }
        let damaged = folder.raft + "/raft.db"
        let descriptor = open(damaged, O_WRONLY | O_CLOEXEC)
        let junk = [UInt8](repeating: 0x5a, count: 8_192)
        #expect(pwrite(descriptor, junk, junk.count, 0) == junk.count)
        close(descriptor)
        await expect("corrupt", 9) { try await entry.recoverPlan(with: []) }
        Files.removeTree(folder.raft)
        mkdir(folder.raft, 0o700)
        await expect("empty_state", 10) { try await entry.recoverPlan(with: []) }
    }

    @Test func `the only voter is not reset by mistake, and an empty directory has nothing to reset (10)`() async throws {
        try await prepare()
        await expect("only_voter", 3) { try await entry.planReset(ResetInput()) }
        let before = folder.files()
        _ = try await entry.reset(ResetInput(override: ["only_voter"]))
        #expect(folder.files().isEmpty)
        let kept = try #require(Files.names(in: folder.directory).first { $0.hasPrefix("raft.reset-") })
        let names = Set(before.keys.map { String($0.split(separator: "/").last ?? "") })
        #expect(Files.names(in: folder.path(kept)).count >= names.count - 2)
        let again = try await entry.reset(ResetInput())
        #expect(again.text.contains("nothing to do"), "\(again.text)")
    }

    // MARK: runbooks

    private func step(_ operation: String, _ arguments: [(String, JSONValue)] = []) async throws -> JSONValue {
        let executor = LocalExecutor(
            configurationPath: { _ in folder.path("pgbastion.yaml") },
            connect: { () throws(BastionError) in throw BastionError(.unavailable, "no daemon runs in this test") }, note: { _ in })
        return try await executor.run(OperationInvocation(operation, .record(arguments)), node: nil).get()
    }

    @Test func `a step restores from the directory that it names, for the node and the voters that it names`() async throws {
        try folder.make(entries: 4, committed: 4)
        let elsewhere = folder.path("elsewhere")
        try await store([("dir", .string(elsewhere))])
        let dir = ("dir", JSONValue.string(elsewhere))
        await expect("not_found", 10) { try await step("restore.bootstrap") }
        await expect("other_node", 3) { try await step("restore.bootstrap", [dir, ("node", .string("node2"))]) }
        await expect("invalid_request", 64) { try await step("restore.bootstrap", [dir, ("to", .string("/tmp/x"))]) }
        let all = try await plan {
            $0.dir = elsewhere
            $0.assumeDead = true
        }
        #expect(
            all.next.filter { $0.contains("rejoin") }.map { $0.split(separator: " -c ")[0] } == [
                "if node2 survived: pgbastion node rejoin node2 127.0.0.2"
            ])
        let made = try await step("restore.bootstrap", [dir, ("node", .string("node1")), ("assume_dead", .bool(true))])
        let undone = try await step("restore.undo")
        let (restored, put) = (RecoveryOperations.outputs(of: "restore.bootstrap"), RecoveryOperations.outputs(of: "restore.undo"))
        for name in restored { #expect(made[name]?.isNull == false, "\(name)") }
        for name in put { #expect(undone[name]?.isNull == false, "\(name)") }
    }

    @Test func `steps give what the linter knows of them`() async throws {
        try await prepare()
        let plan = try await step("raft.recover")
        let reset = try await step("node.reset", [("override", .array([.string("only_voter")]))])
        let planned = ["apply_on", "commands", "drop_voters", "newest_data", "nodes", "quorum_lost"]
        for name in planned { #expect(plan[name] != nil && RecoveryOperations.outputs(of: "raft.recover").contains(name), "\(name)") }
        for name in RecoveryOperations.outputs(of: "node.reset") { #expect(reset[name] != nil, "\(name)") }
        let file = JSONValue.string(folder.path("new/pgbastion.yaml"))
        let made = try await step("config.init", [("node", .string("n1")), ("address", .string("127.0.0.1")), ("out", file)])
        for name in RecoveryOperations.outputs(of: "config.init") { #expect(made[name] != nil, "\(name)") }
    }
}
