import ClusterModel
import FailoverCore
import RaftCore

/// The whole brain of one node: Raft, the replicated cluster state, the failover decision, the node agent's next step.
///
/// Synchronous; takes time and randomness as input; never throws, never logs, never awaits. The daemon feeds it facts from
/// the real world, the simulator feeds it invented ones: the glue between Raft and failover is inside.
package struct BastionNode: Sendable {
    package let identity: NodeIdentity
    let startedAt: ClockStamp
    private let electionFollowsLease: Bool
    package internal(set) var raft: RaftNode
    package internal(set) var state = ClusterState()
    package internal(set) var agent = NodeAgent()
    /// Of the agent's last evaluation; only for reports.
    var situation: Situation = .undecided
    package internal(set) var policy: FailoverPolicy
    /// Present while this node leads (LE8).
    package internal(set) var ledger: LeaseLedger?

    // What the shell has reported.
    package internal(set) var guardStatus: GuardStatus?
    package internal(set) var facts: PostgresFacts?
    package internal(set) var pledgedBallot: FencingToken
    var proxyReport: ProxyReport?
    private(set) var offeredAuthority: AuthorityOffer?
    private(set) var offeredSecrets: SecretsOffer?

    // Components: each owns its state, and none knows the node.
    let replay: LogReplay
    var proposals: ProposalTracker = ProposalTracker()
    var reads: ReadTracker = ReadTracker()
    var membershipChanges: MembershipChangeQueue = MembershipChangeQueue()
    var appliedMembership: AppliedMembership
    var snapshots: SnapshotScheduler = SnapshotScheduler()
    var stateMarks: StateMarkTracker = StateMarkTracker()
    var reports: ReportStore
    var reportSchedule: ReportScheduler = ReportScheduler()
    var progressRecorder: ProgressRecorder
    var leaseRenewer: LeaseRenewer
    var leaseRelay: LeaseRelayTracker = LeaseRelayTracker()
    var orderedHold: OrderedHoldTracker
    var shutdown: ShutdownCoordinator
    /// nil without `vip.address`.
    var address: VirtualIPController?
    var actions: ActionTracker = ActionTracker()
    var hooks: HookDispatcher = HookDispatcher()
    var decisions: DecisionTracker = DecisionTracker()
    var planSchedule: PlanScheduler = PlanScheduler()
    var requests: RequestTracker = RequestTracker()
    var olderKeys: IdempotencyArchive = IdempotencyArchive()
    var leadership: LeadershipTracker = LeadershipTracker()
    var publisher: Publisher = Publisher()
    var history: HistoryRecorder = HistoryRecorder()
    var stalls: StallDetector = StallDetector()
    var evaluation: EvaluationScheduler
    var ticks: TickCounter
    var invariants: InvariantChecker

    // Book-keeping of this step and of what is under way.
    private(set) var now: ClockStamp
    /// When the next `tick` is needed if nothing else comes until then.
    package private(set) var wakeAt: ClockStamp
    private(set) var wallTime: Int64 = 0
    var effects: [NodeEffect] = []
    /// The checks of the request that is being carried out.
    var review = ChangeReview()
    /// This value is a copy, made to see what a request would do.
    var isRehearsal = false
    var appliedTerm = Term.zero
    var isRemoved = false

    package init(
        identity: NodeIdentity, durable: DurableState, settings: NodeSettings, pledgedBallot: FencingToken, seed: UInt64,
        now: ClockStamp, progress: MemberProgress = MemberProgress()
    ) throws {
        progressRecorder = ProgressRecorder(stored: progress)
        reports = ReportStore(localNode: identity.name)
        self.identity = identity
        self.pledgedBallot = pledgedBallot
        self.now = now
        startedAt = now
        electionFollowsLease = settings.electionFollowsLease
        invariants = InvariantChecker(isEnabled: settings.checksInvariants)
        ticks = TickCounter(now: now)
        evaluation = EvaluationScheduler(now: now)
        wakeAt = now.advanced(by: EvaluationScheduler.busyInterval)
        raft = RaftNode(
            id: ServerID(rawValue: identity.memberID.rawValue), settings: settings.raft, durable: durable,
            initialMembership: Membership(), seed: seed)
        replay = LogReplay(target: raft.lastIndex, entries: durable.entries)
        appliedMembership = AppliedMembership(
            index: durable.snapshot?.index ?? .zero, membership: durable.snapshot?.membership ?? Membership())
        policy = FailoverPolicy(settings: settings.policy)
        leaseRenewer = LeaseRenewer(member: identity.memberID, daemon: identity.daemon)
        orderedHold = OrderedHoldTracker(member: identity.memberID)
        shutdown = ShutdownCoordinator(member: identity.memberID)
        address = settings.virtualAddress.map(VirtualIPController.init)
        if let snapshot = durable.snapshot { try restore(from: snapshot) }
    }

    /// The log of a new cluster: one voter, this member (K06). Written before the first start.
    package static func bootstrapBatch(member: MemberID) -> PersistBatch {
        let membership = Membership(voters: [ServerID(rawValue: member.rawValue)])
        let entry = LogEntry(index: LogIndex(1), term: Term(1), kind: .membership, payload: membership.encoded())
        return PersistBatch(number: 1, hardState: HardState(term: Term(1)), entries: [entry])
    }

    /// One step: what happened in, what is to be done out, in order. It is `take`, then `think`.
    package mutating func step(_ input: NodeInput, now: ClockStamp, wallTime: Int64) -> [NodeEffect] {
        take([input], now: now, wallTime: wallTime) + think()
    }

    /// The first half of a step: consensus, the lease and the virtual address. What they want done waits for no decision, and
    /// several changes that were asked for at the same time become one write and one message to each member.
    ///
    /// - Parameters:
    ///   - now: Read after the input was received and before this call (LE2).
    ///   - wallTime: Milliseconds since 1970; display only (D9).
    package mutating func take(_ inputs: [NodeInput], now: ClockStamp, wallTime: Int64) -> [NodeEffect] {
        self.now = now
        self.wallTime = wallTime
        effects.removeAll(keepingCapacity: true)
        passTime()
        takeUpEarlyRequests()
        evaluation.classify(inputs)
        for input in inputs {
            if !evaluation.hasPendingChange, input.isNews(knownFacts: facts, guardStatus: guardStatus) { evaluation.recordChange() }
            handle(input)
        }
        drainRaft()
        if isRemoved { return effects }
        renewLease()
        holdAddress()
        drainRaft()
        checkInvariants()
        return effects
    }

    /// The second half of a step: agent, policy and routing, when there is something new for them.
    package mutating func think() -> [NodeEffect] {
        effects.removeAll(keepingCapacity: true)
        if isRemoved { return [] }
        if evaluation.isDue(at: now) {
            runAgent(isTick: evaluation.begin())
            lead()
            drainRaft()
            report()
            recordProgress()
            publish()
            callHooks()
            if replay.isComplete(raft: raft) { emit(ArchiveNews(context: agentContext).map(NodeEffect.archiveNews)) }
            noteThought()
            checkInvariants()
        }
        wakeAt = nextWake
        return effects
    }

    private mutating func handle(_ input: NodeInput) {
        switch input {
        case .tick: break
        case .message(let from, let message): receive(message, from: from)
        case .persisted(let number):
            stalls.recordPersisted(through: number)
            raft.persisted(through: number)
        case .observed(let facts):
            self.facts = guardStatus?.discountSuspension(in: facts, now: now) ?? facts
            stalls.recordCheck(now: now)
        case .guardReported(let report): guardReported(report)
        case .guardLost: guardStatus = nil
        case .addressReported(let status): address?.record(status, effects: &effects)
        case .proxyReported(let report): proxyReport = report
        case .authorityOffered(let offer): offeredAuthority = offer
        case .secretsOffered(let offer): offeredSecrets = offer
        case .hookAnswered(let token, let refusal): hooks.recordAnswer(token: token, refusal: refusal)
        case .effectFinished(let id, let outcome):
            guard let action = actions.finish(id: id) else { return }
            agent.finished(action, outcome, now: now)
            AgentEvents.logOutcome(of: action, outcome: outcome, effects: &effects)
        case .jobProgressed(let progress):
            for failed in agent.progressed(progress) { log(.warning, "agent.copy_method_failed", failed) }
        case .pledgePersisted(let ballot): pledgedBallot = max(pledgedBallot, ballot)
        case .request(let id, let request, let metadata, let peer):
            arrived(ArrivedRequest(id: id, request: request, metadata: metadata, peer: peer))
        case .read(let id): raft.read(context: reads.register(requestID: id))
        case .stop: beginStop()
        case .restart(let milliseconds): beginStop(holding: milliseconds)
        case .machineStops: beginMachineStop()
        case .settingsChanged(let settings): policy.settings = settings
        case .stateDigested(let mark): stateMarks.record(mark)
        case .stateEncoded(let index, let data): stateEncoded(data, at: LogIndex(index))
        case .awaitArchive(let id): stateMarks.awaitArchive(id: id)
        case .archiveNow(let id): handOutState(id, at: raft.appliedIndex)
        }
    }

    /// Raft counts ticks of 10 ms of raw time.
    private mutating func passTime() {
        let lease: Duration = .milliseconds(state.leases.durationMilliseconds)
        stalls.recordWakeUp(scheduledAt: wakeAt, lease: lease, now: now)
        wakeAt = now.advanced(by: EvaluationScheduler.busyInterval)
        if electionFollowsLease { raft.settings.follow(lease: lease) }
        raft.settings.prefersNotToLead = state.primary?.memberID == identity.memberID  // RA17
        let elapsed: Int = ticks.advance(to: now)
        if elapsed > 0 { raft.tick(elapsed) }
    }

    private mutating func guardReported(_ report: GuardReport) {
        // What SQL said of a server that has ended since says nothing of the next one.
        if guardStatus?.postmasterPID != report.status.postmasterPID { facts?.server = nil }
        GuardEvents.log(report: report, after: guardStatus, effects: &effects)
        guardStatus = report.status
        if report.status.isSuspended { facts = facts.map { report.status.discountSuspension(in: $0, now: now) } }
    }

    private mutating func checkInvariants() {
        guard invariants.isDue, !isRemoved else { return }
        var broken: String? = InvariantChecker.brokenInvariant(
            raft: raft, ledger: ledger, state: state, unanswered: proposals.awaitingReplyCount, membershipIndex: appliedMembership.index)
        for effect in effects where broken == nil {
            broken = InvariantChecker.brokenInvariant(effect: effect, state: state, member: identity.memberID, pledgedBallot: pledgedBallot)
        }
        if let broken { effects.append(invariants.halt(broken: broken)) }
    }

    mutating func log(_ level: NodeEvent.Level, _ name: String, _ message: String, _ fields: [String: String] = [:]) {
        effects.log(level, name, message, fields)
    }

    mutating func emit(_ effect: NodeEffect?) {
        if let effect { effects.append(effect) }
    }
}

package struct NodeSettings: Sendable, Hashable {
    static let tickNanoseconds: Int64 = 10_000_000
    package var raft = RaftSettings()
    /// The election timeout is that of `LeaseTimes`, not the one in `raft`.
    package var electionFollowsLease = true
    package var policy = PolicySettings()
    /// nil: none is configured.
    package var virtualAddress: VirtualAddressSettings?
    /// See `InvariantChecker`.
    package var checksInvariants = true
    package init() {}
}

extension RaftSettings {
    mutating func follow(lease: Duration) {
        let ticks = Int(LeaseTimes.electionTimeout(lease).inNanoseconds / NodeSettings.tickNanoseconds)
        (electionTicks, electionSpread, checkQuorumTicks, voteRetryTicks) = (ticks, ticks / 5, max(100, ticks), heartbeatTicks)
    }
}

extension NodeInput {
    var isTick: Bool { if case .tick = self { true } else { false } }
}
