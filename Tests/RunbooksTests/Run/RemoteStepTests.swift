import ClusterModel
import Operations
import Runbooks
import Testing

/// Manual steps that `--ssh` turns into operations, and the journal from which another machine continues a run.
@Suite struct RemoteStepTests {
    private static let steps = """
          - id: work
            manual:
              instructions: Install it
              remote:
                - { run: machine.install, with: { node: node2, file: "${params.file}" } }
                - { run: machine.restart, with: { node: node2 } }
            undo: none
        """

    private func order(ssh: Bool, file: JSONValue = .string("/new.deb"), steps: String = steps, risk: String = "reversible") throws
        -> RunOrder
    {
        let runbook = try ShippedRunbooks.load(
            """
            apiVersion: pgbastion.io/v1
            kind: Runbook
            metadata: { name: main, title: Test, risk: \(risk) }
            parameters: [ { name: file, type: string } ]
            steps:
            \(steps)
            """)
        var order = RunOrder(runID: "run-1", main: runbook, library: ["main": runbook], params: ["file": file], user: "u", host: "h")
        order.usesSSH = ssh
        return order
    }

    private func world(_ faults: [SimulatedFault] = []) throws -> SimulatedWorld {
        SimulatedWorld(state: try BuiltinState.healthy.document(), faults: faults, answers: ["work": "later"])
    }

    private func journal(_ world: SimulatedWorld) throws -> Journal { try Journal.read(world.lines.map { $0 + "\n" }.joined()) }

    private func resume(_ journal: Journal, like first: RunOrder, in world: SimulatedWorld, retry: Bool = false) async throws -> RunResult {
        var choice = RunOrder.ResumeChoice()
        choice.retriesStep = retry
        var order = try RunContinuation(journal: journal).order(mode: .resume(choice), library: first.library, user: "v", host: "other")
        #expect(!order.usesSSH, "a journal never allows ssh")
        order.usesSSH = first.usesSSH
        return try await TestRunner.run(order, in: world, resumes: false)
    }

    private func remote(_ world: SimulatedWorld) -> [String] { world.executions.map(\.operation).filter(MachineOperations.contains) }

    @Test func `remote operations run only with ssh, and then nobody is asked`() async throws {
        let (without, with) = (try world(), try world())
        #expect(try await TestRunner.run(order(ssh: false), in: without, resumes: false).status == .held)
        #expect(remote(without) == [])
        #expect(try await TestRunner.run(order(ssh: true), in: with, resumes: false).status == .succeeded)
        #expect(remote(with) == ["machine.install", "machine.restart"])
    }

    @Test func `a missing argument or an unreachable machine leaves the step to the operator`() async throws {
        let missing = try await TestRunner.run(order(ssh: true, file: .null), in: world(), resumes: false)
        #expect(missing.status == .held && missing.warnings.contains { $0.contains("no value for `file`") })
        let unreachable = try world([SimulatedFault(step: "remote:work", kind: .error(.unavailable))])
        #expect(try await TestRunner.run(order(ssh: true), in: unreachable, resumes: false).status == .held)
        #expect(remote(unreachable) == [])
    }

    @Test func `a failed operation fails the step, and a retry runs the whole list`() async throws {
        let (first, world) = (try order(ssh: true), try world([SimulatedFault(step: "remote:work", kind: .error(.failed))]))
        let failed = try await TestRunner.run(first, in: world, resumes: false)
        #expect(failed.status == .failed && failed.failure?.message.hasPrefix("machine.install: ") == true)
        #expect(try await resume(journal(world), like: first, in: world, retry: true).status == .succeeded)
        #expect(remote(world) == ["machine.install", "machine.restart"])
    }

    private static let stopping = """
          - id: work
            manual:
              instructions: Stop it
              remote: [ { run: machine.stop, with: { node: node2 } } ]
            undo: { run: machine.start, with: { node: node2 } }
        """

    @Test(arguments: [RunOrder.Mode.rollback, .resume(RunOrder.ResumeChoice())])
    func `a lost connection holds the run, and the step counts as a change until it is checked`(mode: RunOrder.Mode) async throws {
        let (first, world) = (
            try order(ssh: true, steps: Self.stopping), try world([SimulatedFault(step: "remote:work", kind: .error(.timeout))])
        )
        let held = try await TestRunner.run(first, in: world, resumes: false)
        #expect(held.status == .held && held.exitStatus == 6 && held.failure?.isUnknown == true)
        #expect(
            held.remaining.map(\.what) == ["machine.stop"] && held.remaining.map(\.command) == ["pgbastion runbook rollback run-1 --ssh"])
        var next = try RunContinuation(journal: journal(world)).order(mode: mode, library: first.library, user: "v", host: "other")
        next.usesSSH = true
        let ended = try await TestRunner.run(next, in: world, resumes: false)
        #expect(ended.status == (mode == .rollback ? .rolledBack : .succeeded) && ended.remaining.isEmpty)
        #expect(remote(world) == [mode == .rollback ? "machine.start" : "machine.stop"])
    }

    @Test func `what a later step has reverted does not remain, also after a resume`() async throws {
        let steps = """
              - { id: drain, run: node.drain, with: { node: node2 } }
              - { id: undrain, run: node.undrain, with: { node: node2 }, undo: none }
              - { id: again, run: node.drain, with: { node: node2 } }
              - { id: work, manual: { instructions: Wait }, undo: none }
            """
        let (first, world) = (try order(ssh: false, steps: steps), try world())
        #expect(try await TestRunner.run(first, in: world, resumes: false).remaining.map(\.step) == ["again"])
        #expect(try await resume(journal(world), like: first, in: world).remaining.map(\.step) == ["again"])
    }

    @Test(arguments: [false, true]) func `an unmet need stops a plan and a run before the first step, unless it is overridden`(
        overridden: Bool
    )
        async throws
    {
        var order = try order(ssh: true)
        order.needs = [JudgedEntry(need: "machine-node2", problem: BastionError(.unavailable, "no root access"), isOverridden: overridden)]
        var plan = try await RunPlan.make(try self.order(ssh: true), state: try BuiltinState.healthy.document())
        plan.add(needs: order.needs)
        let world = try world()
        let result = try await TestRunner.run(order, in: world, resumes: false)
        #expect(plan.exitStatus == (overridden ? 0 : 3) && result.exitStatus == plan.exitStatus)
        #expect(remote(world).isEmpty != overridden)
    }

    @Test func `a plan says where each step runs, and what is weaker meanwhile`() async throws {
        let steps = """
              - { id: save, run: backup.create, undo: none }
              - { id: pause, run: pause, with: { for: 1h } }
            \(Self.stopping)
            """
        var order = try order(ssh: true, steps: steps)
        order.runNode = .machine(node: "node3", address: nil, relaysRequests: false)
        let text = try await RunPlan.make(order, state: try BuiltinState.healthy.document()).text
        for line in [
            "backup.create  (on node3)", "pause for=1h  (on the cluster)", "machine.stop node=node2  (on node2)",
            "weaker failover: a lost primary is not replaced automatically, for up to 1h",
            "weaker quorum: the loss of one more voter stops the cluster, until node2 runs again",
        ] { #expect(text.contains(line), "\(text)") }
    }

    @Test(arguments: 1...10)
    func `killed at any line, the run continues from the cluster's journal and repeats nothing`(line: Int) async throws {
        let (first, world) = (try order(ssh: true), try world())
        world.crashAtLine = line
        await #expect(throws: RunHalt.crash) { try await RunEngine(order: first, world: world).run() }
        let local = try journal(world)
        let shared = try JournalReplica.journal(from: JournalReplica.lines(of: local), runID: "run-1")
        #expect(try Journal.read(shared.text) == shared.journal)
        #expect(local.contains(shared.journal) && shared.journal.contains(local))
        #expect(try await resume(shared.journal, like: first, in: world).status == .succeeded)
        #expect(remote(world) == ["machine.install", "machine.restart"])
    }

    @Test func `a plan shows the remote operations, and fits only a run with the same option`() async throws {
        let (order, state) = (try order(ssh: true), try BuiltinState.healthy.document())
        let plan = try await RunPlan.make(order, state: state)
        #expect(plan.text.contains("machine.install file=/new.deb node=node2"))
        let differences = RunPlan.differences(plan: plan.document, runbook: order.main, state: state, params: order.params)
        #expect(differences.map(\.path) == ["ssh"])
    }

    @Test func `a secret never reaches the cluster's journal, which then only allows an abort`() async throws {
        let (first, world) = (try order(ssh: false, file: .string("host=db password=hunter2")), try world())
        _ = try await TestRunner.run(first, in: world, resumes: false)
        let lines = JournalReplica.lines(of: try journal(world))
        #expect(!lines.joined().contains("hunter2"))
        let continuation = RunContinuation(journal: try JournalReplica.journal(from: lines, runID: "run-1").journal)
        #expect(throws: BastionError.self) {
            try continuation.order(mode: .resume(RunOrder.ResumeChoice()), library: first.library, user: "v", host: "other")
        }
        #expect(try continuation.order(mode: .abort, library: first.library, user: "v", host: "other").mode == .abort)
    }

    @Test func `a forged journal cannot name another run, or an undo on the machine that adopts it`() throws {
        let header = #"{"kind":"started","run_id":"run-1"}"#
        #expect(throws: BastionError.self) { try JournalReplica.journal(from: [header], runID: "run-2") }
        let undo = { (operation: String) in #"{"kind":"step_ended","effect":{"undo":{"run":"\#(operation)"}}}"# }
        let journal = try JournalReplica.journal(from: [header] + ["node.reset", "machine.install", "resume"].map(undo), runID: "run-1")
        #expect(journal.journal.lines.map { $0.fields.value(at: ["effect", "undo", "run"])?.string } == [nil, nil, nil, "resume"])
    }
}
