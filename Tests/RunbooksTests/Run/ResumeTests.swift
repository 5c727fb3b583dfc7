import ClusterModel
import Operations
import Runbooks
import Testing

/// Continuing a run from its journal: acknowledgements, retries, and steps that were reverted when it stopped.
@Suite struct ResumeTests {
    private struct Run {
        let world: SimulatedWorld
        var library: [String: LoadedRunbook] = [:]

        init(_ steps: [String], always: String? = nil, failing: String? = nil, times: Int = 1, risk: String = "reversible") throws {
            let faults = failing.map { [SimulatedFault(step: $0, kind: .error(.failed), times: times)] } ?? []
            world = SimulatedWorld(state: try BuiltinState.healthy.document(), faults: faults, answers: ["work": "later"])
            try define("main", steps, always: always, risk: risk)
        }

        mutating func define(_ name: String, _ steps: [String], always: String?, risk: String = "reversible") throws {
            library[name] = try ShippedRunbooks.load(
                """
                apiVersion: pgbastion.io/v1
                kind: Runbook
                metadata: { name: \(name), title: Test, risk: \(risk) }
                steps: [ \(steps.joined(separator: ", ")) ]
                \(always.map { "always: [ \($0) ]" } ?? "")
                """)
        }

        var isPaused: Bool { world.finalState["paused"]?["active"] == .bool(true) }
        var operations: [String] { world.executions.map(\.operation) }

        func start(only: String? = nil) async throws -> RunResult {
            var order = RunOrder(runID: "run-1", main: try #require(library["main"]), library: library, params: [:], user: "u", host: "h")
            order.only = only
            return try await TestRunner.run(order, in: world, resumes: false)
        }

        func resume(ack: String? = nil, retry: Bool = false, skip: Bool = false) async throws -> RunResult {
            var choice = RunOrder.ResumeChoice()
            (choice.acknowledged, choice.retriesStep, choice.skipsStep) = (ack, retry, skip)
            let journal = try Journal.read(world.lines.map { $0 + "\n" }.joined())
            let order = try RunContinuation(journal: journal).order(mode: .resume(choice), library: library, user: "u", host: "h")
            return try await TestRunner.run(order, in: world, resumes: false)
        }
    }

    private let pause = "{ id: pause, run: pause, with: { for: 1h } }"
    private let cleanup = "{ id: cleanup, run: resume }"
    private let look = "{ id: look, run: raft.status }"
    private let work = "{ id: work, manual: { instructions: Work }, undo: none }"
    private let callInner = "{ id: inner, call: { runbook: inner } }"

    private func eachReplica(_ step: String) -> String {
        "{ id: each, for_each: { in: { nodes: { role: { equals: replica } } }, as: node }, steps: [ \(step) ] }"
    }

    @Test func `one acknowledgement covers one iteration`() async throws {
        let run = try Run([eachReplica(work)])
        #expect(try await run.start().failure?.item == "node2")
        #expect(try await run.resume(ack: "work").failure?.item == "node3")
        #expect(try await run.resume(ack: "work/node2").failure?.item == "node3")
        #expect(try await run.resume(ack: "work/node3").status == .succeeded)
    }

    @Test(arguments: ["wrok", "work/node3", "pause", "last", ""])
    func `an acknowledgement of a step that was not shown is refused`(name: String) async throws {
        let run = try Run([pause, eachReplica(work), work.replacing("id: work", with: "id: last")])
        _ = try await run.start()
        let error = await #expect(throws: BastionError.self) { try await run.resume(ack: name) }
        #expect(error?.code == .usage)
        #expect(error?.hint == "it is waiting for --ack work/node2")
    }

    @Test(arguments: [false, true])
    func `each retry pauses again, and each stop resumes again`(inCalledRunbook: Bool) async throws {
        var run = try Run([callInner], failing: "look", times: 2)
        try run.define(inCalledRunbook ? "inner" : "main", [pause, look, work], always: cleanup)
        #expect(try await run.start().status == .failed)
        let error = await #expect(throws: BastionError.self) { try await run.resume() }
        #expect(error?.hint?.contains("--retry-step") == true)
        #expect(try await run.resume(retry: true).status == .failed)
        #expect(try await run.resume(retry: true).status == .held)
        #expect(try await run.resume(ack: "work").status == .succeeded)
        #expect(run.operations == ["pause", "resume", "pause", "resume", "pause", "raft.status", "manual", "resume"])
    }

    @Test func `a pause that the steps had already ended is not repeated`() async throws {
        var run = try Run([pause, "{ id: end, run: resume }", callInner, look, work], always: cleanup, failing: "look", times: 2)
        try run.define("inner", [pause], always: cleanup)
        _ = try await run.start()
        _ = try await run.resume(retry: true)
        #expect(try await run.resume(retry: true).status == .held)
        #expect(!run.isPaused)
    }

    @Test func `a drain inside a completed loop is repeated for the node that was undrained`() async throws {
        let drain = #"{ id: drain, run: node.drain, with: { node: "${node.name}" }, undo: none }"#
        let run = try Run(
            [eachReplica(drain), look, work], always: "{ id: back, run: node.undrain, with: { node: node2 } }", failing: "look")
        _ = try await run.start()
        _ = try await run.resume(retry: true)
        #expect(run.world.executions.filter { $0.step == "drain" }.map(\.item) == ["node2", "node3", "node2"])
    }

    @Test func `a retry repeats what a partial rollback undid, and nothing before it`() async throws {
        let run = try Run(
            [
                "{ id: move, run: switchover, with: { to: node2 }, point_of_no_return: true }", pause,
                "{ id: look, run: raft.status, on_failure: rollback }",
            ], failing: "look")
        #expect(try await run.start().undone == ["pause"])
        #expect(try await run.resume(retry: true).status == .succeeded)
        #expect(run.operations == ["switchover", "pause", "resume", "pause", "raft.status"])
    }

    @Test func `a failed step can be skipped, but a declined confirmation cannot`() async throws {
        let run = try Run([look, "{ id: sure, confirm: { message: Sure } }", pause], failing: "look")
        run.world.answers["sure"] = "no"
        _ = try await run.start()
        for _ in 1...2 { #expect(try await run.resume(skip: true).failure?.step == "sure") }
        #expect(run.operations.isEmpty)
    }

    @Test func `a resume keeps the step selection`() async throws {
        let run = try Run([pause, work, look])
        _ = try await run.start(only: "work")
        #expect(try await run.resume(ack: "work").status == .succeeded)
        #expect(run.operations == ["manual"])
    }

    @Test func `a run interrupted at its first confirmation changes nothing and asks again`() async throws {
        let run = try Run([pause], always: cleanup, risk: "disruptive")
        run.world.signals = [.interrupt]
        #expect(try await run.start().exitStatus == 130)
        #expect(try await run.resume().status == .interrupted)
        #expect(run.operations.isEmpty)
        run.world.signals = []
        #expect(try await run.resume().status == .succeeded)
    }

    private static let interruptedRuns: String = "\(ShippedRunbooks.directory)/../Tests/Released/interrupted-runs"

    @Test(arguments: try ShippedRunbooks.files(interruptedRuns, suffix: ".jsonl"))
    func `a run that a released version interrupted resumes under its pause`(journal: String) async throws {
        let folder = Self.interruptedRuns
        var run = try Run([look])
        run.library["patch-nodes"] = try ShippedRunbooks.load(
            try ShippedRunbooks.bytes("\(folder)/patch-nodes.yaml"), file: "patch-nodes.yaml")
        for line in try ShippedRunbooks.bytes("\(folder)/\(journal)").split(separator: 0x0A) {
            try run.world.write(String(decoding: line, as: UTF8.self))
        }
        #expect(try await run.resume().status == .succeeded)
        #expect(run.operations == ["pause", "manual", "manual", "resume"])
    }
}
