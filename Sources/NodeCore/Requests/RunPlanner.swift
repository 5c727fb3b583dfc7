import ClusterModel
import FailoverCore

/// Keeps the locks and records of runbook runs and backups.
struct RunPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    /// - Returns: nil if the request is not about such a record.
    func record(_ request: ClusterRequest) -> RequestDecision? {
        let command: ClusterCommand
        let summary: String
        switch request {
        case .recordBackup(let record): (command, summary) = (.recordBackup(record), "recorded")
        case .claimBackup(let claim):
            (command, summary) = (.claimBackup(claim), "the window of series \"\(claim.series)\" is claimed")
        case .acquireLock(let lock): (command, summary) = (.acquireLock(lock), "run \(lock.runID) has the lock")
        case .beatLock(let run): (command, summary) = (.beatLock(runID: run), "the lock of run \(run) is alive")
        case .releaseLock(let run):
            guard state.lock(ofRun: run) != nil else {
                let reply = ClusterReply(alreadySo: true, summary: "run \(run) has no lock", leader: observed.identity.name)
                return .reply(reply)
            }
            (command, summary) = (.releaseLock(runID: run), "run \(run) released its lock")
        case .recordRun(let run): (command, summary) = (.recordRun(run), "recorded")
        case .appendJournal(let chunk): (command, summary) = (.appendJournal(chunk), "recorded")
        case .digestMark(let mark): (command, summary) = (.digestMark(id: mark), "marked")
        default: return nil
        }
        return .propose(command, reply: ClusterReply(summary: summary, leader: observed.identity.name))
    }

    /// While a run has the lock, other changes are refused, except those that `ClusterState.lockRefusing` admits.
    static func lockRefusal(of request: ClusterRequest, metadata: RequestMetadata, state: ClusterState) -> BastionError? {
        let isFailover = if case .failover = request { true } else { false }
        guard let target = request.lockedNodes(primary: state.primary?.node),
            let lock = state.lockRefusing(metadata.claim, target: target, isFailover: isFailover)
        else { return nil }
        return .lockedByRun(lock.refusal(of: metadata.claim))
    }
}

extension RequestMetadata {
    var claim: RunClaim? { runID.map { RunClaim(runID: $0, fencing: fencing) } }
}

extension ClusterRequest {
    /// The nodes it changes, empty: the cluster; nil: no lock excludes it. What only notes something is never kept waiting,
    /// nor is taking a token back, which may have leaked, nor the rollback of a major upgrade, for which clients may be waiting.
    fileprivate func lockedNodes(primary: NodeName?) -> Set<NodeName>? {
        switch self {
        case .snapshot, .recordBackup, .claimBackup, .acquireLock, .beatLock, .releaseLock, .recordRun, .appendJournal, .digestMark,
            .revokeToken, .upgradePostgres(.rollBack):
            nil
        case .addPeer(let name, _, _, _), .promotePeer(let name), .removePeer(let name, _), .drain(let name, _), .undrain(let name),
            .fence(let name), .unfence(let name), .tag(let name, _, _), .restart(let name), .releaseHold(let name),
            .reinitialize(let name, _, _, _),
            .acceptPrimary(let name, _):
            [name]
        case .failover(let to, _), .switchover(let to, _, _): Set([to, primary].compactMap { $0 })
        case .takeHold, .demoteToStandby: Set([primary].compactMap { $0 })
        case .plan(let action, _, _): Set([action.node].compactMap { $0 })
        case .promoteStandby, .transferLeadership, .pause, .resume, .patchPostgresParameters, .cancelOperation, .cancelDirective,
            .cancelPlan, .createToken, .finalizeUpgrade, .setAccessRules, .rotateSecrets,
            .rotateToken, .upgradePostgres:
            []
        }
    }
}

extension BastionError {
    static func lockedByRun(_ reason: String) -> BastionError {
        BastionError(
            .locked, "refused: \(reason)", detail: "Nothing was changed",
            hint: "see `pgbastion runbook status`; `pgbastion runbook unlock RUN` releases the lock of an abandoned run",
            checks: [FailedCheck(id: "locked", actual: reason)])
    }
}
