import ClusterModel
import Operations
import Runbooks
import Testing

/// What a rollback or an abort makes of an operation that was in flight when the runner died.
@Suite struct OpenOperationTests {
    private let pause = "{ id: pause, run: pause, with: { for: 1h } }"
    private let drain = "{ id: last, run: node.drain, with: { node: node3 } }"
    private let move = "{ id: last, run: switchover, with: { to: node2 }, point_of_no_return: true }"

    private func end(_ steps: [String], crashesAfterCall: Bool, by mode: RunOrder.Mode) async throws -> (RunResult, SimulatedWorld) {
        let runbook = try ShippedRunbooks.load(
            """
            apiVersion: pgbastion.io/v1
            kind: Runbook
            metadata: { name: main, title: Test, risk: disruptive }
            steps: [ \(steps.joined(separator: ", ")) ]
            """)
        let fault = SimulatedFault(step: "last", kind: .crash(after: crashesAfterCall))
        let world = SimulatedWorld(state: try BuiltinState.healthy.document(), faults: [fault])
        let first = RunOrder(runID: "run-1", main: runbook, library: ["main": runbook], params: [:], user: "u", host: "h")
        await #expect(throws: RunHalt.self) { try await RunEngine(order: first, world: world).run() }
        let journal = try Journal.read(world.lines.map { $0 + "\n" }.joined())
        let second = try RunContinuation(journal: journal).order(mode: mode, library: first.library, user: "u", host: "h")
        let result = try await RunEngine(order: second, world: world).run()
        return (result, world)
    }

    @Test func `an operation that has taken effect is undone`() async throws {
        let (result, world) = try await end([pause, drain], crashesAfterCall: true, by: .rollback)
        #expect(result.status == .rolledBack && result.undone == ["last", "pause"])
        #expect(world.executions.map(\.operation) == ["pause", "node.drain", "node.undrain", "resume"])
    }

    @Test func `an operation that was never sent is not undone`() async throws {
        let (result, world) = try await end([pause, drain], crashesAfterCall: false, by: .rollback)
        #expect(result.status == .rolledBack && result.undone == ["pause"])
        #expect(world.executions.map(\.operation) == ["pause", "resume"])
    }

    @Test func `a rollback does not pass a point of no return that was in flight`() async throws {
        let (result, _) = try await end([pause, move], crashesAfterCall: true, by: .rollback)
        #expect(result.status == .failed && result.undone.isEmpty)
        #expect(result.remaining.map(\.step) == ["pause", "last"])
    }

    @Test func `an abort lists it as remaining`() async throws {
        let (result, _) = try await end([drain], crashesAfterCall: true, by: .abort)
        #expect(result.remaining.map(\.command) == ["pgbastion node undrain node3"])
    }

    @Test func `a rotated API token does not reach the cluster's journal`() throws {
        let token = String(repeating: "5f", count: 32)
        let lines = [#"{"kind":"started","run_id":"run-1"}"#, #"{"kind":"step_ended","key":"new","output":{"api_token":"\#(token)"}}"#]
        let local = try JournalReplica.journal(from: lines, runID: "run-1")
        #expect(local.text.contains(token))
        #expect(!JournalReplica.lines(of: local.journal).joined().contains(token))
        #expect(try !RunRedaction(journal: local.journal).redact(text: local.text, fileName: "journal.jsonl").contains(token))
    }
}
