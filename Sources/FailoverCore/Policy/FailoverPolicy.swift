import ClusterModel

/// What the leader decides: whom to appoint, when, in what order, and why (docs/protocol.md#when-the-primary-is-replaced).
///
/// The decisions depend only on the arguments and on what this value remembers of its own term; a new leader starts with
/// an empty memory and goes on from the committed phase (SW3).
package struct FailoverPolicy: Sendable {
    var memory = PolicyMemory()
    private var upgrades: UpgradeDriver = UpgradeDriver()
    package var settings: PolicySettings

    package init(settings: PolicySettings) { self.settings = settings }

    /// One evaluation; at most one command is proposed, the caller evaluates again when it is applied.
    package mutating func evaluate(_ c: PolicyContext) -> PolicyDecision {
        var d = PolicyDecision()
        memory.observe(c)
        if c.state.operation == nil { memory.explanation = "" }
        memory.secondWriters.evaluate(context: c, decision: &d)
        lowerLeaseIfNeeded(c, &d)
        if let command = upgrades.nextCommand(context: c, settings: settings) { d.propose(command, ["AG27"]) }
        if let operation = c.state.operation {
            if !replaceLostSwitchover(operation, c, &d), !UnloggedStop.abandon(operation: operation, c, &d) { drive(operation, c, &d) }
            if d.command == nil { watchPrimary(during: operation, c, &d) }
        } else if let standby = c.state.standby, standby.endedBy == nil {
            keepFollowing(standby, c, &d)
        } else if !UpgradeStop.keepsPrimaryStopped(in: c.state) {
            watchPrimary(c, &d)
        }
        if d.command == nil { keepOrder(c, &d) }
        // D29: while a writable server is seen elsewhere nobody is appointed.
        if d.splitBrain || memory.secondWriters.isSuspected, case .assignPrimary = d.command {
            d.command = nil
            memory.explanation = "D29: a writable server without the current fencing token was detected; no node is promoted"
        }
        if d.command == nil { d.refusal = memory.explanation }
        return d
    }

    /// A pledge arrived (SE3).
    package mutating func receive(_ pledge: Pledge, now: ClockStamp) {
        memory.receive(pledge, now: now)
    }

    /// A second data node is to be registered while the lease has no end.
    package mutating func requireTimedLease() { memory.wantsTimedLease = true }

    /// Why the running operation waits, for `explain` and the status line.
    package var explanation: String { memory.explanation }

    /// Something is missing or waits, and a decision follows when it has lasted for so long.
    package func countsTime(_ state: ClusterState) -> Bool { memory.countsTime(state) }

    /// DE2 inside a switchover: a primary that is lost before the point of no return is failed over at once.
    private mutating func replaceLostSwitchover(
        _ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision
    ) -> Bool {
        guard operation.kind.stopsPrimary, operation.phase != .promote, operation.phase != .settle,
            let primary = c.state.primary, primary.phase == .serving, c.state.paused == nil
        else { return false }
        let incarnation = c.fresh(primary.node)?.guardStatus?.incarnation
        let isGuardNew = incarnation != nil && incarnation != primary.guardIncarnation
        guard isGuardNew || c.ledger.hasExpired(primary.token, state: c.state, now: c.now) else { return false }
        let name: String = operation.kind == .switchover ? "switchover" : "demotion"
        startFailover(c, &d, ["DE2", "LE8"], "the primary \"\(primary.node)\" was lost during the \(name)")
        return true
    }

    // MARK: Steps of a switchover or demotion

    func advance(
        _ operation: OperationRecord, _ to: OperationRecord.Phase, _ detail: String, _ d: inout PolicyDecision
    ) {
        d.propose(.advanceOperation(id: operation.id, from: operation.phase, to: to, detail: detail), ["D37"])
    }

    func finish(
        _ operation: OperationRecord, _ result: OperationRecord.Result, _ message: String, _ c: PolicyContext,
        _ d: inout PolicyDecision
    ) {
        d.propose(.finishOperation(id: operation.id, result: result, message: message), ["D40"])
    }

    private func lowerLeaseIfNeeded(_ c: PolicyContext, _ d: inout PolicyDecision) {
        guard memory.wantsTimedLease, c.state.leases.mode == .sole, let primary = c.state.primary else { return }
        let lowering = GuardLowering.timed(durationMilliseconds: c.state.leases.durationMilliseconds)
        let status = c.fresh(primary.node)?.guardStatus
        let confirmed = status?.token == primary.token && status?.mode == .timed && status?.lowered.contains(lowering) == true
        if confirmed || primary.released != nil {
            d.propose(.setLeaseMode(.timed, token: primary.token, confirmed: confirmed), ["LE12"])
        } else {
            d.orders[primary.node] = .lower(primary.token, lowering)
        }
    }
}

/// Everything a decision may depend on.
package struct PolicyContext: Sendable {
    package var state: ClusterState
    /// The newest report of every node, this one's included.
    package var reports: [NodeName: TimedReport]
    package var ledger: LeaseLedger
    package var now: ClockStamp
    package var leader: NodeName
    /// Makes operation ids unique: the index the next entry will have.
    package var nextIndex: UInt64
    package var reportMaxAge: Duration
    /// When this leader's daemon started; nil: long ago.
    package var startedAt: ClockStamp?
    /// Milliseconds since 1970, for display (D9) and for the limits of DE12.
    package var wallTime: Int64 = 0
    package init(
        state: ClusterState, reports: [NodeName: TimedReport], ledger: LeaseLedger, now: ClockStamp, leader: NodeName,
        nextIndex: UInt64, reportMaxAge: Duration
    ) {
        self.state = state
        self.reports = reports
        self.ledger = ledger
        self.now = now
        self.leader = leader
        self.nextIndex = nextIndex
        self.reportMaxAge = reportMaxAge
    }

    package func isFresh(_ timed: TimedReport) -> Bool { now.since(timed.at) <= reportMaxAge }
    /// The report of a node, unless it is too old to mean anything (DE7).
    package func fresh(_ node: NodeName?) -> NodeReport? {
        guard let node, let timed = reports[node], isFresh(timed), timed.report.memberID == state.nodes[node]?.memberID
        else { return nil }
        return timed.report
    }

    /// D59: above every number that was assigned, or that a node has seen in the WAL archive.
    var nextTimeline: TimelineID {
        reports.values.compactMap { $0.report.facts?.archivedTimeline }.reduce(state.lastTimeline, max).next
    }
}

/// What one evaluation wants done.
package struct PolicyDecision: Sendable {
    package var command: ClusterCommand?
    /// The rules that made it, for the record (PR8).
    package var rules: [String] = []
    /// Ask every data node to pledge this ballot.
    package var pledgeBallot: FencingToken?
    /// SE19: goes with every request for pledges.
    package var fetch: WALFetch?
    package var orders: [NodeName: NodeOrder] = [:]
    /// With an appointment: why each other node was not chosen (L01).
    package var notChosen: [(node: NodeName, reason: String)] = []
    /// Nothing is done although something is wrong, and why; empty: nothing is wrong.
    package var refusal = ""
    package var splitBrain = false

    package init() {}

    package mutating func propose(_ command: ClusterCommand, _ rules: [String]) {
        guard self.command == nil else { return }
        self.command = command
        self.rules = rules
    }
}
