import ClusterModel
import Operations

/// The cluster in Patroni's terms, for every route that Patroni's clients read.
struct PatroniView: Sendable {
    enum SynchronousRole: String, Sendable {
        case named = "sync_standby"
        case quorum = "quorum_standby"
    }

    /// The release of Patroni that the answers were compared with. Its clients choose the states that they expect by this number.
    static let apiVersion: (major: Int, minor: Int, patch: Int) = (4, 1, 5)

    let view: ClusterView
    /// Whether fields and routes that version 1.0.0 had take Patroni's values.
    let isCompatible: Bool

    var own: NodeView? { view.node(named: view.node) }

    // MARK: Roles

    /// Only while this node holds the lease.
    var isPrimary: Bool {
        guard let primary = view.primary, primary.name == view.node, primary.phase == "serving", !view.splitBrain else { return false }
        return primary.localLeaseSeconds > 0
    }

    /// Without a Raft leader this node may not know that another one has become the source.
    var isStandbyLeader: Bool { view.standby?.source == view.node && view.raft.leader != nil && isRunning }

    /// This node's PostgreSQL accepts sessions.
    var isRunning: Bool { own.map(Self.isRunning) ?? false }

    func synchronousRole(of node: NodeView) -> SynchronousRole? {
        guard node.name != view.primary?.name else { return nil }
        // Without a Raft leader this node may not know that the standby has been replaced.
        if let named = view.synchronous.namedStandbys { return named.contains(node.name) && view.raft.leader != nil ? .named : nil }
        return view.synchronous.members.contains(node.name) ? .quorum : nil
    }

    func memberRole(of node: NodeView) -> String {
        if node.name == view.primary?.name, view.primary?.phase != "ended" { return "leader" }
        return node.name == view.standby?.source ? "standby_leader" : synchronousRole(of: node)?.rawValue ?? "replica"
    }

    // MARK: States

    private static func isRunning(_ node: NodeView) -> Bool {
        node.kind == .data && ["running", "streaming", "catching_up"].contains(node.state) && node.assessment?.suspended != true
    }

    func serverState(of node: NodeView) -> String {
        if Self.isRunning(node) { return "running" }
        switch node.state {
        case "starting": return "starting"
        case "cloning": return "creating replica"
        case "failed": return "start failed"
        case "stopped", "fenced", "rewinding": return "stopped"
        default: return "unknown"
        }
    }

    /// nil for a primary, and for a replica that gets no WAL.
    func replicationState(of node: NodeView) -> String? {
        node.streaming == true ? "streaming" : node.isReplayingArchive == true ? "in archive recovery" : nil
    }

    /// What a running replica has not replayed. While no primary answers, the most advanced node is the measure.
    func replayLag(of node: NodeView) -> UInt64? {
        guard Self.isRunning(node) else { return nil }
        if let known = node.lagBytes { return known }
        guard let replayed = node.replayedLSN ?? node.lsn, let end = view.nodes.compactMap(\.lsn).max() else { return nil }
        return end - replayed
    }

    // MARK: Tags and plans

    /// Built-in tags that differ from their defaults and custom tags, side by side; nil if there are none.
    func tags(of node: NodeView) -> [String: UntypedValue]? {
        guard let values = node.tags?.unusual else { return nil }
        var tags: [String: UntypedValue] = (values.custom ?? [:]).mapValues { UntypedValue(value: .string($0)) }
        for tag in NodeTag.allCases {
            guard let text = values[tag] else { continue }
            tags[tag.rawValue] =
                switch tag {
                case .nofailover, .nosync, .noloadbalance, .clonefrom, .nostream: UntypedValue(value: .bool(text == "true"))
                case .failoverPriority, .syncPriority: UntypedValue(value: .number(text))
                case .replicatefrom: UntypedValue(value: .string(text))
                }
        }
        return tags
    }

    private var scheduled: [PlannedChange] { (view.plans ?? []).open.filter { !$0.beginsAtOnce } }

    var scheduledSwitchover: ScheduledSwitchover? {
        scheduled.first { if case .switchover = $0.action { true } else { false } }.map {
            ScheduledSwitchover(at: WallTime.text(milliseconds: $0.at), from: view.primary?.name, to: $0.action.node)
        }
    }

    func scheduledRestart(of node: NodeView) -> ScheduledRestart? {
        let next: PlannedChange? = scheduled.first { plan in
            switch plan.action {
            case .switchover: false
            case .restart(let name): name == node.name
            case .restartPending(let name): name == nil || name == node.name
            }
        }
        return next.map { ScheduledRestart(schedule: WallTime.text(milliseconds: $0.at)) }
    }
}

struct ScheduledSwitchover: Codable, Sendable {
    var at: String
    var from: NodeName?
    var to: NodeName?
}

struct ScheduledRestart: Codable, Sendable { var schedule: String }

/// A field to which Patroni gives values of several types.
struct UntypedValue: Codable, Sendable {
    let value: JSONValue

    init(value: JSONValue) { self.value = value }

    /// Only `SchemaReader` decodes an answer. Reading nothing makes its schema allow any type.
    init(from decoder: any Decoder) throws { value = .null }

    func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
}
