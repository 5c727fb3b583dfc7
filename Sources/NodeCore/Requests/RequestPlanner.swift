import ClusterModel
import FailoverCore
import RaftCore

/// Turns an operator's request into a decision without changing anything. The checks and steps go into a `ChangeReview`, which a
/// dry run prints.
protocol RequestPlanner {
    var observed: ClusterObservation { get }
    var metadata: RequestMetadata { get }
}

/// What the leader does about a request.
enum RequestDecision {
    case refuse(BastionError)
    case reply(ClusterReply)
    /// The reply is sent when the command has been applied.
    case propose(ClusterCommand, rules: [String] = [], reply: ClusterReply, rejectionMeansAlreadySo: Bool = false)
    /// Takes up to three log entries, and each is planned after the previous one was proposed.
    case failOver(from: PrimaryRecord, to: NodeName?, allowedLoss: UInt64?)
    case addPeer(NodeRecord, replacing: NodeRecord?)
    case promotePeer(NodeRecord)
    case removePeer(NodeRecord)
    /// nil: to the best voter.
    case transferLeadership(to: NodeRecord?)
}

extension RequestPlanner {
    var state: ClusterState { observed.state }
    var nextOperationID: String { "op-\(observed.raft.lastIndex.next)" }

    func notFound(_ name: NodeName) -> BastionError { observed.changeChecks.notFound(name) }

    var actorAndReason: String { metadata.actor + (metadata.reason.map { ": \($0)" } ?? "") }

    func alreadySo(_ summary: String) -> RequestDecision {
        .reply(ClusterReply(alreadySo: true, summary: summary, leader: observed.identity.name))
    }

    func change(_ command: ClusterCommand, rules: [String], summary: String) -> RequestDecision {
        .propose(command, rules: rules, reply: ClusterReply(summary: summary, leader: observed.identity.name))
    }

    func start(_ record: OperationRecord, summary: String) -> RequestDecision {
        .propose(
            .startOperation(record), rules: ["D36"],
            reply: ClusterReply(operationID: record.id, summary: summary, leader: observed.identity.name))
    }
}

extension ClusterRequest {
    /// The operation's name in the catalogue, for logs.
    package var name: String {
        switch self {
        case .addPeer: "peer.add"
        case .promotePeer: "peer.promote"
        case .removePeer: "peer.remove"
        case .transferLeadership: "raft.transfer"
        case .failover: "failover"
        case .switchover: "switchover"
        case .pause: "pause"
        case .resume: "resume"
        case .reinitialize: "node.reinit"
        case .patchPostgresParameters: "pgconfig.set"
        case .snapshot: "raft.snapshot"
        case .drain: "node.drain"
        case .undrain: "node.undrain"
        case .fence: "node.fence"
        case .unfence: "node.unfence"
        case .tag: "node.tag"
        case .restart: "node.restart"
        case .takeHold: "node.restart-hold"
        case .releaseHold: "node.restart-release"
        case .cancelOperation: "op.cancel"
        case .cancelDirective: "directive.cancel"
        case .createToken: "token.create"
        case .rotateToken: "token.rotate"
        case .revokeToken: "token.revoke"
        case .promoteStandby: "standby.promote"
        case .demoteToStandby: "standby.demote"
        case .acceptPrimary: "resume"
        case .recordBackup: "backup.record"
        case .claimBackup: "backup.claim"
        case .acquireLock: "runbook.lock"
        case .beatLock: "runbook.beat"
        case .releaseLock: "runbook.unlock"
        case .recordRun: "runbook.record"
        case .appendJournal: "runbook.journal"
        case .digestMark: "raft.digest_mark"
        case .plan(let action, _, _): action.name
        case .cancelPlan: "plan.cancel"
        case .finalizeUpgrade: "upgrade.finalize"
        case .setAccessRules(let text, _): text == nil ? "hba.unset" : "hba.set"
        case .rotateSecrets: "secrets.rotate"
        case .upgradePostgres(.start): "postgres.upgrade"
        case .upgradePostgres(.rollBack): "postgres.upgrade-rollback"
        case .upgradePostgres(.finalize): "postgres.upgrade-finalize"
        }
    }
}
