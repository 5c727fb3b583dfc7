import ClusterModel
import FailoverCore
import RaftCore

/// When this node has to think. Most of its time nothing happens: heartbeats come, leases are renewed, and every fact is the one
/// that was known before. Then agent, policy and routing are asked seldom; whatever changes is looked at in the step that brings it.
extension BastionNode {
    private static let patience = Duration.milliseconds(50)

    /// Agent, policy and routing have run and have no pending work.
    package var isCalm: Bool { evaluation.isCalm }

    /// When something has to be done without any other input.
    var nextWake: ClockStamp {
        guard isCalm, !evaluation.hasPendingChange else {
            let closely = now.advanced(by: EvaluationScheduler.busyInterval)
            return leaseEnd.flatMap { $0.raw > now.raw && $0.raw < closely.raw ? $0 : nil } ?? closely
        }
        let election = ticks.deadline(afterTicks: Int64(raft.ticksUntilDue))
        // The virtual address is renewed with each step (VI1).
        let address = self.address == nil ? nil : now.advanced(by: .milliseconds(100))
        // Most of the time something else wakes this node until then, and it thinks in the same step.
        let thought = evaluation.dueAt.advanced(by: BastionNode.patience)
        let renewalAt: ClockStamp? = leaseRenewer.nextRequestAt(state: state)
        return [thought, election, renewalAt, address].compactMap { $0 }.min { $0.raw < $1.raw } ?? thought
    }

    /// LE8: nobody writes until this has passed, so it is not missed by a moment.
    private var leaseEnd: ClockStamp? {
        guard let ledger, let primary = state.primary, primary.released == nil else { return nil }
        return ledger.expiry(of: primary.token, state: state)
    }

    /// After agent, policy and routing were asked.
    mutating func noteThought() {
        let isCalm: Bool = findsCalm
        let broadcastAt: ClockStamp? = raft.role == .leader ? reportSchedule.broadcastAt : nil
        evaluation.finish(isCalm: isCalm, reportTimes: [reportSchedule.reportedAt, broadcastAt], now: now)
    }

    /// Nothing is under way, nothing is missing, and everybody says so.
    private var findsCalm: Bool {
        isIdle && raft.isSteady && raft.membership.learners.isEmpty && CalmCheck.isSettled(state: state)
            && CalmCheck.isServing(state: state, reports: reports, isLeader: raft.role == .leader, now: now)
            && (raft.role == .leader ? isLeadingCalmly : CalmCheck.isLeaderCalm(reports: reports, term: raft.term, now: now))
    }

    private var isIdle: Bool {
        !shutdown.isStopping && orderedHold.isIdle && actions.isIdle && !stalls.hasPendingWrite && proposals.isIdle
            && membershipChanges.isEmpty && !requests.hasDeferred && !stateMarks.isAwaitingArchive
            && raft.appliedIndex == raft.lastIndex && publisher.observeInterval ?? .seconds(1) == .seconds(1)
    }

    private var isLeadingCalmly: Bool {
        isReadyLeader && decisions.isIdle && !reportSchedule.isBroadcastRequested && !policy.countsTime(state)
            && stalls.allowsPolicy(at: now) && leaseRelay.isIdle(at: now)
            && CalmCheck.isLeaseRenewed(state: state, ledger: ledger, now: now)
    }
}
