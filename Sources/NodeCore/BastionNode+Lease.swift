import ClusterModel
import FailoverCore
import RaftCore

/// LE3 to LE7, PR6: carries leases and restart holds between the primary, the leader's ledger and the guard.
extension BastionNode {
    /// This node asks for, or renews, its lease when it is due.
    mutating func renewLease() {
        guard !shutdown.isDone, let request = leaseRenewer.requestIfDue(state: state, guardStatus: guardStatus, now: now) else { return }
        sendToLeader(.leaseRequest(request, relayed: false))
        guard leaseRenewer.needsRelay(guardStatus: guardStatus, knowsLeader: raft.leader != nil, now: now) else { return }
        for member in otherMembers where member.rawValue != raft.leader?.rawValue {
            send(.leaseRequest(request, relayed: true), to: member)
        }
    }

    /// LE6, on the leader; others pass a relayed request on once.
    mutating func accept(_ request: LeaseRequest, from: MemberID) {
        guard raft.role == .leader else {
            deny(request, .notLeader)
            return
        }
        guard isReadyLeader, ledger != nil else {
            deny(request, .notReady)
            return
        }
        if from != request.memberID, from != identity.memberID { leaseRelay.record(holder: request.memberID, through: from, now: now) }
        let context: UInt64 = reads.allocateContext()
        let refusal = ledger?.accept(request, from: request.memberID, context: context, state: state, now: now)
        if let reason = refusal {
            deny(request, reason)
            return
        }
        leaseRelay.recordAccepted(request)
        raft.read(context: context)  // LE7: a round begun after acceptance
    }

    private mutating func deny(_ request: LeaseRequest, _ reason: LeaseDenialReason) {
        let denial = LeaseDenial(daemon: request.daemon, sequence: request.sequence, reason: reason)
        answer(.leaseDenial(denial), to: request.memberID)
    }

    mutating func finishLease(context: UInt64, confirmed: Bool) {
        let mayGrant = confirmed && isReadyLeader
        guard let (to, result) = ledger?.finish(context: context, confirmed: mayGrant, state: state) else { return }
        switch result {
        case .success(let grant):
            answer(.leaseGrant(grant), to: to)
            // The way that a renewal took is open for its grant, the direct one may not be.
            if let relay = leaseRelay.member(reaching: to, now: now) { send(.leaseGrant(grant), to: relay) }
        case .failure(let refused): answer(.leaseDenial(refused.denial), to: to)
        }
    }

    private mutating func answer(_ message: NodeMessage, to member: MemberID) {
        if member == identity.memberID { receive(.node(message), from: member) } else { send(message, to: member) }
    }

    /// A grant for another node's daemon is passed on once, to the primary that it is for, which judges it (LE3).
    mutating func received(_ grant: LeaseGrant, from: MemberID) {
        if grant.daemon == identity.daemon {
            let isFromLeader = from.rawValue == raft.leader?.rawValue
            leaseRenewer.accept(grant, isFromLeader: isFromLeader, state: state, guardStatus: guardStatus, now: now, effects: &effects)
        } else if let primary = state.primary, primary.token == grant.token, primary.memberID != from {
            send(.leaseGrant(grant), to: primary.memberID)
        }
    }

    // MARK: Restart holds and shutdown

    /// SIGTERM: hand leadership over and take a restart hold, so that the running server outlives this daemon.
    ///
    /// - Parameter holding: How long the hold lasts; nil: as configured. One that is in force is never made shorter.
    mutating func beginStop(holding: Int64? = nil) {
        let milliseconds: Int64 = max(holding ?? policy.settings.restartHoldMilliseconds, state.hold?.durationMilliseconds ?? 0)
        if shutdown.beginDaemonStop(holdID: newHoldID, holdMilliseconds: milliseconds, now: now) { announceStop() }
    }

    mutating func beginMachineStop() {
        if shutdown.beginMachineStop(holdID: newHoldID, now: now) { announceStop() }
    }

    private mutating func announceStop() {
        reportSchedule.requestReport()
        if raft.role == .leader { handOver(to: nil) }
    }

    mutating func goOnStopping() {
        guard shutdown.isStopping else { return }
        let request: HoldRequest? = shutdown.advance(observed: observed, guardStatus: guardStatus, effects: &effects)
        if let request { askForHold(request) }
    }

    mutating func takeHold(seconds: Double, id: UInt64, metadata m: RequestMetadata) {
        guard seconds >= 1, seconds <= 600 else {
            let error: BastionError = BastionError(
                .invalidRequest, "invalid duration of a restart hold", detail: "\(seconds) s", hint: "use 1 to 600 seconds")
            return answer(id: id, .failure(error))
        }
        let milliseconds = Int64(seconds * 1000)
        let result: Result<ClusterReply, BastionError>? = orderedHold.begin(
            milliseconds: milliseconds, holdID: newHoldID, replyID: id, guardStatus: guardStatus, observed: observed)
        if let result { return answer(id: id, result) }
        log(
            .info, "hold.asked", "takes a restart hold of \(milliseconds / 1000) s",
            ["request_id": m.requestID.rawValue, "actor": m.actor, "reason": m.reason ?? ""])
        goOnTakingHold()
    }

    mutating func goOnTakingHold() {
        switch orderedHold.advance(state: state, guardStatus: guardStatus, now: now) {
        case .ask(let request): askForHold(request)
        case .answer(let id, let result): answer(id: id, result)
        case nil: break
        }
    }

    private var newHoldID: UInt64 { UInt64(bitPattern: now.raw) ^ UInt64(truncatingIfNeeded: identity.daemon.rawValue) }

    private mutating func askForHold(_ hold: HoldRequest) {
        guard let status = guardStatus, let token = status.token else { return }
        sendToLeader(
            .holdRequest(id: hold.id, token, status.incarnation, milliseconds: hold.milliseconds, isOrdered: hold.isOrdered ? true : nil))
    }

    mutating func holdRequested(
        id: UInt64, _ token: FencingToken, _ incarnation: GuardIncarnation, _ milliseconds: Int64, isOrdered: Bool,
        from: MemberID
    ) {
        guard isReadyLeader, let primary = state.primary, primary.memberID == from, primary.token == token else { return }
        if state.hold?.id == id {
            answer(.holdGranted(id: id, token), to: from)
            return
        }
        // No hold is granted during an operation, and one that only waits for late replicas may outlast the daemon's stop.
        if let operation = state.operation, operation.phase == .settle {
            let message = "\(primary.node) is the primary (timeline \(primary.timeline))"
            propose(.finishOperation(id: operation.id, result: .succeeded, message: message), rules: ["SE10"])
        }
        let record = HoldRecord(
            id: id, token: token, guardIncarnation: incarnation, durationMilliseconds: milliseconds,
            reason: isOrdered ? "an operator's hold on \(primary.node)" : "restart of the daemon on \(primary.node)",
            isOrdered: isOrdered ? true : nil, since: wallTime)
        ledger?.noteHold(token, now: now)
        if !isOrdered { reports.markStopping(primary.node) }  // it is; its next report says so as well
        propose(.setHold(record), rules: ["LE12"])
    }

    mutating func holdGranted(id: UInt64, _ token: FencingToken) {
        let order: GuardOrder? =
            orderedHold.guardOrder(forGrantedHold: id, token: token) ?? shutdown.recordHoldGranted(id: id, token: token)
        emit(order.map(NodeEffect.orderGuard))
    }
}
