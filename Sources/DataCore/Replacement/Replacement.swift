/// D48: the order in which a clone, a rewind, a restore or a major upgrade replaces a data directory. The caller executes `step`,
/// reports how it ended, and repeats that until no step is left.
///
/// Invariant: the old data is written to only after `.record(.committed)`. Until then it keeps its data id, and a failure or a crash
/// leaves it as usable as it was.
package struct Replacement: Sendable, Hashable {
    /// What the journal says. Each stage is durable before the work that it announces. Without one, the old data is in force.
    package enum Stage: Sendable, Hashable {
        /// The point of no return: the old data may be partly moved or overwritten.
        case committed
        /// The old data is out of the way, and the new data is complete.
        case installing
        case installed
    }

    package enum Step: Sendable, Hashable {
        /// Checks the preconditions, and changes no data.
        case inspect
        /// Everything that can be done beside the old data: copying, archiving, saving what will be lost.
        case stage
        case record(Stage)
        /// The first half of the swap: moves the old data aside, or turns it into the new data.
        case displace
        /// The second half: makes the new data the data directory.
        case install
        case verify
        /// Deletes what only this job needed. The old data stays for its retention.
        case retire
        /// Puts the journal and the data id back as they were before `.record(.committed)`.
        case revert
        /// Deletes the staged copy.
        case discard
    }

    package enum Outcome: Sendable, Hashable {
        case done
        case failed
        /// There is evidence that the step wrote nothing to the old data.
        case failedWithoutWriting
    }

    /// nil: the replacement has ended.
    package private(set) var step: Step? = .inspect
    /// An earlier attempt may have written to the old data.
    private var isResumed: Bool = false

    package init() {}

    /// Continues after a crash or a failure. nil if that is impossible, because the old data is half consumed.
    ///
    /// - Parameter isDisplacementRepeatable: `displace` only renames, and completes what an interrupted call left.
    package init?(resuming stage: Stage?, isDisplacementRepeatable: Bool) {
        isResumed = stage != nil
        switch stage {
        case nil: step = .inspect
        case .committed:
            guard isDisplacementRepeatable else { return nil }
            step = .displace
        case .installing: step = .install
        case .installed: step = .retire
        }
    }

    package mutating func advance(after outcome: Outcome) {
        guard let finished: Step = step else { preconditionFailure("a replacement that has ended was told \(outcome)") }
        step = outcome == .done ? Replacement.successor(of: finished) : cleanup(after: finished, outcome: outcome)
    }

    private static func successor(of step: Step) -> Step? {
        switch step {
        case .inspect: .stage
        case .stage: .record(.committed)
        case .record(.committed): .displace
        case .displace: .record(.installing)
        case .record(.installing): .install
        case .install: .verify
        case .verify: .record(.installed)
        case .record(.installed): .retire
        case .revert: .discard
        case .retire, .discard: nil
        }
    }

    /// Past the point of no return nothing is cleaned up: the journal tells the next attempt what it will find.
    private func cleanup(after failed: Step, outcome: Outcome) -> Step? {
        switch failed {
        case .stage: .discard
        case .record(.committed): .revert
        case .displace where outcome == .failedWithoutWriting && !isResumed: .revert
        default: nil
        }
    }
}
