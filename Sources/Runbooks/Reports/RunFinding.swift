import ClusterModel
import Operations

/// A problem that a run observed without failing: a failed diagnostic check, a tolerated step failure or a warning condition.
package struct RunFinding: Sendable, Hashable {
    package var id: String
    package var severity: String
    package var node: String?
    package var message: String
    /// What to do next.
    package var hint: String?

    package var text: String { "\(severity) \(id)\(node.map { " [\($0)]" } ?? ""): \(message)" }

    var json: JSONValue {
        .record([
            ("id", .string(id)), ("severity", .string(severity)), ("node", .optional(node)), ("message", .string(message)),
            ("hint", .optional(hint)),
        ])
    }
}

extension RunResult {
    package var findings: [RunFinding] {
        let conditions = (preconditions + postconditions).filter { !$0.isPass && $0.level == "warn" }
            .map { RunFinding(id: $0.id, severity: "warning", message: $0.message, hint: $0.hint) }
        var seen: Set<RunFinding> = []
        // A pause whose reason names this run is part of the procedure.
        let observed = steps.flatMap(\.findings).filter { !($0.id == "not_paused" && $0.message.contains(runID)) }
        return (observed + conditions).filter { seen.insert($0).inserted }
    }
}

extension StepReport {
    fileprivate var findings: [RunFinding] {
        if outcome == "warning" { return [RunFinding(id: RunFrame.key(path, item), severity: "warning", message: message)] }
        // `doctor` groups its checks by category; `upgrade-check` has one list.
        let checks = (output["categories"]?.elements ?? [output]).flatMap { $0["checks"]?.elements ?? [] }
        return checks.compactMap { check in
            guard check["result"]?.string == "fail", let severity = check["severity"]?.string, severity != "info" else { return nil }
            return RunFinding(
                id: check["id"]?.string ?? path, severity: severity, node: check["node"]?.string, message: check["message"]?.string ?? "",
                hint: check["hint"]?.string)
        }
    }
}
