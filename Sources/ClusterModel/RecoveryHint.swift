/// A problem that the cluster cannot repair by itself, and the commands that repair it.
package struct RecoveryHint: Sendable, Codable, Hashable {
    package struct Step: Sendable, Codable, Hashable {
        /// The machine on which to run the command.
        package var node: NodeName
        package var command: String

        package init(on node: NodeName, run command: String) {
            self.node = node
            self.command = command
        }
    }

    package var problem: String
    /// What the operator must confirm before running the steps; null if they apply as they are.
    @Nullable package var condition: String?
    /// The steps can discard acknowledged commits.
    package var mayLoseData: Bool
    package var steps: [Step]

    package init(problem: String, condition: String? = nil, mayLoseData: Bool = false, steps: [Step] = []) {
        self.problem = problem
        self.condition = condition
        self.mayLoseData = mayLoseData
        self.steps = steps
    }

    package var lines: [String] {
        guard !steps.isEmpty else { return ["hint: \(problem)"] }
        let lead: String = (condition.map { "\($0), run" } ?? "run") + (mayLoseData ? " (acknowledged commits may be lost):" : ":")
        return ["hint: \(problem)", "  \(lead)"] + steps.map { "    on \($0.node): \($0.command)" }
    }
}
