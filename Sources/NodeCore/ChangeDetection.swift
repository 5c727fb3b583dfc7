import ClusterModel
import FailoverCore

extension NodeInput {
    /// What an input says that was not known, as far as it can be told before it is handled. Consensus tells by what it applies.
    func isNews(knownFacts: PostgresFacts?, guardStatus: GuardStatus?) -> Bool {
        switch self {
        case .tick, .persisted, .read, .message(_, .raft), .message(_, .still), .stateEncoded: false
        case .request(_, let request, _, _): !request.isOnlyKept
        case .message(_, .node(let message)):
            switch message {
            case .leaseRequest, .leaseGrant, .leaseDenial, .report, .clusterReport: false
            default: true
            }
        case .observed(let facts): knownFacts.map { !facts.saysTheSame(as: $0) } ?? true
        case .guardReported(.status(let status)): guardStatus.map { !status.saysTheSame(as: $0) } ?? true
        default: true
        }
    }

    /// Agent, policy and routing learn of it when an entry is applied; several may be taken together.
    package var isOnlyConsensus: Bool {
        switch self {
        case .persisted, .read, .message(_, .raft): true
        case .request(_, let request, _, _): request.isOnlyKept
        default: false
        }
    }
}

extension ClusterRequest {
    /// A note about a run or a backup, which no decision reads.
    fileprivate var isOnlyKept: Bool {
        switch self {
        case .recordBackup, .claimBackup, .beatLock, .recordRun, .appendJournal: true
        default: false
        }
    }
}

extension ClusterCommand {
    /// As `ClusterRequest.isOnlyKept`.
    var isOnlyKept: Bool {
        switch self {
        case .recordBackup, .claimBackup, .beatLock, .recordRun, .appendJournal: true
        default: false
        }
    }
}

extension PostgresFacts {
    /// But for the time at which they were read.
    func saysTheSame(as other: PostgresFacts) -> Bool {
        guard begunAt != other.begunAt else { return self == other }
        var other = other
        other.begunAt = begunAt
        return self == other
    }
}

extension GuardStatus {
    /// But for a lease that was renewed.
    func saysTheSame(as other: GuardStatus) -> Bool {
        var other = other
        if deadline != nil, other.deadline != nil { (other.deadline, other.fenceAt) = (deadline, fenceAt) }
        return self == other
    }
}

extension NodeReport {
    /// But for what changes while nothing happens.
    func saysTheSame(as other: NodeReport) -> Bool {
        var other = other
        if let own = guardStatus, let theirs = other.guardStatus, own.saysTheSame(as: theirs) { other.guardStatus = own }
        other.facts?.begunAt = facts?.begunAt
        (other.number, other.heard) = (number, heard)
        return self == other
    }
}
