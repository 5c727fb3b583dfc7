/// Every check that the leader makes before one change, and what the change would do.
///
/// A rehearsal shows it; a change is refused with all that speaks against it at once.
package struct ChangeReview: Sendable {
    private var overrides: Set<String> = []
    private var objections: [BastionError] = []
    package private(set) var checks: [PlanCheck] = []
    package var steps: [String] = []
    /// The node that becomes the primary.
    package var target: NodeName?

    package init(overrides: [String]) { self.overrides = Set(overrides) }
    package init(_ metadata: RequestMetadata? = nil) { self.init(overrides: metadata?.overrides ?? []) }

    /// The check `id` holds unless there is an `objection`, whose own check says whether `--override` passes it.
    package mutating func ask(_ id: String, _ objection: BastionError?) {
        let failed = objection?.checks.first
        checks.append(
            PlanCheck(
                id, objection == nil, code: objection?.code ?? .preconditionFailed, overridable: failed?.overridable ?? false,
                or: failed?.actual ?? objection?.message ?? ""))
        guard let objection, !(failed?.overridable == true && overrides.contains(id)) else { return }
        objections.append(objection)
    }

    /// Objections of one judgement over several checks: the first that fails.
    package mutating func ask(_ ids: [String], _ objection: BastionError?) {
        let failed = objection?.checks.first?.id ?? ids.first
        for id in ids { ask(id, id == failed ? objection : nil) }
    }

    package mutating func ask(_ id: String, _ holds: Bool, or message: @autoclosure () -> String, _ hint: String? = nil) {
        ask(id, holds ? nil : .refusal(id, message(), hint))
    }

    /// The first objection, with the checks of all; nil: nothing speaks against the change.
    package var refusal: BastionError? {
        guard var first = objections.first, objections.count > 1 else { return objections.first }
        let checks = objections.flatMap(\.checks)
        first.detail = checks.map { "check \($0.id): \($0.actual ?? "")" }.joined(separator: "\n") + ". Nothing was changed"
        first.checks = checks
        return first
    }
}

extension BastionError {
    /// Refused by the check `id`; nothing was changed.
    package static func refusal(_ id: String, _ message: String, _ hint: String? = nil, overridable: Bool = false) -> BastionError {
        BastionError(
            .preconditionFailed, "refused: \(message)", detail: "check \(id). Nothing was changed",
            hint: overridable ? "\(hint.map { "\($0), or " } ?? "")skip the check with `--override \(id)`" : hint,
            checks: [FailedCheck(id: id, actual: message, overridable: overridable)])
    }
}
