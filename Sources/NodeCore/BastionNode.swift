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
    package internal(set) var policy: FailoverPolicy
    var holder: LeaseHolder
    /// Present while this node leads (LE8).
    package internal(set) var ledger: LeaseLedger?

    // What this node knows of itself.
    package internal(set) var guardStatus: GuardStatus?
    package internal(set) var facts: PostgresFacts?
    package internal(set) var pledgedBallot: FencingToken
    var provenPeers: [MemberID] = []
    var progressRecorder: ProgressRecorder
    let loggedMembers: LoggedMembers

    // Components: each owns its state, and none knows the node.
    var proposals: ProposalTracker = ProposalTracker()
    var reads: ReadTracker = ReadTracker()
    var membershipChanges: MembershipChangeQueue = MembershipChangeQueue()
    var appliedMembership: AppliedMembership
    var snapshots: SnapshotScheduler = SnapshotScheduler()
    var stateMarks: StateMarkTracker = StateMarkTracker()
    var reports: ReportStore
    var reportSchedule: ReportScheduler = ReportScheduler()
    var publisher: Publisher = Publisher()
    var actions: ActionTracker = ActionTracker()
    var promotionGate: PromotionGate = PromotionGate()
    var planSchedule: PlanScheduler = PlanScheduler()
    var requests: RequestTracker = RequestTracker()
    var refusals: RefusalThrottle = RefusalThrottle()
    var leadership: LeadershipTracker = LeadershipTracker()
    var stalls: StallDetector = StallDetector()
    var evaluation: EvaluationScheduler
    var ticks: TickCounter

    // Book-keeping of this step and of what is under way.
    var now: ClockStamp
    /// When the next `tick` is needed if nothing else comes until then.
    package private(set) var wakeAt: ClockStamp
    var wallTime: Int64 = 0
    var effects: [NodeEffect] = []
    /// The checks of the request that is being carried out.
    var review = ChangeReview()
    /// This value is a copy, made to see what a request would do.
    var isRehearsal = false
    var appliedTerm = Term.zero
    var hookWatch = HookWatch()
    var decision = PolicyDecision()
    var ordersInForce: [NodeName: NodeOrder] = [:]
    var offeredAuthority: AuthorityOffer?
    var leaseRelay: LeaseRelay?
    var stopping: Stopping?
    var orderedHold: OrderedHold?
    var wasSplitBrain = false
    var isRemoved = false
    let checksInvariants: Bool
    /// One of its invariants is broken, and it said so.
    var isContradicted = false
    /// VI1; nil without `vip.address`.
    var address: AddressDuty?
    /// nil before the first step.
    var history: ClusterHistory?
    /// RA14: the end of the log at the start; before it is applied again the state is that of an old snapshot.
    let replayTarget: LogIndex

    package init(
        identity: NodeIdentity, durable: DurableState, settings: NodeSettings, pledgedBallot: FencingToken, seed: UInt64,
        now: ClockStamp, progress: MemberProgress = MemberProgress()
    ) throws {
        progressRecorder = ProgressRecorder(stored: progress)
        loggedMembers = LoggedMembers(entries: durable.entries)
        reports = ReportStore(localNode: identity.name)
        self.identity = identity
        self.pledgedBallot = pledgedBallot
        self.now = now
        startedAt = now
        electionFollowsLease = settings.electionFollowsLease
        checksInvariants = settings.checksInvariants
        ticks = TickCounter(now: now)
        evaluation = EvaluationScheduler(now: now)
        wakeAt = now.advanced(by: EvaluationScheduler.busyInterval)
        raft = RaftNode(
            id: ServerID(rawValue: identity.memberID.rawValue), settings: settings.raft, durable: durable,
            initialMembership: Membership(), seed: seed)
        replayTarget = raft.lastIndex
        appliedMembership = AppliedMembership(
            index: durable.snapshot?.index ?? .zero, membership: durable.snapshot?.membership ?? Membership())
        policy = FailoverPolicy(settings: settings.policy)
        holder = LeaseHolder(daemon: identity.daemon)
        address = settings.virtualAddress.map(AddressDuty.init)
        if let snapshot = durable.snapshot {
            state = try StateCodec.decode(ClusterState.self, snapshot.data)
            appliedTerm = snapshot.term
        }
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
            if !evaluation.hasPendingChange, isNews(input) { evaluation.recordChange() }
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
            route()
            callHooks()
            remember()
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
        case .observed(let facts): self.facts = facts
        case .guardReported(let report): guardReported(report)
        case .guardLost: guardStatus = nil
        case .addressReported(let status): addressReported(status)
        case .peersProven(let members): provenPeers = members.sorted()
        case .authorityOffered(let offer): offeredAuthority = offer
        case .hookAnswered(let token, let refusal): promotionGate.resolve(token: token, refusal: refusal)
        case .effectFinished(let id, let outcome):
            guard let action = actions.finish(id: id) else { return }
            agent.finished(action, outcome, now: now)
            logOutcome(action, outcome)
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
        guardStatus = report.status
        switch report {
        case .status: break
        case .refused(let rule, let reason, _):
            log(.warning, "guard.refused", "the guard refused an order: \(reason)", ["rule": rule])
        }
    }

    private mutating func logOutcome(_ action: PostgresAction, _ outcome: PostgresOutcome) {
        if case .recovered(let point) = outcome { log(.info, "agent.recovered", point.summary) }
        guard case .failed(let error) = outcome else { return }
        log(
            .warning, "agent.action_failed", error.message, ["action": action.name, "detail": error.detail ?? "", "hint": error.hint ?? ""])
    }

    mutating func log(
        _ level: NodeEvent.Level = .info, _ name: String, _ message: String, _ fields: [String: String] = [:]
    ) {
        effects.append(.log(NodeEvent(level, name, message, fields)))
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
    /// BastionNode+Invariants.swift.
    package var checksInvariants = true
    package init() {}
}

extension RaftSettings {
    mutating func follow(lease: Duration) {
        let ticks = Int(LeaseTimes.electionTimeout(lease).inNanoseconds / NodeSettings.tickNanoseconds)
        (electionTicks, electionSpread, checkQuorumTicks) = (ticks, ticks / 5, max(100, ticks))
    }
}

extension NodeInput {
    var isTick: Bool { if case .tick = self { true } else { false } }
}

extension PostgresAction {
    /// The case's name, for logs.
    package var name: String {
        switch self {
        case .initialize: "initialize"
        case .recover: "recover"
        case .prepareStandby: "prepare_standby"
        case .prepareInPlaceStart: "prepare_in_place_start"
        case .applySettings: "apply_settings"
        case .ensureRoles: "ensure_roles"
        case .ensureSlots: "ensure_slots"
        case .carrySlots: "carry_slots"
        case .copySlots: "copy_slots"
        case .dropCopies: "drop_copies"
        case .advanceSlots: "advance_slots"
        case .leaveGap: "leave_gap"
        case .keepSlots: "keep_slots"
        case .moveSlots: "move_slots"
        case .stopReceiver: "stop_receiver"
        case .proveSynchronousWait: "prove_synchronous_wait"
        case .freeReplay: "free_replay"
        case .awaitPromotion: "await_promotion"
        case .checkpoint: "checkpoint"
        case .reserveTimeline: "reserve_timeline"
        case .inspectStopped: "inspect_stopped"
        case .clone: "clone"
        case .rewind: "rewind"
        case .finishRejoin: "finish_rejoin"
        case .quarantine: "quarantine"
        }
    }
}
