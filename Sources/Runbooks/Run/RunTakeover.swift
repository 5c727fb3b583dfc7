import ClusterModel
import Operations

/// Reviews a run that is continued from the cluster's journal, which anyone with an `operate` API token can forge.
package struct RunTakeover {
    private let order: RunOrder

    package init(order: RunOrder) { self.order = order }

    /// What the run can do that an `operate` API token cannot. If this is empty, a forged journal gains nothing.
    package var privileges: [String] {
        let runbooks: [LoadedRunbook] = [order.main] + order.calledNames.compactMap { order.library[$0] }
        let steps: [RunbookStep] = runbooks.flatMap(\.runbook.allSteps)
        let calls: [OperationCall] = steps.flatMap { RunTakeover.calls(of: $0) }
        // Journaled arguments replace those of the runbook, so each of them counts for every operation.
        let arguments: [JSONValue] = order.memory.steps.values.map(\.arguments) + journaledUndos.map(\.arguments)
        let journaled: [String] = arguments.flatMap { $0.members ?? [] }.map(\.name)
        let operations: [(name: String, given: [String])] =
            calls.map { ($0.operation.value, $0.arguments.map(\.name.value) + journaled) } + journaledUndos.map { ($0.name, journaled) }
        var found: Set<String> = Set(operations.filter { RunTakeover.isPrivileged(operation: $0.name, given: $0.given) }.map(\.name))
        // Also without --ssh or --allow-exec: the journal is adopted now, and a later resume may pass them.
        for case .manual(let manual) in steps.map(\.kind) {
            if !manual.remote.isEmpty { found.insert("ssh") }
            if !manual.exec.isEmpty { found.insert("exec") }
        }
        if order.runNode != .here { found.insert("ssh") }
        if !order.overrides.isEmpty { found.insert("overrides") }
        if steps.contains(where: { $0.context != nil }) || order.journal.lines.contains(where: { RunTakeover.hasContext(line: $0) }) {
            found.insert("another cluster")
        }
        return found.sorted()
    }

    /// The journal's values that decide what the remaining steps do, one per line.
    package var inputs: [String] {
        let memory: RunMemory = order.memory
        var lines: [String] = order.params.filter { !$0.value.isNull }.map { "parameter \($0.key)=\($0.value.plainText)" }.sorted()
        if let runNode = order.runNode.journaled { lines.append("local node \(runNode.plainText)") }
        lines += order.overrides.map { "override \($0)" }
        lines += memory.vars.values.flatMap { $0.members ?? [] }.map { "variable \($0.name)=\($0.value.plainText)" }.sorted()
        lines += memory.items.map { "loop \($0.key): \($0.value.map { RunTakeover.text(ofItem: $0) }.joined(separator: ", "))" }.sorted()
        lines += journaledCalls.map { "\($0.name) \(String(decoding: $0.arguments.bytes, as: UTF8.self))" }.sorted()
        return lines.map { VisibleText.line($0) }
    }

    /// Undos, and steps that are interrupted or may be reverted and repeated: these run with the journal's arguments.
    private var journaledCalls: [(name: String, arguments: JSONValue)] {
        let pending: [(name: String, arguments: JSONValue)] = order.memory.steps
            .filter { !$0.value.arguments.isNull && (!$0.value.isDone || $0.value.effect["undo"]?.isNull == false) }
            .map { ("step \($0.key)", $0.value.arguments) }
        return pending + journaledUndos.map { ("undo \($0.name)", $0.arguments) }
    }

    private var journaledUndos: [(name: String, arguments: JSONValue)] {
        order.memory.steps.values.compactMap { (step: RunMemory.Step) -> (name: String, arguments: JSONValue)? in
            guard let undo = step.effect["undo"], let name = undo["run"]?.string else { return nil }
            return (name, undo["with"] ?? .object([]))
        }
    }

    private static func text(ofItem item: JSONValue) -> String {
        (item["name"] ?? item).plainText + (item["address"]?.string.map { " at \($0)" } ?? "")
    }

    private static func calls(of step: RunbookStep) -> [OperationCall] {
        var calls: [OperationCall] = []
        if case .run(let call) = step.kind { calls.append(call) }
        if case .run(let call)? = step.undo?.value { calls.append(call) }
        return calls
    }

    private static func hasContext(line: JournalLine) -> Bool {
        (line["context"] ?? line["effect"]?["context"])?.string != nil
    }

    private static func isPrivileged(operation: String, given: [String]) -> Bool {
        guard let entry = OperationVocabulary.standard.entry(named: operation) else { return true }
        // `upgrade-check` runs its `binary` on this machine.
        if operation == UpgradeCheckOperation.definition.name, given.contains("binary") { return true }
        return entry.isLocal || entry.definition.requiredRole(given: given) == .admin
    }
}
