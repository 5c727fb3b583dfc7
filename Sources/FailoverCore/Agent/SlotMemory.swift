import ClusterModel

/// What an agent remembers of the primary's logical slots (AG26).
struct SlotMemory: Sendable {
    /// A slot of this age is worth a restart of a replica: whoever only copies some tables is gone by then.
    static let patience = Duration.seconds(30)
    /// Limit: between two restarts for the sake of slots.
    static let pause = Duration.seconds(600)
    /// The same for the target of a switchover, which waits for it.
    static let shortPause = Duration.seconds(10)

    /// Logical slots of the primary, and since when they are known; nil until a primary has told.
    private(set) var known: [String: ClockStamp]?
    /// How they stood here at the last look; nil: there was none since the server started.
    private(set) var copies: [SlotCopy]?
    private var copiesFailoverSlots = false
    private var lookedAt: ClockStamp?
    private var lookedFor: Set<String> = []
    /// The primary under which the last look was begun.
    private(set) var lookedUnder = FencingToken.never
    private var asksUnder = FencingToken.never
    /// When the server was last stopped to get copies under the present primary, which has `token`.
    var restartedAt: ClockStamp?
    /// The slots that this restart is to copy, until the next comparison with the primary.
    var restartedFor: [String] = []
    private var token = FencingToken.never
    /// Copies were made since the server stopped, or could not be.
    var isCopied = false
    /// Copies that are not ready were removed for the promotion that goes on.
    var isSorted = false
    private var failedDrops = 0
    /// The token for which a WAL gap was planned, and that gap until it is complete.
    var gapFor: FencingToken?
    var gap: WALGap?
    var consumers = ConsumerWatch()
    /// The switchover that waits for slots, and since when.
    private var switchover: (id: String, since: ClockStamp)?
    /// What consumers had confirmed to a primary that was stopped for this node.
    private(set) var confirmed: [String: LSN] = [:]
    /// When the configuration's own slots were last looked at.
    private var keptAt: ClockStamp?
    /// When a replica tagged `nostream` last dropped its copies.
    var copiesDroppedAt: ClockStamp?
    /// When somebody last streamed through each physical slot of this primary (`synchronized_standby_slots`).
    private(set) var streams: [String: ClockStamp] = [:]
    private var servingSince: ClockStamp?

    mutating func observe(_ c: AgentContext) {
        if c.guardStatus?.postmasterPID != nil { isCopied = false } else { copies = nil }
        // The next comparison with the primary may be 10 s away, and a switchover would rely on the copy until then.
        for slot in c.server?.slots ?? [] where slot.walStatus == "lost" {
            guard let index = copies?.firstIndex(where: { $0.name == slot.name && $0.isReadyForSwitchover }) else { continue }
            copies?[index] = SlotCopy(slot.name, .settling, reason: "PostgreSQL has invalidated it")
        }
        if let operation = c.state.operation, operation.phase == .promote, c.state.primary?.node == c.me, let from = operation.from,
            let stopped = c.report(of: from)?.stopped, stopped.isCleanShutdown
        {
            confirmed = stopped.slots ?? [:]
        }
        guard let primary = c.state.primary, primary.phase == .serving else { return }
        (isSorted, failedDrops) = (false, 0)
        // Who led, or was interrupted by a change of the primary, begins anew.
        if primary.token != token { (token, restartedAt, restartedFor) = (primary.token, nil, []) }
        if primary.node != c.me { confirmed = [:] }
        let isOwn = primary.node == c.me
        let reported = c.report(of: primary.node)?.facts?.server
        guard let server = isOwn ? c.server : reported, !server.isInRecovery else { return }
        let names = server.slots.carried.map(\.name)
        // A new tag restarts the waiting time, so that the replica does not restart while its upstream changes.
        if copiesFailoverSlots != c.copiesFailoverSlots { (copiesFailoverSlots, known) = (c.copiesFailoverSlots, nil) }
        known = Dictionary(names.map { ($0, known?[$0] ?? c.now) }) { first, _ in first }
        if isOwn {
            copies = nil
            observeStreams(server, c.now)
            consumers.forgetMissing { name in names.contains(name) || !c.permanentSlots.contains { $0.name == name } }
            consumers.observe(primary: server, readAt: c.facts?.begunAt ?? c.now)
        } else {
            consumers = ConsumerWatch()
            servingSince = nil
        }
    }

    /// The configured slots that are missing, and now and then the logical ones that exist, so that their existence is recorded.
    mutating func takePermanentSlots(on server: ServerFacts, _ c: AgentContext) -> [PermanentSlot] {
        let members: Set<String> = Set(c.state.dataNodes.map(\.name.slotName))
        let wanted: [PermanentSlot] = c.permanentSlots.filter { !members.contains($0.name) }
        let missing: [PermanentSlot] = wanted.filter { slot in !server.slots.contains { $0.name == slot.name } }
        let due: [PermanentSlot] = wanted.filter { $0.consumer != nil || missing.contains($0) }
        guard !due.isEmpty, keptAt.map({ c.now.since($0) >= .seconds(missing.isEmpty ? 60 : 10) }) ?? true else { return [] }
        keptAt = c.now
        consumers.noteAttempt(toCreate: missing.filter { $0.consumer != nil }.map(\.name))
        return due
    }

    /// When this node first saw the switchover.
    mutating func begin(_ operation: OperationRecord, _ now: ClockStamp) -> ClockStamp {
        if let switchover, switchover.id == operation.id { return switchover.since }
        switchover = (operation.id, now)
        return now
    }

    /// `confirmed`, for the slots of which this server has a valid copy.
    var finalPositions: [String: LSN] {
        let valid = (copies ?? []).filter { $0.state == .ready || $0.state == .settling }.map(\.name)
        return confirmed.filter { valid.contains($0.key) }
    }

    /// Asked once by the new primary.
    mutating func takeConfirmed() -> [String: LSN]? {
        defer { confirmed = [:] }
        return confirmed.isEmpty ? nil : confirmed
    }

    /// The server was told to stop for the sake of slots, and still runs.
    func isStopping(_ now: ClockStamp) -> Bool { restartedAt.map { now.since($0) < .seconds(3) } ?? false }

    private mutating func observeStreams(_ server: ServerFacts, _ now: ClockStamp) {
        if servingSince == nil { streams = [:] }
        let since = servingSince ?? now
        servingSince = since
        for slot in server.slots where slot.isPhysical { streams[slot.name] = slot.isActive ? now : streams[slot.name] ?? since }
        let present = Set(server.slots.map(\.name))
        streams = streams.filter { present.contains($0.key) }
    }

    /// Limit: three attempts, so that a slot cannot prevent a promotion.
    mutating func dropFailed() {
        failedDrops += 1
        isSorted = failedDrops >= 3
    }

    mutating func looks() { asksUnder = token }

    mutating func looked(_ found: [SlotCopy]?, now: ClockStamp) {
        lookedAt = now
        if let found { (copies, lookedUnder, restartedFor) = (found, asksUnder, []) }
        lookedFor = Set((known ?? [:]).keys)
    }

    /// Whether the replica's copies are to be moved on. While one is on its way, or somebody waits, more often.
    ///
    /// - Parameter hasOwn: This server has logical slots; some may be copies of slots that are gone.
    func isLookDue(_ now: ClockStamp, hasOwn: Bool, isAwaited: Bool) -> Bool {
        guard let known, !known.isEmpty || hasOwn || copies?.isEmpty == false else { return false }
        guard let lookedAt, copies != nil, lookedUnder == token, lookedFor == Set(known.keys) else {
            return self.lookedAt.map { now.since($0) >= .seconds(1) } ?? true
        }
        let isSettling = copies?.contains { $0.state == .settling && !$0.isReadyForSwitchover } == true
        return now.since(lookedAt) >= (isSettling || isAwaited ? .seconds(1) : .seconds(10))
    }
}
