/// D49: how a node's data is replaced by a copy. The adapter executes these steps and deletes nothing else; a dry run prints them.
package struct ReseedPlan: Sendable, Hashable {
    package enum Step: Sendable, Hashable {
        case deleteUnfinishedCopy(path: String)
        case deleteOldData(path: String)
        case deleteCurrentData
        /// Into a new directory, by the first method that succeeds.
        case copy(methods: [String])
        /// - Parameter keepSeconds: nil for the default retention.
        case quarantineCurrentData(keepSeconds: UInt64?)
        case installCopy
    }

    /// Nothing has been changed, and nothing may be.
    package struct Refusal: Error, Sendable, Hashable {
        package enum Cause: Sendable { case noMethod, sourceUnavailable, noSpace }
        package let cause: Cause
        package let message: String
        package let detail: String?
        package let hint: String
    }

    package let steps: [Step]
    private let facts: ReseedFacts

    package init(facts: ReseedFacts) throws(Refusal) {
        let methods: [String] = facts.methods.filter { $0.missingProgram == nil }.map(\.name)
        guard !methods.isEmpty else {
            let missing: [String] = facts.methods.compactMap(ReseedPlan.describeMissingProgram)
            throw Refusal(
                cause: .noMethod, message: missing.first ?? "cannot clone: postgresql.clone.methods names no method",
                detail: missing.count > 1 ? missing.dropFirst().joined(separator: "; ") : nil,
                hint: "install the program, or correct postgresql.clone.methods")
        }
        if let error = facts.sourceError {
            throw Refusal(
                cause: .sourceUnavailable, message: "could not clone: the source is not ready", detail: error,
                hint: "check that the source runs and that its pg_hba.conf admits \(facts.node)")
        }
        let deletions: [Step] = try ReseedPlan.deletionsToFit(facts: facts)
        let keepsCurrentData: Bool = facts.hasCurrentData && !deletions.contains(.deleteCurrentData)
        var steps: [Step] = facts.unfinishedCopies.map { .deleteUnfinishedCopy(path: $0) }
        steps += deletions + [.copy(methods: methods)]
        if keepsCurrentData { steps.append(.quarantineCurrentData(keepSeconds: facts.keepOldSeconds)) }
        self.steps = steps + [.installCopy]
        self.facts = facts
    }

    /// Whether anything but an unfinished copy is deleted.
    package var deletesData: Bool {
        steps.contains { (step: Step) -> Bool in
            if case .deleteOldData = step { true } else { step == .deleteCurrentData }
        }
    }

    /// D48: this plan's share of a step of the `Replacement`. The copy precedes the point of no return, unless there is no current
    /// data, or no room for both.
    package func steps(during phase: Replacement.Step) -> [Step] {
        let keepsCurrentData: Bool = facts.hasCurrentData && !steps.contains(.deleteCurrentData)
        return steps.filter { (step: Step) -> Bool in
            switch step {
            case .deleteUnfinishedCopy, .deleteOldData: phase == .stage
            case .copy: phase == (keepsCurrentData ? .stage : .displace)
            case .deleteCurrentData, .quarantineCurrentData: phase == .displace
            case .installCopy: phase == .install
            }
        }
    }

    /// One line for each step.
    package var lines: [String] { steps.map(describe) }

    private func describe(step: Step) -> String {
        let directory: String = "\"\(facts.dataDirectory)\""
        switch step {
        case .deleteUnfinishedCopy(let path): return "delete the unfinished copy \"\(path)\""
        case .deleteOldData(let path): return "delete the old data in \"\(path)\" to make room"
        case .deleteCurrentData: return "delete the current data in \(directory) before the copy: there is no room for both"
        case .copy(let methods):
            let size: String = facts.copyBytes.map { "about \($0 >> 20) MiB" } ?? "the data"
            let skipped: [String] = facts.methods.compactMap(ReseedPlan.describeMissingProgram)
            return (["copy \(size) with \(methods.joined(separator: ", or else "))"] + skipped).joined(separator: "; ")
        case .quarantineCurrentData:
            return "move the current data to a quarantine directory \(facts.isMountPoint ? "inside" : "beside") \(directory)"
        case .installCopy: return "make the copy the data directory"
        }
    }

    private static func describeMissingProgram(of method: ReseedFacts.Method) -> String? {
        method.missingProgram.map { "could not find \"\($0)\", the program of method \"\(method.name)\"" }
    }

    /// The oldest data goes first, the current data last, and nothing goes unless the copy then fits.
    private static func deletionsToFit(facts: ReseedFacts) throws(Refusal) -> [Step] {
        var space: CopySpace = CopySpace(facts: facts)
        guard let shortage = CopySpace.certainShortage(facts: facts) else { return [] }
        let policy: OldDataPolicy = OldDataPolicy(now: facts.now)
        var steps: [Step] = []
        for old in facts.quarantined where !policy.isRetained(old.data) && space.isRelieved(by: old.bytes) {
            space.release(bytes: old.bytes)
            steps.append(.deleteOldData(path: old.data.path))
        }
        if facts.hasCurrentData, !space.fits {
            for disk in facts.fileSystems { space.release(bytes: [disk.path: disk.currentBytes]) }
            steps.append(.deleteCurrentData)
        }
        // Elsewhere the operator can delete the old directories without touching the data directory.
        let deletingHelps: Bool = facts.isMountPoint && space.fits
        if deletingHelps, facts.keepOldSeconds == 0 { return steps }
        throw Refusal(
            cause: .noSpace, message: "could not clone: not enough free space in \"\(shortage.path)\"",
            detail: "\(shortage.neededBytes >> 20) MiB needed, \(shortage.freeBytes >> 20) MiB free",
            hint: deletingHelps
                ? "enlarge the disk, or delete the old data first with `pgbastion node reinit \(facts.node) --keep-old 0`"
                : "remove quarantined directories or enlarge the disk")
    }
}
