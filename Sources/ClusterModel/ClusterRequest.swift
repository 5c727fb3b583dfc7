/// A change an operator asks of the cluster; carried out by the leader, accepted by any node.
package enum ClusterRequest: Sendable, Codable, Hashable {
    /// The address was probed already; `identity` is what the node answered in the handshake.
    case addPeer(name: NodeName, host: String, port: Int, learnerOnly: Bool)
    case promotePeer(name: NodeName)
    case removePeer(name: NodeName, force: Bool)
    case transferLeadership(to: NodeName?)
    case failover(to: NodeName?, allowDataLossBytes: UInt64?)
    case switchover(to: NodeName?, maxLagBytes: UInt64?, maxTransactionSeconds: Double?)
    case pause(forSeconds: Double?, reason: String)
    case resume
    /// `keepOldSeconds`: how long the replaced data directory stays; nil: the usual time.
    case reinitialize(node: NodeName, from: NodeName?, method: ReinitializeMethod, keepOldSeconds: UInt64? = nil)
    /// Values were checked against a running server before.
    case patchPostgresParameters(expectedVersion: UInt64?, set: [String: String], unset: [String])
    /// Write a snapshot of the state machine now, on the node that receives this.
    case snapshot
    /// Out of routing; sessions may go on for `timeoutSeconds` (nil: as each proxy is configured).
    case drain(node: NodeName, timeoutSeconds: Double?)
    case undrain(node: NodeName)
    /// Forbid the node to be writable, until `unfence`.
    case fence(node: NodeName)
    case unfence(node: NodeName)
    /// What the node's part in the cluster is; a removed tag is again as the node's file says.
    case tag(node: NodeName, set: NodeTagValues, removed: [NodeTag])
    /// Restart the node's PostgreSQL.
    case restart(node: NodeName)
    /// Take a restart hold for the lease that the node that receives this has.
    case takeHold(seconds: Double)
    case releaseHold(node: NodeName)
    case cancelOperation(id: String)
    case cancelDirective(id: String)
    /// `digest`: of the value, which itself never enters the log.
    case createToken(name: String, role: TokenRole, digest: String)
    case rotateToken(name: String, digest: String)
    case revokeToken(name: String)
    /// Ends the pause after a restore: `primary` is the one that counts, whatever the others were (D68). `assumeDead` are
    /// former nodes that the operator says will not come back writable.
    case acceptPrimary(NodeName, assumeDead: [NodeName])
    case recordBackup(BackupRecord)
    /// End following another cluster: the most advanced node becomes the first primary, if it lacks at most so much of what the
    /// other cluster is known to have had (nil: nothing).
    case promoteStandby(maxLagBytes: UInt64?)
    /// Stop the primary and follow this cluster from then on.
    case demoteToStandby(StandbyUpstream)
    /// Rejected when the window of the series is claimed already.
    case claimBackup(BackupClaim)
    /// Rejected while another run has the lock of the cluster or of the same node.
    case acquireLock(RunLock)
    case beatLock(runID: String)
    case releaseLock(runID: String)
    case recordRun(RunSummary)
    case appendJournal(JournalChunk)
    /// An entry whose commit proves leadership and quorum, and at whose index every node digests its state; the node that
    /// waits for `id` hands its state out.
    case digestMark(id: String)
    /// In milliseconds since 1970; nil: at once.
    case plan(PlannedChange.Action, at: Int64?, zoneMinutes: Int)
    case cancelPlan(id: String)
    /// Raises the feature level to that of the Raft leader's program.
    case finalizeUpgrade
    /// nil: the cluster has no rules any more. The text was checked by the nodes before.
    case setAccessRules(AccessText?, expectedVersion: UInt64?)
    case rotateSecrets(RotationStep)
    case upgradePostgres(PostgresUpgradeRequest)
}

package enum ReinitializeMethod: String, Sendable, Codable, Hashable, CaseIterable { case auto, rewind, basebackup }

/// Who asked, and how the request is recognised again.
package struct RequestMetadata: Sendable, Codable, Hashable {
    package var requestID: RequestID
    /// The same key again returns the first outcome (Q10).
    package var idempotencyKey: RequestID?
    /// `uid 0 (root) over unix socket`, `token admin from 127.0.0.1`, ...
    package var actor: String
    /// Why, in the words of whoever asked (`--reason`): kept in the audit log and the event.
    package var reason: String?
    /// Ids of the overridable checks that shall not refuse (`--override`); surfaces have checked that they are.
    package var overrides: [String]
    /// The run of a runbook that asks.
    package var runID: String?
    /// The fencing number of that run's lock: an older one is rejected.
    package var fencing: UInt64?
    /// `--dry-run`: the leader makes its checks and answers with a plan. Never encoded: a rehearsal is a question of its own.
    package var rehearses = false
    package init(
        requestID: RequestID, idempotencyKey: RequestID? = nil, actor: String, reason: String? = nil,
        overrides: [String] = [], runID: String? = nil, fencing: UInt64? = nil
    ) {
        self.requestID = requestID
        self.idempotencyKey = idempotencyKey
        self.actor = actor
        self.reason = reason
        self.overrides = overrides
        self.runID = runID
        self.fencing = fencing
    }

    private enum CodingKeys: CodingKey {
        case requestID, idempotencyKey, actor, reason, overrides, runID, fencing
    }
}

/// The answer to a `ClusterRequest` that was accepted.
package struct ClusterReply: Sendable, Codable, Hashable {
    /// True when the state was already as asked and nothing was done.
    package var alreadySo: Bool
    /// The operation that was started: follow it in `ClusterView.operation` and `recentOperations`.
    package var operationID: String?
    /// One sentence for people.
    package var summary: String
    package var leader: NodeName?
    /// The answer to a rehearsal: nothing was changed.
    package var plan: OperationPlan?
    /// The node that the change would make the primary.
    package var target: NodeName?
    package init(alreadySo: Bool = false, operationID: String? = nil, summary: String, leader: NodeName? = nil) {
        self.alreadySo = alreadySo
        self.operationID = operationID
        self.summary = summary
        self.leader = leader
    }
}
