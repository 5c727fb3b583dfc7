import ClusterModel

package struct NodeVerification: Codable, Sendable {
    package var node: NodeName
    package var result: Verification
    /// Only for a node with findings.
    package var repair: [String] = []

    package init(node: NodeName, result: Verification) { (self.node, self.result) = (node, result) }

    fileprivate var verdict: String {
        if let progress = result.progress { return progress }
        if !result.findings.isEmpty { return "DAMAGED" }
        if result.error != nil { return "NOT VERIFIED" }
        return result.isComplete ? "no damage found" : "no damage found, but only partly checked"
    }
}

/// The result of `verify`.
package struct VerifyOutput: OperationOutput {
    /// Every node was checked to the end, and is intact.
    package var ok: Bool = false
    /// The wait has ended before the work.
    package var isRunning: Bool = false
    package var nodes: [NodeVerification] = []
    package var cancelledOn: [NodeName] = []
    @Nullable package var plan: OperationPlan?

    init(plan: OperationPlan) { self.plan = plan }

    init(cancelledOn: [NodeName]) { self.cancelledOn = cancelledOn }

    package init(nodes: [NodeVerification], primary: NodeName?) {
        ok = nodes.allSatisfy(\.result.isIntact)
        isRunning = nodes.contains { $0.result.progress != nil }
        self.nodes = nodes.map { entry in
            var entry: NodeVerification = entry
            if !entry.result.findings.isEmpty { entry.repair = Self.repair(of: entry, among: nodes, primary: primary) }
            return entry
        }
    }

    private static func repair(of entry: NodeVerification, among nodes: [NodeVerification], primary: NodeName?) -> [String] {
        let findings: [Verification.Finding] = entry.result.findings
        let reinit: String = "`pgbastion node reinit \(entry.node) --method basebackup`"
        if findings.allSatisfy({ $0.kind == .index }), entry.result.omittedFindings == 0 {
            let statements: Set<String> = Set(
                findings.map { "run `REINDEX INDEX \($0.name)` on the primary" + ($0.database.map { ", in database \"\($0)\"" } ?? "") })
            return statements.sorted() + ["then run `pgbastion verify --node \(entry.node)`"]
        }
        guard entry.node == primary else {
            let isSourceDamaged: Bool = nodes.contains { $0.node == primary && !$0.result.findings.isEmpty }
            return [(isSourceDamaged ? "repair the primary first, then run " : "run ") + reinit]
        }
        let others: [NodeVerification] = nodes.filter { $0.node != entry.node }
        if let intact = others.first(where: \.result.isIntact) { return ["run `pgbastion switchover --to \(intact.node)`, then \(reinit)"] }
        let restore: String = "restore a backup that passes `pgbastion backup drill --data`"
        if !others.isEmpty, others.allSatisfy({ $0.result.findings.contains { $0.kind != .index } }) {
            return ["no node is intact: copy the damaged tables from a node where they are readable, or " + restore]
        }
        return ["switch over to a replica that `pgbastion verify` finds intact, then run \(reinit); without one, " + restore]
    }

    /// The nodes with damage.
    package var names: [String] { nodes.filter { !$0.result.findings.isEmpty }.map(\.node.rawValue) }

    package var exitStatus: Int32 {
        if !names.isEmpty { return ErrorCode.integrity.exitStatus }
        if isRunning { return ErrorCode.timeout.exitStatus }
        if nodes.contains(where: { $0.result.error != nil }) { return ErrorCode.failed.exitStatus }
        return nodes.allSatisfy(\.result.isComplete) ? 0 : 2
    }

    /// One line for all nodes.
    package var summary: String { VisibleText.line(nodes.map { "\($0.node): \($0.verdict)" }.joined(separator: "; ")) }

    package var text: String {
        if let plan { return plan.text }
        guard cancelledOn.isEmpty else { return "any verification stops on \(cancelledOn.map(\.rawValue).joined(separator: ", "))" }
        let lines: [String] = nodes.flatMap { (entry: NodeVerification) -> [String] in
            let details: [String] = entry.result.lines + entry.repair.map { "repair      \($0)" }
            return ["\(entry.node): \(entry.verdict)"] + details.map { "  " + $0 }
        }
        return lines.map(VisibleText.line).joined(separator: "\n")
    }
}
