/// Starts the verification `id` on a node, and keeps it going when it is repeated.
package struct VerificationOrder: Sendable, Codable, Hashable {
    package var id: RequestID
    /// 0: no limit.
    package var bytesPerSecond: UInt64

    package init(id: RequestID, bytesPerSecond: UInt64) { (self.id, self.bytesPerSecond) = (id, bytesPerSecond) }
}

/// What reading the pages of one server has shown so far.
package struct Verification: Sendable, Codable, Hashable {
    package struct Finding: Sendable, Codable, Hashable {
        package enum Kind: String, Sendable, Codable { case table, index, file }

        package var kind: Kind
        /// With its schema, quoted for SQL. For a file that no relation is known to own, its path.
        package var name: String
        /// nil for a shared catalog, or if it is unknown.
        @Nullable package var database: String?
        /// Counted from the start of the relation's fork.
        @Nullable package var block: UInt64?
        package var problem: String

        package init(kind: Kind, name: String, database: String?, block: UInt64?, problem: String) {
            self.kind = kind
            self.name = name
            self.problem = problem
            self.database = database
            self.block = block
        }

        package var place: String { "\(kind.rawValue) \(name)" + (database.map { " in database \"\($0)\"" } ?? "") }
        package var text: String { place + (block.map { ", block \($0)" } ?? "") + ": " + problem }
    }

    /// Limit: of the findings, and of the lines of `notChecked`.
    package static let maximumEntries: Int = 100

    /// What is being read; nil after the end.
    @Nullable package var progress: String?
    package var checked: [String] = []
    /// What was left out, and how to include it.
    package var notChecked: [String] = []
    package var findings: [Finding] = []
    /// Those beyond `maximumEntries`.
    package var omittedFindings: Int = 0
    /// Every relation was checked by its checksums or by amcheck.
    package var isComplete: Bool = false
    /// Why it did not run to its end.
    @Nullable package var error: String?
    package var durationSeconds: Double = 0

    package init(progress: String? = nil, error: String? = nil) {
        self.progress = progress
        self.error = error
    }

    package var isIntact: Bool { isComplete && error == nil && findings.isEmpty }

    package mutating func add(_ finding: Finding) {
        if findings.count < Self.maximumEntries { findings.append(finding) } else { omittedFindings += 1 }
    }

    package mutating func leaveOut(_ what: String) { if notChecked.count < Self.maximumEntries { notChecked.append(what) } }

    package mutating func fail(_ failure: BastionError) {
        error = error ?? [failure.message, failure.detail, failure.hint].compactMap(\.self).joined(separator: "; ")
    }

    /// Each begins with a label of 12 columns. They may contain control characters.
    package var lines: [String] {
        var lines: [String] = checked.map { "checked     \($0)" }
        lines += notChecked.map { "not checked \($0)" }
        lines += findings.map { "damaged     \($0.text)" }
        if omittedFindings > 0 { lines.append("damaged     \(omittedFindings) more places") }
        if let error { lines.append("error       \(error)") }
        return lines
    }
}
