import ClusterModel
import FailoverCore
import RaftCore

/// The membership changes that this leader has accepted. Additions and removals each proceed one at a time, in order of arrival.
struct MembershipChangeQueue: Sendable {
    /// What a change needs beyond Raft's own membership entries, which the queue appends itself.
    enum Step {
        case requireTimedLease
        /// The caller reports the entry's index with `recordAddProposal`.
        case register(PendingAdd)
        case unregisterPredecessor(NodeRecord, of: PendingAdd)
        case added(PendingAdd)
        /// The caller reports the entry's index with `recordRemovalProposal`.
        case unregister(PendingRemoval)
        /// Leadership moves away first; the new leader takes the repeated request.
        case leaveLeadership(PendingRemoval)
        case answer(id: UInt64, Result<ClusterReply, BastionError>)
    }

    /// Limit: counted from the request's arrival.
    private static let timeout: Duration = .seconds(30)

    private var adds: [PendingAdd] = []
    private var removals: [PendingRemoval] = []
    /// The latest entry of this leader that raises the feature level.
    private var levelRaise: LogIndex?

    var hasPendingAdds: Bool { !adds.isEmpty }
    var isEmpty: Bool { adds.isEmpty && removals.isEmpty }

    mutating func enqueue(_ add: PendingAdd) { adds.append(add) }
    mutating func enqueue(_ removal: PendingRemoval) { removals.append(removal) }

    mutating func recordAddProposal(at index: LogIndex?) { adds[0].proposed = index }
    mutating func recordRemovalProposal(at index: LogIndex?) { removals[0].proposed = index }

    mutating func recordLevelRaise(at index: LogIndex) { levelRaise = index }

    /// RA20: a peer is admitted by the applied feature level, so an addition and a higher level exclude each other.
    var refusalOfLevelRaise: BastionError? {
        adds.first.map { BastionError(.unavailable, "node \"\($0.record.name)\" is being added", hint: "retry when that has finished") }
    }

    func refusalOfAdd(appliedIndex: LogIndex) -> BastionError? {
        guard let levelRaise, levelRaise > appliedIndex else { return nil }
        return BastionError(.unavailable, "the feature level is being raised", hint: "retry in a second")
    }

    /// - Returns: The IDs of the unanswered requests, additions first.
    mutating func removeAll() -> [UInt64] {
        let requests: [UInt64] = adds.map(\.id) + removals.map(\.id)
        adds = []
        removals = []
        levelRaise = nil
        return requests
    }

    mutating func advanceAdd(state: ClusterState, raft: inout RaftNode, now: ClockStamp) -> Step? {
        guard let add = adds.first else { return nil }
        guard now.since(add.since) <= Self.timeout else {
            adds.removeFirst()
            let message: String = "adding \"\(add.record.name)\" did not finish in 30 s"
            return .answer(id: add.id, .failure(BastionError(.timeout, message, hint: "see `pgbastion peer list`")))
        }
        let server = ServerID(rawValue: add.record.memberID.rawValue)
        let known: NodeRecord? = state.nodes[add.record.name]
        let mayPropose: Bool = add.proposed.map { $0 <= raft.appliedIndex } ?? true
        if let old = add.replaces {
            // P16: the old member ID of a wiped node leaves first, so that its vote and log cannot count twice.
            if state.nodes[old.name]?.memberID == old.memberID { return mayPropose ? .unregisterPredecessor(old, of: add) : nil }
            let oldServer = ServerID(rawValue: old.memberID.rawValue)
            if raft.membership.contains(oldServer) {
                _ = raft.changeMembership(.remove(oldServer))
            } else {
                adds[0].replaces = nil
                adds[0].proposed = nil
            }
        } else if known?.memberID != add.record.memberID || known?.host != add.record.host || known?.raftPort != add.record.raftPort {
            if add.record.kind == .data, state.leases.mode == .sole, !state.dataNodes.isEmpty { return .requireTimedLease }
            if mayPropose { return .register(add) }
        } else if !raft.membership.contains(server) {
            _ = raft.changeMembership(.addLearner(server))
        } else if raft.commitIndex >= raft.lastMembershipIndex {
            return .added(adds.removeFirst())
        }
        return nil
    }

    mutating func advanceRemoval(state: ClusterState, raft: inout RaftNode, now: ClockStamp) -> Step? {
        guard let removal = removals.first else { return nil }
        guard now.since(removal.since) <= Self.timeout else {
            let message: String = "removing \"\(removal.record.name)\" did not finish in 30 s"
            return finishRemoval(.failure(BastionError(.timeout, message, hint: "see `pgbastion peer list`")))
        }
        let server = ServerID(rawValue: removal.record.memberID.rawValue)
        if server == raft.id, raft.membership.voters.count > 1 { return .leaveLeadership(removals.removeFirst()) }
        if state.nodes[removal.record.name]?.memberID == removal.record.memberID {
            guard let proposed = removal.proposed else { return .unregister(removal) }
            guard proposed <= raft.appliedIndex else { return nil }
            return finishRemoval(
                .failure(.refusal("node.removable", "\"\(removal.record.name)\" cannot be removed now", "see `pgbastion status`")))
        } else if raft.membership.contains(server) {
            _ = raft.changeMembership(.remove(server))
        } else if raft.commitIndex >= raft.lastMembershipIndex {
            return finishRemoval(.success(ClusterReply(summary: "peer removed")))
        }
        return nil
    }

    private mutating func finishRemoval(_ result: Result<ClusterReply, BastionError>) -> Step {
        .answer(id: removals.removeFirst().id, result)
    }

    /// The replicated state says who belongs, so a change that an earlier leader left half done is completed.
    ///
    /// - Returns: Whether this leader was removed itself and must hand over.
    func reconcile(state: ClusterState, raft: inout RaftNode) -> Bool {
        guard isEmpty, raft.commitIndex >= raft.lastMembershipIndex else { return false }
        if let node = state.memberNodes.first(where: { !raft.membership.contains(ServerID(rawValue: $0.memberID.rawValue)) }) {
            _ = raft.changeMembership(.addLearner(ServerID(rawValue: node.memberID.rawValue)))
        } else if let gone = raft.membership.members.first(where: { state.tombstones.contains(MemberID(rawValue: $0.rawValue)) }) {
            if gone == raft.id { return true }
            _ = raft.changeMembership(.remove(gone))
        }
        return false
    }

    /// RA9: a learner that has caught up becomes a voter.
    static func promoteLearner(state: ClusterState, raft: inout RaftNode, effects: inout [NodeEffect]) {
        guard raft.membership.voters.count < ClusterState.Caps.voters else { return }
        for (server, progress) in raft.progress.sorted(by: { $0.key < $1.key }) where progress.isLearner && progress.isCaughtUp {
            guard let node = state.node(MemberID(rawValue: server.rawValue)), !node.learnerOnly else { continue }
            if case .success = raft.changeMembership(.addVoter(server)) {
                effects.log(.info, "membership.promoted", "\(node.name) caught up and becomes a voter", ["node": node.name.rawValue])
                return
            }
        }
    }
}

struct PendingAdd: Sendable {
    var id: UInt64
    var record: NodeRecord
    var trace: RequestID
    var actor: String
    /// The wiped predecessor of the same name, to be removed first (P16).
    var replaces: NodeRecord?
    var proposed: LogIndex?
    var since: ClockStamp
}

struct PendingRemoval: Sendable {
    var id: UInt64
    var record: NodeRecord
    var trace: RequestID
    var actor: String
    var proposed: LogIndex?
    var since: ClockStamp
}
