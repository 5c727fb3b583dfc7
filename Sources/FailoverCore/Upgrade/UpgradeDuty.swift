import ClusterModel

/// AG27: what a major upgrade asks of one node now. It follows from the committed record and the node's files alone, so a daemon
/// that restarts at any point continues correctly.
enum UpgradeDuty: Sendable, Hashable {
    case stayStopped
    /// The new version, without an upstream.
    case runAsStandby
    case perform(UpgradeStep)

    /// nil: the ordinary rules apply.
    init?(state: ClusterState, node: NodeName, facts: PostgresFacts) {
        guard let upgrade = state.postgresUpgrade else { return nil }
        if let data = facts.data, upgrade.isObsolete(data: data) {
            // Nothing is moved aside until the other version serves.
            let isNeeded: Bool = upgrade.phase == .promote || upgrade.phase == .undo || upgrade.retains(node: node)
            self = isNeeded ? .stayStopped : .perform(.quarantine)
            return
        }
        let stage: UpgradeProgress.Stage? = facts.stage(in: upgrade)
        switch upgrade.phase {
        case .prepare where stage == nil && upgrade.participants.contains(node): self = .perform(.prepare)
        case .hold where node == upgrade.primary && UpgradeStop.directive(in: state) != nil: self = .stayStopped
        case .stop where node == upgrade.primary: self = .stayStopped
        case .convert, .replicas:
            if stage == .installed {
                self = .runAsStandby
            } else if node == upgrade.primary {
                self = .perform(.convert)
            } else if upgrade.phase == .replicas, upgrade.replicas.contains(node), let source = state.endpoint(of: upgrade.primary) {
                self = .perform(.link(source: source))
            } else {
                self = .stayStopped
            }
        case .analyze where state.primary?.node == node && facts.server?.isInRecovery == false: self = .perform(.analyze)
        case .undo, .rolledBack, .finalized:
            guard stage != nil else { return nil }
            self = .perform(upgrade.wasPromoted || stage == .prepared ? .deleteUnused : .restore)
        default: return nil
        }
    }
}

/// What a node tells the Raft leader of its steps. Its progress is in its facts.
package struct UpgradeReport: Sendable, Codable, Hashable {
    package var id: String
    /// Why the last step failed.
    package var failure: String?
    /// ANALYZE has ended, well or badly.
    package var hasAnalyzed: Bool

    package init(id: String, failure: String? = nil, hasAnalyzed: Bool = false) {
        self.id = id
        self.failure = failure
        self.hasAnalyzed = hasAnalyzed
    }
}

/// What an agent remembers of its upgrade steps.
struct UpgradeMemory: Sendable {
    /// Limit: between two attempts of a step.
    private static let retryInterval: Duration = .seconds(3)

    /// A step that needs no stopped server is running.
    var isBusy: Bool = false
    private(set) var report: UpgradeReport?
    private var last: (step: UpgradeStep, id: String, at: ClockStamp)?

    func mayBegin(step: UpgradeStep, of upgrade: PostgresUpgrade, now: ClockStamp) -> Bool {
        guard !isBusy, step != .analyze || report?.id != upgrade.id || report?.hasAnalyzed != true else { return false }
        guard let last, last.step == step, last.id == upgrade.id else { return true }
        return now.since(last.at) >= Self.retryInterval
    }

    mutating func finish(step: UpgradeStep, of upgrade: PostgresUpgrade, outcome: PostgresOutcome, now: ClockStamp) {
        last = (step, upgrade.id, now)
        guard step != .interrupt else { return }
        var failure: String?
        if case .failed(let error) = outcome { failure = error.description }
        report = UpgradeReport(id: upgrade.id, failure: failure, hasAnalyzed: step == .analyze)
    }
}
