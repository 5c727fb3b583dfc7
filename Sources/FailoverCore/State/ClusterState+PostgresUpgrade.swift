import ClusterModel

/// AG27: every way in which the record of a major upgrade changes.
package enum UpgradeCommand: Sendable, Codable, Hashable {
    case start(PostgresUpgrade)
    /// `pg_upgrade` was run by hand; the upgrade begins in phase `promote`.
    case accept(PostgresUpgrade, UpgradeBase)
    case advance(id: String, from: PostgresUpgrade.Phase, to: PostgresUpgrade.Phase, detail: String, checkpoint: LSN? = nil)
    case promote(id: String, UpgradeBase)
    /// - Parameters:
    ///   - restartsPrimary: The old primary is promoted again; otherwise an ordinary failover chooses.
    ///   - base: The retained replica, once the upgrade was promoted.
    case rollBack(id: String, from: PostgresUpgrade.Phase, reason: String, restartsPrimary: Bool, base: UpgradeBase?)
}

/// The data with which the cluster continues under another system identifier. All these copies end at the same checkpoint.
package struct UpgradeBase: Sendable, Codable, Hashable {
    package var systemIdentifier: UInt64
    package var timeline: TimelineID
    package var primary: AckRule.Member
    package var replicas: [AckRule.Member]

    package init(systemIdentifier: UInt64, timeline: TimelineID, primary: AckRule.Member, replicas: [AckRule.Member] = []) {
        self.systemIdentifier = systemIdentifier
        self.timeline = timeline
        self.primary = primary
        self.replicas = replicas
    }
}

extension ClusterState {
    /// What `advance` may do; `promote` and `rollBack` have commands of their own.
    private static let upgradeTransitions: [PostgresUpgrade.Phase: [PostgresUpgrade.Phase]] = [
        .prepare: [.hold], .hold: [.stop], .stop: [.convert], .convert: [.replicas], .promote: [.analyze],
        .analyze: [.upgraded, .finalized], .upgraded: [.finalized], .undo: [.rolledBack],
    ]

    mutating func upgradePostgres(_ command: UpgradeCommand, entry: ClusterEntry, term: UInt64) throws(Rejection) {
        switch command {
        case .start(let upgrade):
            try requireUndisturbed(token: upgrade.token)
            try begin(upgrade: upgrade, entry: entry)
            enterUpgrade(phase: .prepare, detail: "PostgreSQL \(upgrade.to)", at: entry.wallTime)
        case .accept(let upgrade, let base):
            try begin(upgrade: upgrade, entry: entry)
            try promoteUpgrade(base: base, entry: entry, term: term)
            paused = nil
        case .advance(let id, let from, let to, let detail, let checkpoint):
            let upgrade: PostgresUpgrade = try requireUpgrade(id: id, phase: from)
            guard Self.upgradeTransitions[from]?.contains(to) == true else {
                throw Rejection("AG27", "\(from.rawValue) does not lead to \(to.rawValue)")
            }
            if to == .hold || to == .stop { try requireUndisturbed(token: upgrade.token) }
            if to == .convert {
                postgresUpgrade?.checkpoint = checkpoint
                primary?.phase = .ended
            }
            enterUpgrade(phase: to, detail: detail, at: entry.wallTime)
        case .promote(let id, let base):
            _ = try requireUpgrade(id: id, phase: .replicas)
            try promoteUpgrade(base: base, entry: entry, term: term)
        case .rollBack(let id, let from, let reason, let restartsPrimary, let base):
            let upgrade: PostgresUpgrade = try requireUpgrade(id: id, phase: from)
            guard !upgrade.isClosed, !upgrade.isRollingBack, upgrade.wasPromoted == (base != nil) else {
                throw Rejection("AG27", "the upgrade cannot be rolled back like this in phase \(from.rawValue)")
            }
            // Nothing was stopped yet.
            guard from != .prepare, from != .hold else { return enterUpgrade(phase: .rolledBack, detail: reason, at: entry.wallTime) }
            enterUpgrade(phase: .undo, detail: reason, at: entry.wallTime)
            if let base { try rebase(onto: base, at: entry.wallTime) }
            primary?.phase = .ended
            guard let node = base?.primary.node ?? (restartsPrimary ? upgrade.primary : nil) else { return }
            try startPromotion(of: node, id: id + "-undo", entry: entry, term: term)
        }
    }

    private mutating func begin(upgrade: PostgresUpgrade, entry: ClusterEntry) throws(Rejection) {
        guard postgresUpgrade?.isClosed != false else { throw Rejection("AG27", "the last upgrade is neither finalized nor rolled back") }
        guard barrier == nil, !isStandby, upgrade.token == lastToken, upgrade.oldSystemIdentifier == systemIdentifier else {
            throw Rejection("AG27", "the cluster has changed since the upgrade was planned")
        }
        postgresUpgrade = upgrade
        postgresUpgrade?.requestID = entry.trace
    }

    private func requireUpgrade(id: String, phase: PostgresUpgrade.Phase) throws(Rejection) -> PostgresUpgrade {
        guard let upgrade = postgresUpgrade, upgrade.id == id, upgrade.phase == phase else {
            throw Rejection("AG27", "upgrade \(id) is not in phase \(phase.rawValue)")
        }
        return upgrade
    }

    /// The primary of `token` serves, and nothing else is under way.
    func isUndisturbed(token: FencingToken) -> Bool { primary?.token == token && primary?.phase == .serving && operation == nil }

    private func requireUndisturbed(token: FencingToken) throws(Rejection) {
        guard isUndisturbed(token: token) else { throw Rejection("no_operation_in_progress", "the primary is changing") }
    }

    private mutating func enterUpgrade(phase: PostgresUpgrade.Phase, detail: String, at time: Int64) {
        postgresUpgrade?.phase = phase
        postgresUpgrade?.history.append(PostgresUpgrade.Entry(phase: phase, detail: detail, at: time))
    }

    private mutating func promoteUpgrade(base: UpgradeBase, entry: ClusterEntry, term: UInt64) throws(Rejection) {
        postgresUpgrade?.newSystemIdentifier = base.systemIdentifier
        enterUpgrade(phase: .promote, detail: base.primary.node.rawValue, at: entry.wallTime)
        try rebase(onto: base, at: entry.wallTime)
        try startPromotion(of: base.primary.node, id: (postgresUpgrade?.id ?? "") + "-promote", entry: entry, term: term)
    }

    /// Safety: afterwards the state reads as if the last primary had served the data of `base` and stopped. Every other data node is
    /// refused, so the ordinary proof (SE4) and choice (SE5) can only promote one of these copies. Timeline numbers keep growing.
    private mutating func rebase(onto base: UpgradeBase, at time: Int64) throws(Rejection) {
        if let running = operation {
            guard running.phase == .pledge || running.phase == .settle else {
                throw Rejection("no_operation_in_progress", "operation \(running.id) is in progress")
            }
            try finishOperation(running.id, running.phase == .settle ? .succeeded : .failed, "replaced by a major upgrade", at: time)
        }
        systemIdentifier = base.systemIdentifier
        primary?.phase = .ended
        lastTimeline = max(lastTimeline, base.timeline)
        var root: TimelineRecord = TimelineRecord(
            token: lastToken, timeline: base.timeline, parent: TimelineID(0), node: base.primary.node, reason: "upgrade", at: time)
        root.forkLSN = .zero
        timelines = [root]
        synchronous.rules = [AckRule(token: lastToken, primary: base.primary, members: base.replicas, required: base.replicas.count)]
        synchronous.generation += 1
        for node in dataNodes where node.standing != .fenced {
            let member: AckRule.Member? = ([base.primary] + base.replicas).first { $0.node == node.name }
            nodes[node.name]?.standing = member == nil ? .refused : .ready
            nodes[node.name]?.standingReason = member == nil ? "AG27: its data is of another major version" : "major upgrade"
            nodes[node.name]?.dataID = member?.dataID
        }
    }

    /// A planned change of primary whose old primary has stopped already.
    private mutating func startPromotion(of node: NodeName, id: String, entry: ClusterEntry, term: UInt64) throws(Rejection) {
        var record: OperationRecord = OperationRecord(
            id: id, kind: .switchover, phase: .pledge, from: primary?.node, to: node, fromToken: primary?.token ?? .never,
            ballot: lastToken.next, isAutomatic: false)
        record.detail = "part of a major upgrade"
        var unnamed: ClusterEntry = entry
        (unnamed.trace, unnamed.requestID) = (nil, nil)
        try startOperation(record, unnamed, term)
    }
}
