import ClusterModel
import Host

/// Dispatches the actions of one server to its components, one action at a time.
actor ServerWorker: ServerComponent {
    let server: LocalServer
    private let configuration: ConfigurationKeeper
    let adopter: ConfigurationAdopter
    let parameters: ParameterReader
    let inspector: StoppedInspector
    let slots: SlotKeeper
    let roles: RoleManager
    private let accessRules: AccessRuleInstaller
    private let timelines: TimelineReserver
    private let replay: ReplayUnblocker
    let applier: SettingsApplier
    private let promotion: PromotionPreparer
    private let initializer: DataInitializer
    let archiver: WALArchiver
    let archivedTimelines: TimelineKeeper
    private let rewinder: Rewinder
    private let reseeder: Reseeder
    private let upgrader: Upgrader
    let upgradeChecker: UpgradeChecker
    /// AG26: the copies of the primary's logical slots.
    private let slotCopies: LogicalSlotCopies
    private var isTaken = false
    private var isLongJobRunning = false
    /// The passwords in the replicated state, which no other member's may replace.
    private var rotated: PostgresSecrets?
    private var waiting: [CheckedContinuation<Void, Never>] = []

    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput, programs: ProgramRunner, reader: FactsReader) {
        let session: SQLSession = SQLSession(label: "actions") { LocalConnection.parameters(input) }
        server = LocalServer(input: input, programs: programs, reader: reader, session: session)
        slotCopies = LogicalSlotCopies(input: input, reader: reader, session: session)
        configuration = ConfigurationKeeper(server: server)
        adopter = ConfigurationAdopter(server: server)
        parameters = ParameterReader(server: server)
        inspector = StoppedInspector(server: server)
        slots = SlotKeeper(server: server)
        roles = RoleManager(server: server)
        accessRules = AccessRuleInstaller(server: server, configuration: configuration)
        timelines = TimelineReserver(server: server)
        replay = ReplayUnblocker(server: server)
        applier = SettingsApplier(server: server, configuration: configuration, adopter: adopter, slotCopies: slotCopies)
        promotion = PromotionPreparer(server: server, applier: applier, replay: replay)
        initializer = DataInitializer(server: server, configuration: configuration)
        archiver = WALArchiver(server: server, parameters: parameters, inspector: inspector)
        archivedTimelines = TimelineKeeper(server: server, archiver: archiver)
        rewinder = Rewinder(server: server, configuration: configuration, parameters: parameters, inspector: inspector, archiver: archiver)
        reseeder = Reseeder(server: server, configuration: configuration, adopter: adopter, archiver: archiver)
        upgrader = Upgrader(server: server, parameters: parameters)
        upgradeChecker = UpgradeChecker(server: server, parameters: parameters)
    }

    func perform(_ action: PostgresAction, progress: @escaping @Sendable (JobReport) -> Void) async -> PostgresOutcome {
        guard !isLongJobRunning else {
            return .failed(BastionError(.busy, "could not begin an action: a job of this node's PostgreSQL is running"))
        }
        if action.mayTakeLong { return await outcome(of: action, progress) }
        if action.isLongJob { isLongJobRunning = true }
        defer { if action.isLongJob { isLongJobRunning = false } }
        await take()
        defer { release() }
        return await outcome(of: action, progress)
    }

    private func outcome(
        of action: PostgresAction, _ progress: @escaping @Sendable (JobReport) -> Void
    ) async -> PostgresOutcome {
        do {
            try DurableFiles.makeDirectory(input.ownDirectory)
            return try await carryOut(action, progress)
        } catch {
            return .failed(error)
        }
    }

    private func carryOut(
        _ action: PostgresAction, _ progress: @escaping @Sendable (JobReport) -> Void
    ) async throws(BastionError) -> PostgresOutcome {
        switch action {
        case .initialize where input.restorePlan == nil: return try await initializer.initialize(JobReporter(kind: "none") { _ in })
        case .initialize:
            return try await reporting("restore", progress) { reporter throws(BastionError) in
                try await self.initializer.initialize(reporter)
            }
        case .recover(let request):
            return try await reporting("restore", progress) { reporter throws(BastionError) in
                try await self.initializer.recover(request, reporter)
            }
        case .prepareStandby(let settings):
            try Quarantine(input).endOrderedClone()
            try await applier.prepareStandby(settings)
            try await timelines.dropReservations()
            try await IncompleteSegments(server: server).delete()
            try await archivedTimelines.prepare(for: settings, startsServer: true)
            await archiver.keepArchiving()
        case .prepareInPlaceStart(let settings): try await applier.prepareInPlaceStart(settings)
        case .applySettings(let settings):
            try await archivedTimelines.prepare(for: settings, startsServer: false)
            try await applier.applySettings(settings)
            await archiver.keepArchiving()
        case .ensureRoles:
            try await roles.ensureRoles()
            await archiver.keepArchiving()
            try await slotCopies.clearLedger()
        case .ensureSlots(let keep, let drop):
            if !drop.isEmpty, await !configuration.areMembersInForce {
                // RA11: a removed node that the rules still admit would take its slot again. `admitMembers` reports a failure.
                do throws(BastionError) { try await configuration.admitMembers() } catch {}
            }
            try await slots.ensureSlots(keep: keep, drop: drop)
            try await configuration.keepConfiguration()
        case .carrySlots(let primary, let slot, let upstream):
            return .carried(try await slotCopies.synchronize(with: primary, feedbackSlot: slot, upstream: upstream, version: version()))
        case .copySlots(let primary, let names):
            try requireStopped()
            try await slotCopies.copy(names, through: SourceServer(endpoint: primary, input: input).session(user: input.rewindUser))
        case .dropCopies(let names, let positions):
            try await slotCopies.dropUnready(including: names, finalPositions: positions, version: version())
        case .advanceSlots(let positions): try await slotCopies.advance(to: positions, version: version())
        case .leaveGap: try await WALGapWriter(session: session).extendGap()
        case .keepSlots(let wanted): try await slots.keepSlots(wanted)
        case .moveSlots(let positions): try await PhysicalSlotMover(session: session).advance(to: positions)
        case .stopReceiver(let settings):
            try await archivedTimelines.prepare(for: settings, startsServer: false)
            return .stoppedReceiving(try await promotion.stopReceiver(settings))
        case .proveSynchronousWait(let settings): try await promotion.proveSynchronousWait(settings)
        case .freeReplay(let resumes): await replay.freeReplay(resumes: resumes)
        case .awaitPromotion: await replay.awaitPromotion()
        case .checkpoint: try await promotion.checkpoint()
        case .reserveTimeline(let timeline):
            try await timelines.reserveTimeline(timeline)
            try await archivedTimelines.prepare(promotingTo: timeline)
        case .identifyUpstream(let endpoint, let slot):
            let upstream: SourceServer = SourceServer(endpoint: endpoint, input: input)
            if let slot { try await upstream.create(slot: slot) }
            return .identified(try await upstream.identity())
        case .inspectStopped: return .inspected(try await inspector.inspectStopped())
        case .clone(let source, let slot, let keepOldSeconds):
            try await reporting("clone", progress) { reporter throws(BastionError) in
                try await self.reseeder.clone(source: source, slot: slot, keepOldSeconds: keepOldSeconds, reporter: reporter)
            }
        case .rewind(let source, let keepsWAL):
            try await reporting("rewind", progress) { reporter throws(BastionError) in
                try await self.rewinder.rewind(source, keepsWAL: keepsWAL, reporter)
            }
        case .finishRejoin: try DurableFiles.remove(input.markerFile)
        case .quarantine(let reason): try await reseeder.quarantine(reason)
        case .upgrade(let step, let upgrade): try await upgrader.perform(step: step, of: upgrade)
        }
        return .done
    }

    private func reporting<Value>(
        _ kind: String, _ progress: @escaping @Sendable (JobReport) -> Void,
        _ job: (JobReporter) async throws(BastionError) -> Value
    ) async throws(BastionError) -> Value {
        let reporter = JobReporter(kind: kind, progress)
        do {
            let value = try await job(reporter)
            reporter.complete()
            return value
        } catch {
            reporter.fail(error)
            throw error
        }
    }

    nonisolated var members: MemberAddresses { configuration.members }

    /// AG23: does nothing when the members' addresses are in force. Files that are not ours yet are left as they are.
    func admitMembers() async throws(BastionError) {
        guard await !configuration.areMembersInForce else { return }
        await take()
        defer { release() }
        try await configuration.admitMembers()
    }

    /// The order counts at once, so that a clone which is running ends with it.
    func keepAccessRules(_ order: AccessOrder) async throws(BastionError) {
        await configuration.set(access: order)
        await take()
        defer { release() }
        try await accessRules.keep()
        if let rejection = await configuration.rejection { throw rejection }
    }

    func checkAccessRules(_ text: AccessText) async throws(BastionError) {
        // The server does not run during a long job.
        guard !isLongJobRunning else { return }
        await take()
        defer { release() }
        try await accessRules.check(text)
    }

    func firstAccessRules() async throws(BastionError) -> AccessText {
        await take()
        defer { release() }
        return try await accessRules.firstRules()
    }

    func secrets() throws(BastionError) -> PostgresSecrets? { try store.load() }
    func adopt(_ secrets: PostgresSecrets) throws(BastionError) {
        guard rotated?.hasSamePasswords(as: secrets) != false else { return }
        try DurableFiles.makeDirectory(input.ownDirectory)
        try store.save(secrets)
    }

    func adopt(rotated secrets: PostgresSecrets) async throws(BastionError) {
        await take()
        defer { release() }
        try DurableFiles.makeDirectory(input.ownDirectory)
        try store.replacePasswords(with: secrets)
        rotated = secrets
        try await roles.applyNewPasswords()
    }

    /// Its meaning does not depend on `standard_conforming_strings`.
    static func literal(_ text: String) -> String {
        let bytes: [UInt8] = text.escaping("'\\").utf8.filter { $0 != 0 }
        return (bytes.contains(UInt8(ascii: "\\")) ? "E'" : "'") + String(decoding: bytes, as: UTF8.self) + "'"
    }

    static func identifier(_ text: String) -> String { "\"" + text.escaping("\"") + "\"" }

    private func take() async {
        if !isTaken {
            isTaken = true
            return
        }
        await withCheckedContinuation { waiting.append($0) }
    }

    /// The turn passes to the one who waited longest.
    private func release() {
        if waiting.isEmpty { isTaken = false } else { waiting.removeFirst().resume() }
    }
}

extension PostgresAction {
    /// AG15: nothing else is begun while one of these runs.
    var isLongJob: Bool {
        switch self {
        case .initialize, .recover, .clone, .rewind: true
        default: false
        }
    }

    /// Settings and pledges must not wait for these (D34).
    fileprivate var mayTakeLong: Bool {
        switch self {
        case .checkpoint, .awaitPromotion, .carrySlots, .keepSlots, .advanceSlots, .moveSlots, .identifyUpstream: true
        case .upgrade(let step, _): !step.needsStoppedServer
        default: false
        }
    }
}
