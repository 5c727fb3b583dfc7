import ClusterModel

/// AG29: what the diverged data of a stopped server may hold that no other node has, and so whether and how it may be replaced.
struct DivergedData: Sendable {
    /// Limit: a report of another replica is waited for this long, before this data counts as the only other copy.
    private static let patience: Duration = .seconds(10)
    /// Limit: a century, in seconds; it stands for "until an operator deletes it".
    private static let indefiniteRetention: UInt64 = 100 * 365 * 86_400

    private let stopped: StoppedServer
    private let c: AgentContext
    /// The promotion that left this data's WAL behind; nil if it is no longer on record.
    private let fork: TimelineRecord?

    init(stopped: StoppedServer, _ c: AgentContext) {
        self.stopped = stopped
        self.c = c
        let lineage: Lineage? = c.lineage
        let own: [TimelineID] = stopped.history.map(\.timeline) + [stopped.end.timeline]
        let shared: TimelineID = own.last { lineage?.contains($0) == true } ?? TimelineID(0)
        fork = c.state.timelines.first { $0.timeline > shared && lineage?.contains($0.timeline) == true }
    }

    /// Why only `node reinit` may replace the data; nil if the node heals by itself.
    func objection(memory: AgentMemory) -> String? {
        if let contradiction = RevertedData.contradiction(by: c.me, stopped: stopped, in: c.state) { return contradiction }
        let way: String = "copy out what you need, then run `pgbastion node reinit \(c.me)`"
        let uncompared: [String] = [OperationRecord.Kind.bootstrap.rawValue, OperationRecord.Kind.standbyPromote.rawValue]
        if let fork, uncompared.contains(fork.reason), !memory.wasComparedAfterRestore {
            return "AG29: its WAL ends at \(stopped.end.lsn) on timeline \(stopped.end.timeline), and may hold commits that "
                + "\"\(fork.node)\" lacked when it became the primary; \(way)"
        }
        guard let delay = stopped.applyDelay, !memory.hasReplayedDivergedWAL else { return nil }
        return "AG29: it is a delayed replica (recovery_min_apply_delay = \(delay)) that has diverged, and holds an older state; \(way)"
    }

    /// Why `node reinit` has failed on data that the node neither starts nor replaces by itself; nil if it may still succeed.
    static func finalError(memory: AgentMemory, _ c: AgentContext) -> String? {
        let failures: FailureStreak = memory.directives.failures
        guard let error = failures.copyError, !failures.isCopyErrorTransient, c.facts?.unfinishedJob == nil, let stopped = memory.stopped
        else { return nil }
        return DivergedData(stopped: stopped, c).objection(memory: memory) == nil ? nil : error
    }

    /// Whether `node reinit` reads the files first. A clone needs them only for `retention`, and also replaces what cannot be read.
    static func needsInspection(before directive: DirectiveRecord, memory: AgentMemory, _ c: AgentContext) -> Bool {
        guard c.facts?.dataDirectory == .present, c.facts?.pendingRecovery == nil else { return false }
        return directive.type == .rewind || (c.facts?.unfinishedJob == nil && memory.failedInspections == 0)
    }

    /// The failover that left it behind was not proven lossless.
    var mayHoldAcknowledgedCommits: Bool {
        guard let fork else { return false }
        return c.state.certificates.last { $0.newToken == fork.token }?.provenZero != true
    }

    /// How long a clone keeps it, in seconds; nil: the usual time.
    var retention: UInt64? { mayHoldAcknowledgedCommits ? Self.indefiniteRetention : nil }

    /// AG19; nil if it may be rewound.
    func obstacleToRewind(primary: PrimaryRecord, memory: AgentMemory) -> String? {
        if memory.rewindFailed { return "pg_rewind failed" }
        guard stopped.control.hasChecksums || stopped.control.logHints else { return "checksums and wal_log_hints are off" }
        guard stopped.end.timeline != primary.timeline else { return "it is on the primary's timeline" }
        guard !hasOtherCopy else { return nil }
        return "it is the only copy besides the primary (AG29); if a clone has no room, run `pgbastion node reinit \(c.me) --method rewind`"
    }

    /// Without the Raft leader's report nothing is known of the other replicas.
    func awaitsOtherCopy(memory: AgentMemory) -> Bool {
        guard !otherReplicas.isEmpty, !hasOtherCopy else { return false }
        return c.leaderReport == nil || memory.stoppedAt.map { c.now.since($0) < Self.patience } ?? false
    }

    /// The data nodes besides this one and the primary that may have a usable copy.
    private var otherReplicas: [NodeName] {
        c.state.dataNodes.filter { $0.name != c.me && $0.name != c.state.primary?.node && $0.standing != .refused }.map(\.name)
    }

    /// If the primary is lost while `pg_rewind` overwrites this data, another node can still be promoted.
    private var hasOtherCopy: Bool {
        c.leaderReport?.items.contains { item in
            guard otherReplicas.contains(item.report.node), Duration.milliseconds(item.ageMilliseconds) < Self.patience,
                item.report.facts?.unfinishedJob == nil, let end = item.report.position
            else { return false }
            return c.lineage?.verdict(on: end, newestEnd: nil) == .fits
        } ?? false
    }
}
