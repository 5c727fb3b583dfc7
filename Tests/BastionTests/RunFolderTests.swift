import ClusterModel
import Glibc
import Host
import Operations
import RaftIO
import Runbooks
import Synchronization
import Testing

@testable import RunbookHost

@Suite struct RunFolderTests {
    private let folder = StoppedNode()

    @Test(.enabled(if: geteuid() == 0, "only root can give a file to somebody else"))
    func `a run that root began can be gone on with by the service's user`() throws {
        let service = FileOwner(user: 65_534, group: 65_534)
        try #require(chown(folder.directory, service.user, service.group) == 0)
        let run = try RunFolder(root: folder.path("runs"), run: "r1")
        for path in [folder.path("runs"), run.path, run.path + "/journal.jsonl"] { #expect(FileOwner(of: path) == service, "\(path)") }
    }

    @Test func `a step that is passed over is named, since it was never begun`() async throws {
        let lines = Mutex<[String]>([])
        let console = RunConsole(
            say: { _ in }, note: { line in lines.withLock { $0.append(line) } }, readLine: { _ in nil }, isInteractive: false,
            assumesYes: false, confirms: [], signals: SignalBox())
        let connect: @Sendable (String?) throws(BastionError) -> any OperationInvoker = { _ throws(BastionError) in
            throw BastionError(.unavailable, "no daemon runs in this test")
        }
        let runner = RunbookRunner(configurationPath: "", environment: [:], console: console, library: [:], connect: connect)
        let world = LiveWorld(
            LiveWorld.Means(access: try RunAccess(runner: runner, runNode: .here, isOffline: false), console: console),
            folder: try RunFolder(root: folder.path("runs"), run: "r1"),
            summary: RunSummary(id: "r1", runbook: "patch", sha256: "", status: "running", user: "root", startedAt: 0))
        var (done, passed) = (
            StepReport(phase: .step, path: "look", item: nil, kind: "run"),
            StepReport(phase: .always, path: "undrain", item: nil, kind: "run")
        )
        await world.report(.started(done, title: "look"))
        done.outcome = "failed"
        passed.outcome = "skipped"
        for step in [done, passed] { await world.report(.ended(step)) }
        #expect(lines.withLock { $0 } == ["look: run", "  failed", "undrain: skipped"])
    }
}
