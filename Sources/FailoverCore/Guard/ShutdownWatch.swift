import ClusterModel

/// The children of a postmaster that was told to stop, at one moment.
package struct ShutdownSurvey: Sendable {
    package enum Checkpointer: Sendable {
        /// It waits for WAL senders, or is done.
        case idle
        /// It waits for a processor or a disk, or was stopped.
        case busy
        /// It has written or exited since the previous survey.
        case writing
    }

    package var childCount: Int
    /// Of many backends, some suffice. The other fields may then be incomplete too.
    package var backends: [Int32] = []
    /// WAL senders, and connections that have not logged in.
    package var connections: [Int32] = []
    package var archiver: Int32?
    package var checkpointer: Checkpointer = .idle
    /// What checkpointer and backends have read and written so far, if they have advanced since this was last set.
    package var bytes: UInt64?

    package init(childCount: Int) { self.childCount = childCount }

    /// No process is left that could serve a client, and a postmaster that is stopping admits none.
    package var isDrained: Bool { backends.isEmpty && connections.isEmpty }
}

/// SW1: follows one fast shutdown, tells progress from a stall, and ends what holds it up.
///
/// PostgreSQL waits first for its backends, then for logical WAL senders and those whose socket is full. It then writes the shutdown
/// checkpoint, and waits for the other WAL senders and the archiver.
/// - Source: `PostmasterStateMachine`, `WalSndWaitStopping`, `WalSndDone` and `pgarch_MainLoop` in PostgreSQL 14 to 18.
package struct ShutdownWatch: Sendable {
    package struct Step: Sendable, Hashable {
        /// SIGTERM for these. A process that blocks while it sends its last error message needs a second one.
        package var terminate: [Int32] = []
        /// The archiver whose shell gets SIGTERM. The program that it started goes on, and so leaves no partial file in the archive.
        package var abandonCommandOf: Int32?
        package var inputs: [GuardInput] = []
        /// The lease is about to end and the survey is drained, which the caller must confirm.
        package var maySurviveLease: Bool = false
    }

    /// Limit: a stop whose lease has so little time left ends all WAL senders, because fencing would end them too.
    private static let lastCall: Duration = .milliseconds(500)
    private static let reportInterval: Duration = .milliseconds(500)
    /// Limit: how long after the last exit the other backends still count as exiting. A forced stop would take longer, and empty
    /// unlogged tables. The second applies while they work, for example to drop temporary tables.
    private static let exitPatience: (idle: Duration, working: Duration) = (.seconds(7), .seconds(30))
    private static let repeatDelay: Duration = .milliseconds(250)
    /// Limit: for a connection that the plan does not know. It may be a member that has just reconnected.
    private static let unknownPatience: Duration = .milliseconds(2500)
    /// Limit: once the target has the shutdown checkpoint. A member gets the rest from the new primary.
    private static let finalPatience: (member: Duration, other: Duration) = (.milliseconds(50), .milliseconds(250))
    /// Limit: until the archiver begins no further command, and until it leaves the running one behind.
    private static let archiverPatience: (backlog: Duration, command: Duration) = (.milliseconds(350), .seconds(1))
    /// Limit: a guard that was itself held up must not take that for the senders' delay.
    private static let longestStep: Duration = .milliseconds(100)
    private static let maximumNames: Int = 16

    package private(set) var plan: ShutdownPlan?
    private let wasWritable: Bool
    /// Only those that were alive when the plan came: the exit of one proves that the target has everything.
    private var targets: Set<Int32> = []
    private var fewestChildren: Int = .max
    /// The connections that have outlived the backends. Later ones are only being refused.
    private var holders: Set<Int32>?
    private var ended: Set<Int32> = []
    private var names: [String] = []
    /// How long the checkpointer has had nothing to do.
    private var waited: Duration = .zero
    private var bytes: UInt64 = 0
    private var hasAdvanced: Bool = false
    private var observedAt: ClockStamp
    private var lastExitAt: ClockStamp
    private var reportedAt: ClockStamp

    package init(wasWritable: Bool, now: ClockStamp) {
        self.wasWritable = wasWritable
        (observedAt, lastExitAt, reportedAt) = (now, now, now)
    }

    /// Only the first plan counts.
    package mutating func adopt(plan: ShutdownPlan, children: [Int32]) {
        guard self.plan == nil else { return }
        self.plan = plan
        targets = Set(plan.senders.filter(\.isTarget).map(\.pid)).intersection(children)
    }

    /// - Parameter fenceAt: When the guard would fence the server; nil: never.
    package mutating func observe(survey: ShutdownSurvey, fenceAt: ClockStamp?, now: ClockStamp) -> Step {
        let elapsed: Duration = min(now.since(observedAt), Self.longestStep)
        observedAt = now
        bytes = survey.bytes ?? bytes
        var step: Step
        if survey.backends.isEmpty {
            measureWait(survey: survey, elapsed: elapsed)
            let isLastCall: Bool = plan?.isHandover != true && fenceAt.map { $0.since(now) <= Self.lastCall } ?? false
            step = end(connections: isLastCall ? survey.connections : overdue(connections: survey.connections))
            step.maySurviveLease = isLastCall && survey.isDrained
            hurryArchiver(survey: survey, step: &step)
        } else {
            step = awaitBackends(survey: survey, now: now)
        }
        if hasAdvanced, now.since(reportedAt) >= Self.reportInterval {
            (hasAdvanced, reportedAt) = (false, now)
            step.inputs.append(.shutdownAdvanced(bytes: bytes))
        }
        return step
    }

    /// The stop has stalled, and is forced next. The members' WAL senders are ended only if nothing else is left that could be the cause:
    /// the stop is then at least clean.
    package mutating func lastResort(survey: ShutdownSurvey) -> Step {
        let consumers: [Int32] = survey.connections.filter { pid in
            sender(pid: pid).map { !$0.isMember && $0.patienceMilliseconds != nil } ?? false
        }
        let awaitsOnlySenders: Bool = survey.backends.isEmpty && consumers.isEmpty && waited >= Self.longestStep
        var step: Step = end(connections: awaitsOnlySenders ? survey.connections : consumers)
        step.terminate += survey.backends + [survey.archiver].compactMap { $0 }
        return step
    }

    private mutating func awaitBackends(survey: ShutdownSurvey, now: ClockStamp) -> Step {
        if survey.childCount < fewestChildren {
            hasAdvanced = hasAdvanced || fewestChildren != .max
            (fewestChildren, lastExitAt) = (survey.childCount, now)
        }
        let idle: Duration = now.since(lastExitAt)
        // A standby loses nothing by a forced stop, and a failover may be waiting for it.
        if wasWritable, idle < Self.exitPatience.idle { hasAdvanced = true }
        if survey.bytes != nil, idle < Self.exitPatience.working { hasAdvanced = true }
        return Step(terminate: idle >= Self.repeatDelay ? survey.backends : [])
    }

    private mutating func measureWait(survey: ShutdownSurvey, elapsed: Duration) {
        let remaining: Set<Int32> = holders?.intersection(survey.connections) ?? Set(survey.connections)
        if remaining != holders || survey.bytes != nil { hasAdvanced = true }
        if survey.checkpointer == .writing || holders == nil {
            waited = .zero
        } else if survey.checkpointer == .idle {
            waited += elapsed
        }
        holders = remaining
    }

    /// One kind at a time, because the others may only be waiting for it.
    private func overdue(connections: [Int32]) -> [Int32] {
        guard plan != nil else { return connections.filter { ended.contains($0) } }
        let isDelivered: Bool =
            !targets.isEmpty && targets.isDisjoint(with: connections) && !connections.contains { sender(pid: $0)?.isLogical == true }
        let limits: [Duration?] = connections.map { patience(of: sender(pid: $0), isDelivered: isDelivered) }
        let shortest: Duration? = limits.compactMap { $0 }.min().flatMap { $0 <= waited ? $0 : nil }
        return zip(connections, limits).filter { ended.contains($0.0) || (shortest != nil && $0.1 == shortest) }.map { $0.0 }
    }

    private func patience(of sender: ShutdownPlan.Sender?, isDelivered: Bool) -> Duration? {
        if isDelivered { return sender?.isMember == true ? Self.finalPatience.member : Self.finalPatience.other }
        guard let sender else { return Self.unknownPatience }
        return sender.patienceMilliseconds.map { .milliseconds($0) }
    }

    private func hurryArchiver(survey: ShutdownSurvey, step: inout Step) {
        guard plan?.hurriesArchiver == true, let archiver: Int32 = survey.archiver, waited >= Self.archiverPatience.backlog,
            !survey.connections.contains(where: { sender(pid: $0) != nil })
        else { return }
        step.terminate.append(archiver)
        if waited >= Self.archiverPatience.command { step.abandonCommandOf = archiver }
    }

    private mutating func end(connections: [Int32]) -> Step {
        let added: [String] = connections.filter { !ended.contains($0) }.compactMap { sender(pid: $0)?.name }
        ended = ended.union(connections).filter { holders?.contains($0) == true || sender(pid: $0) != nil }
        guard !added.isEmpty else { return Step(terminate: connections) }
        names = Array((names + added).prefix(Self.maximumNames))
        return Step(terminate: connections, inputs: [.sendersEnded(names: names)])
    }

    private func sender(pid: Int32) -> ShutdownPlan.Sender? { plan?.senders.first { $0.pid == pid } }
}
