import ClusterModel
import Operations

/// What a journal says of the run so far, in the form in which resuming needs it.
package struct RunMemory: Sendable, Hashable {
    package struct Step: Sendable, Hashable {
        package var outcome: String
        package var output: JSONValue
        package var message: String
        package var isEnded: Bool
        package var arguments: JSONValue
        package var effect: JSONValue
        package var startedAt: Int64
        package var endedAt: Int64
        package var attempts: Int
        package var kind: String
        package var operation: String?
        var path: String = ""
        var item: String?
        var context: String?

        var isDone: Bool { isEnded && RunEngine.isDone(outcome) }
    }
    /// By key without the run's id: `step/item`; `undo.` and `always.` steps with that word before.
    package var steps: [String: Step] = [:]
    /// Keys in the order in which they ended.
    package var order: [String] = []
    /// By step path: items of a `for_each`.
    package var items: [String: [JSONValue]] = [:]
    /// By prefix of the frame: frozen variables.
    package var vars: [String: JSONValue] = [:]
    package var params: [String: JSONValue] = [:]
    /// How the run was decided, when its `always` steps were under way.
    package var decision: JSONValue?
    package var overrides: [String] = []
    /// Part of the idempotency keys of `always` and undo steps. It changes when an ended run is reopened, so that they run again.
    package var generation = 0
    private var resumeCount: Int = 0
    /// The key of the step that started last, not counting `always` and undo steps; nil if none has started.
    private(set) var lastStartedKey: String?
    /// The key of the manual step whose instructions were shown last.
    private(set) var lastManualKey: String?
    package var startedAt: Int64 = 0
    package var runID = ""
    package var runbook = ""
    package var sha256 = ""
    package var user = ""
    package var called: JSONValue = .object([])
    /// Keys of the frames (the runbook itself: the empty one) whose preconditions held.
    package var passedFrames: Set<String> = []
    package var checksPassed: Bool { passedFrames.contains("") }
    private var hasEnded = false

    package init() {}

    /// A run that had ended is left again: how it was decided no longer counts, and `always` will run once more.
    private mutating func reopen() {
        decision = nil
        hasEnded = false
        generation = resumeCount + 1
        let reverted = RevertedSteps(memory: self)
        for key in reverted.byRollback { steps[key]?.arguments = .null }
        for key in reverted.byRollback + reverted.byCleanup {
            // The attempt count is kept, so the next attempt gets a new idempotency key.
            steps[key]?.outcome = RevertedSteps.outcome
            steps[key]?.effect = .null
        }
        for key in reverted.cleanupKeys + reverted.undoKeys { steps[key] = nil }
        order = order.filter { steps[$0] != nil }
    }

    /// The memory with which a resumed run begins.
    package func resumed() -> RunMemory {
        var memory = self
        if hasEnded { memory.reopen() }
        return memory
    }

    package init(_ journal: Journal) {
        for line in journal.lines { take(line) }
    }

    private mutating func take(_ line: JournalLine) {
        switch line.kind {
        case .started:
            runID = line["run_id"]?.string ?? ""
            runbook = line["runbook"]?.string ?? ""
            sha256 = line["sha256"]?.string ?? ""
            user = line["user"]?.string ?? ""
            called = line["called"] ?? .object([])
            params = RunMemory.map(line["params"])
            overrides = line["overrides"]?.elements?.compactMap(\.string) ?? []
            startedAt = line["at"]?.integer ?? 0
        case .resumed:
            if let accepted = line["sha256"]?.string { sha256 = accepted }
            if let accepted = line["called"] { called = accepted }
            if hasEnded { reopen() }
            resumeCount += 1
        case .vars: vars[line["frame"]?.string ?? ""] = line["vars"] ?? .object([])
        case .preconditions: if line["ok"] == .bool(true) { passedFrames.insert(line["frame"]?.string ?? "") }
        case .items: items[line["step"]?.string ?? ""] = line["items"]?.elements ?? []
        case .stepStarted: begin(line)
        case .stepEnded: end(line)
        case .decided: decision = line.fields
        case .ended: hasEnded = true
        }
    }

    private mutating func begin(_ line: JournalLine) {
        let key = line["key"]?.string ?? ""
        if steps[key]?.isEnded == true {
            // A manual step that is tried again repeats all of its remote operations.
            let remote = order.filter { $0.hasPrefix(RemoteSteps.keyPrefix(of: key)) }
            for old in remote { steps[old] = nil }
            order.removeAll { remote.contains($0) }
        }
        steps[key] = Step(
            outcome: "", output: .null, message: "", isEnded: false, arguments: line["args"] ?? .null, effect: line["effect"] ?? .null,
            startedAt: line["at"]?.integer ?? 0, endedAt: 0, attempts: Int(line["attempt"]?.integer ?? 1),
            kind: line["step_kind"]?.string ?? "", operation: line["operation"]?.string, path: line["id"]?.string ?? "",
            item: line["item"]?.string, context: line["context"]?.string)
        guard !key.hasPrefix("always."), !key.hasPrefix("undo."), !key.hasPrefix("remote.") else { return }
        lastStartedKey = key
        if steps[key]?.kind == "manual" { lastManualKey = key }
    }

    private mutating func end(_ line: JournalLine) {
        let key = line["key"]?.string ?? ""
        var step =
            steps[key]
            ?? Step(
                outcome: "", output: .null, message: "", isEnded: true, arguments: .null, effect: .null,
                startedAt: line["at"]?.integer ?? 0,
                endedAt: 0, attempts: 0, kind: line["step_kind"]?.string ?? "", operation: nil, path: line["id"]?.string ?? "",
                item: line["item"]?.string)
        step.isEnded = true
        step.outcome = line["outcome"]?.string ?? ""
        step.output = line["output"] ?? .null
        step.message = line["message"]?.string ?? ""
        step.effect = line["effect"] ?? .null
        step.endedAt = line["at"]?.integer ?? 0
        steps[key] = step
        order.removeAll { $0 == key }
        order.append(key)
    }

    /// The steps that have ended, in order, as `RunSummary` lists them.
    package var stepSummaries: [String] {
        order.filter { !$0.hasPrefix("remote.") }.compactMap { key in steps[key].map { "\(key) \($0.outcome)" } }
    }

    /// A line the engine has just written.
    mutating func note(_ line: JournalLine) { take(line) }

    static func map(_ value: JSONValue?) -> [String: JSONValue] {
        Dictionary((value?.members ?? []).map { ($0.name, $0.value) }) { first, _ in first }
    }
}
