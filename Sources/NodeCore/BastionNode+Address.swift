import ClusterModel
import FailoverCore
import RaftCore

/// Connects the virtual IP to Raft: its rounds, and leadership transfers that wait for its removal.
extension BastionNode {
    /// Decides anew; called in every step, before the agent acts.
    mutating func holdAddress() {
        guard address != nil else { return }
        let isReady: Bool = isReadyLeader
        if let due = address?.finishHandOverIfDue(isLeader: raft.role == .leader, isReady: isReady, now: now) {
            transferNow(to: due.handOver.target, reply: due.handOver.reply, tells: due.notifiesSuccessor)
        }
        address?.takeBackIfTransferFailed(raft: &raft)
        if isReady, address?.isRoundDue(at: now) == true {
            let context: UInt64 = reads.allocateContext()
            address?.beginRound(context: context, now: now)
            raft.read(context: context)
        }
        if address?.followsLeader == true {
            address?.claimAsLeader(
                isReady: isReady, isTransferring: raft.isTransferring, isRestoring: state.barrier != nil, now: now, effects: &effects)
            return
        }
        // VI2: what a restart hold left on the interface is not touched before guard and state say whose it is. The lifetime it
        // was given ends before anybody else may take it, and the lease is not released meanwhile.
        if address?.mayBeInherited == true, guardStatus == nil || !replay.isComplete(raft: raft) { return }
        let context: AgentContext = agentContext
        address?.claimAsPrimary(context: context, effects: &effects)
    }

    /// RA8 with VI1: the address is removed first, and the successor is told, so that it need not wait.
    ///
    /// - Parameter reply: The request to be answered with the outcome.
    /// - Returns: Whether a transfer begins.
    @discardableResult
    mutating func handOver(to target: ServerID?, reply: UInt64? = nil) -> Bool {
        guard raft.role == .leader, !raft.isTransferring, address?.followsLeader == true else {
            return transferNow(to: target, reply: reply, tells: false)
        }
        guard address?.isHandingOver == false else {
            if let reply { refuse(reply, ProposalRefusal.transferring.asError(leader: leaderName)) }
            return false
        }
        address?.beginHandOver(to: target, reply: reply, now: now, effects: &effects)
        return true
    }

    @discardableResult
    private mutating func transferNow(to target: ServerID?, reply: UInt64?, tells: Bool) -> Bool {
        switch raft.transferLeadership(to: target) {
        case .success(let server):
            let member = MemberID(rawValue: server.rawValue)
            if tells {
                address?.giveUp(lastIndex: raft.lastIndex)
                // Sent before `TimeoutNow`, on the same connection.
                send(.addressGivenUp(term: raft.term.rawValue, index: raft.lastIndex.rawValue), to: member)
            }
            if let reply {
                let name = state.node(member)?.name.rawValue ?? "another voter"
                effects.append(.reply(id: reply, .success(ClusterReply(summary: "Raft leadership moves to \(name)"))))
            }
            return true
        case .failure(let refusal):
            if let reply {
                refuse(
                    reply,
                    .refusal(
                        "peer.caught_up", "cannot transfer Raft leadership: \(refusal)", "wait until a voter has caught up"))
            }
            return false
        }
    }
}
