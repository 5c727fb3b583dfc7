import ClusterModel

/// Whether a server of another cluster has this cluster's WAL, so that this cluster can follow it without losing a commit.
package enum UpstreamVerdict: Sendable, Hashable {
    case complete
    /// It is a standby of this cluster and has not received everything. nil: it is still on an earlier timeline.
    case behind(bytes: UInt64?)
    /// It has written WAL of its own instead of some of this cluster's.
    case diverged(String)
    case unusable(String)

    /// - Parameters:
    ///   - end: The end of the primary's WAL.
    ///   - history: That of the primary's timeline. Two clusters can give the same number to different timelines.
    ///   - isFinal: The primary is stopped. One that runs will write at least a shutdown checkpoint.
    package init(upstream: UpstreamIdentity, end: WALPosition, history: [TimelineSwitch], isFinal: Bool, state: ClusterState) {
        let member: NodeRecord? = state.dataNodes.first { node in
            state.cluster.map { applicationName(cluster: $0.id, node: node.name) == upstream.memberName } ?? false
        }
        if let member {
            self = .unusable("it is this cluster's own node \"\(member.name)\"")
        } else if upstream.systemIdentifier != state.systemIdentifier {
            self = .unusable("it has system identifier \(upstream.systemIdentifier ?? 0), this cluster has \(state.systemIdentifier ?? 0)")
        } else if upstream.history.starts(with: history), let fork = upstream.history.dropFirst(history.count).first,
            fork.timeline == end.timeline
        {
            let reason: String = "it was promoted at \(fork.switchPoint), and lacks what this cluster has written since"
            self = isFinal && fork.switchPoint >= end.lsn ? .complete : .diverged(reason)
        } else if upstream.isInRecovery, upstream.position.timeline == end.timeline, upstream.history == history {
            self = upstream.position.lsn >= end.lsn ? .complete : .behind(bytes: end.lsn - upstream.position.lsn)
        } else if upstream.isInRecovery, history.starts(with: upstream.history),
            let fork = history.dropFirst(upstream.history.count).first, fork.timeline == upstream.position.timeline,
            upstream.position.lsn <= fork.switchPoint
        {
            self = .behind(bytes: nil)
        } else {
            self = .diverged("its timeline \(upstream.position.timeline) does not continue timeline \(end.timeline) of this cluster")
        }
    }

    /// Limit: a standby that is further behind would prolong the shutdown.
    private static let lagLimit: SizeValue = SizeValue(bytes: 16 << 20)

    /// The check that refuses to begin a demotion, and why; nil: none does.
    package var objection: (check: UpstreamCheck, reason: String)? {
        switch self {
        case .complete: nil
        case .behind(nil): (.caughtUp, "it is on an earlier timeline")
        case .behind(let bytes?):
            bytes <= Self.lagLimit.bytes ? nil : (.caughtUp, "it is \(SizeValue(bytes: bytes)) behind, the limit is \(Self.lagLimit)")
        case .diverged(let reason): (.notDiverged, reason)
        case .unusable(let reason): (.usable, reason)
        }
    }
}
