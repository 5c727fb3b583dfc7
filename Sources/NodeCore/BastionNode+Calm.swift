import ClusterModel
import FailoverCore
import RaftCore

/// When this node has to think. Most of its time nothing happens: heartbeats come, leases are renewed, and every fact is the one
/// that was known before. Then agent, policy and routing are asked seldom; whatever changes is looked at in the step that brings it.
extension BastionNode {
    private static let patience = Duration.milliseconds(50)
    /// A calm node has heard of everybody within this time. An evaluation later it still is before reports count as old (DE7).
    private static let freshness = Duration.milliseconds(800)

    /// Agent, policy and routing have run and have no pending work.
    package var isCalm: Bool { evaluation.isCalm }

    /// When something has to be done without any other input.
    var nextWake: ClockStamp {
        guard isCalm, !evaluation.hasPendingChange else {
            let closely = now.advanced(by: EvaluationScheduler.busyInterval)
            return (leaseEnds.filter { $0.raw > now.raw } + [closely]).min { $0.raw < $1.raw } ?? closely
        }
        let election = ticks.deadline(afterTicks: Int64(raft.ticksUntilDue))
        // The virtual address is renewed with each step (VI1).
        let address = self.address == nil ? nil : now.advanced(by: .milliseconds(100))
        // Most of the time something else wakes this node until then, and it thinks in the same step.
        let thought = evaluation.dueAt.advanced(by: BastionNode.patience)
        return [thought, election, renewalAt, address].compactMap { $0 }.min { $0.raw < $1.raw } ?? thought
    }

    /// LE8: nobody writes until these have passed, so they are not missed by a moment.
    private var leaseEnds: [ClockStamp] {
        guard let ledger, let primary = state.primary, primary.released == nil else { return [] }
        return [ledger.loss(of: primary.token, state: state), ledger.expiry(of: primary.token, state: state)].compactMap { $0 }
    }

    /// After agent, policy and routing were asked.
    mutating func noteThought() {
        let isCalm: Bool = findsCalm
        let broadcastAt: ClockStamp? = raft.role == .leader ? reportSchedule.broadcastAt : nil
        evaluation.finish(isCalm: isCalm, reportTimes: [reportSchedule.reportedAt, broadcastAt], now: now)
    }

    /// What an input says that was not known, as far as it can be told before it is handled. Consensus tells by what it applies.
    func isNews(_ input: NodeInput) -> Bool {
        switch input {
        case .tick, .persisted, .read, .message(_, .raft), .message(_, .still), .stateEncoded: false
        case .request(_, let request, _, _): !request.isOnlyKept
        case .message(_, .node(let message)):
            switch message {
            case .leaseRequest, .leaseGrant, .leaseDenial, .report, .clusterReport: false
            default: true
            }
        case .observed(let facts): self.facts.map { !facts.saysTheSame(as: $0) } ?? true
        case .guardReported(.status(let status)): guardStatus.map { !status.saysTheSame(as: $0) } ?? true
        default: true
        }
    }

    // MARK: Calm

    /// Nothing is under way, nothing is missing, and everybody says so.
    private var findsCalm: Bool {
        isIdle && raft.isSteady && raft.membership.learners.isEmpty && isStateSettled && isServing
            && (raft.role == .leader ? isLeadingCalmly : hasFreshLeaderReport)
    }

    private var isIdle: Bool {
        stopping == nil && orderedHold == nil && actions.isIdle && !stalls.hasPendingWrite && proposals.isIdle
            && membershipChanges.isEmpty && !requests.hasDeferred && !stateMarks.isAwaitingArchive
            && raft.appliedIndex == raft.lastIndex && publisher.observeInterval ?? .seconds(1) == .seconds(1)
    }

    private var isStateSettled: Bool {
        guard state.cluster != nil, state.operation == nil, state.hold == nil, state.barrier == nil, state.synchronous.isSettled,
            state.leases.waitMilliseconds == state.leases.durationMilliseconds
        else { return false }
        return !state.directives.contains(where: \.isOpen) && (state.primary?.phase == .serving || state.isStandby)
    }

    /// Every server answers, and all but the primary's stream.
    private var isServing: Bool {
        let oldest = raft.role == .leader ? BastionNode.freshness : BastionNode.freshness + EvaluationScheduler.calmInterval
        return state.dataNodes.allSatisfy { node in
            guard node.standing == .ready, let timed = reports[node.name], now.since(timed.at) <= oldest,
                let facts = timed.report.facts, facts.server != nil, facts.storage == .healthy, !facts.refusesSessions
            else { return false }
            return timed.report.isStreaming || node.name == state.primary?.node
        }
    }

    private var hasFreshLeaderReport: Bool {
        guard let report = freshLeaderReport, let leaderReportAt = reports.leaderReportAt else { return false }
        return now.since(leaderReportAt) <= BastionNode.freshness && report.orders.isEmpty && !report.splitBrain
    }

    private var isLeadingCalmly: Bool {
        guard isReadyLeader, decision.command == nil, decision.orders.isEmpty, decision.refusal.isEmpty, !decision.splitBrain,
            !reportSchedule.isBroadcastRequested, !policy.countsTime(state), stalls.allowsPolicy(at: now),
            leaseRelay.map({ now.since($0.at) > LeaseRelay.lasts }) ?? true
        else { return false }
        guard let primary = state.primary, let expiry = ledger?.expiry(of: primary.token, state: state) else { return true }
        // A primary that renews in time has more than half of its lease left (DE2).
        return expiry.since(now) > .milliseconds(state.leases.waitMilliseconds / 2)
    }

    /// When this node asks for its lease again; nil when it has none.
    private var renewalAt: ClockStamp? {
        guard state.primary?.memberID == identity.memberID else { return nil }
        return holder.nextRequestAt(terms: state.leases)
    }
}

extension NodeInput {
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
