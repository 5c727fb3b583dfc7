import ClusterModel
import Operations
import Synchronization
import Testing

@testable import RunbookHost
@testable import Runbooks

@Suite struct RunLockRetryTests {
    private let folder = StoppedNode()
    private let signals = SignalBox()

    private func world(daemon: FailingDaemon) throws -> LiveWorld {
        let console = RunConsole(
            say: { _ in }, note: { _ in }, readLine: { _ in nil }, isInteractive: false, assumesYes: false, confirms: [], signals: signals)
        let runner = RunbookRunner(configurationPath: "", environment: [:], console: console, library: [:], connect: { _ in daemon })
        return LiveWorld(
            LiveWorld.Means(access: try RunAccess(runner: runner, runNode: .here, isOffline: false), console: console),
            folder: try RunFolder(root: folder.path("runs"), run: "r1"),
            summary: RunSummary(id: "r1", runbook: "patch", sha256: "", status: "running", user: "root", startedAt: 0))
    }

    private func lock(isOffline: Bool = false) -> LockRequest {
        LockRequest(runID: "r1", runbook: "patch", node: nil, isOffline: isOffline)
    }

    /// `timeout` is also the error of a lost answer.
    @Test(arguments: [ErrorCode.timeout, .unavailable, .noLeader, .notLeader, .busy])
    func `the lock is taken and released after a transient error`(code: ErrorCode) async throws {
        let daemon = FailingDaemon(code: code)
        let world = try world(daemon: daemon)
        #expect(await world.acquireLock(lock()) == nil)
        await world.releaseLock()
        #expect(daemon.lockCalls == ["run.lock", "run.lock", "run.release", "run.release"])
    }

    @Test(arguments: [ErrorCode.locked, .forbidden])
    func `a refusal is final`(code: ErrorCode) async throws {
        let daemon = FailingDaemon(code: code)
        #expect(try await world(daemon: daemon).acquireLock(lock())?.code == code)
        #expect(daemon.lockCalls == ["run.lock"])
    }

    @Test func `an offline run does not wait for a daemon`() async throws {
        let daemon = FailingDaemon(code: .unavailable)
        #expect(try await world(daemon: daemon).acquireLock(lock(isOffline: true)) == nil)
        #expect(daemon.lockCalls == ["run.lock"])
    }

    @Test func `a signal ends the retries`() async throws {
        let daemon = FailingDaemon(code: .unavailable)
        signals.add(.interrupt)
        #expect(try await world(daemon: daemon).acquireLock(lock())?.code == .unavailable)
        #expect(daemon.lockCalls == ["run.lock"])
    }
}

/// Fails the first call of each operation.
private final class FailingDaemon: OperationInvoker {
    private let code: ErrorCode
    private let operations = Mutex<[String]>([])

    init(code: ErrorCode) { self.code = code }

    var lockCalls: [String] { operations.withLock { $0.filter(["run.lock", "run.release"].contains) } }

    func invoke(_ call: Operations.OperationCall) async throws(BastionError) -> OperationEnvelope {
        let isRepeated = operations.withLock { seen in
            defer { seen.append(call.operation) }
            return seen.contains(call.operation)
        }
        guard isRepeated else { throw BastionError(code, "the first call fails") }
        return OperationEnvelope(kind: "RunLock", capturedAt: "", requestID: call.requestID, data: .record([("fencing", .integer(7))]))
    }
}
