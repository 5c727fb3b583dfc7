import ClusterModel
import FailoverCore

/// The adapter's actions, with durations and failures.
extension SimPostgres {
    func duration(of action: PostgresAction) -> Int64 {
        switch action {
        case .initialize, .recover: sim.random.time(150...400)
        case .prepareStandby, .prepareInPlaceStart, .finishRejoin, .quarantine, .reserveTimeline, .freeReplay, .awaitPromotion:
            sim.random.time(2...15)
        case .applySettings: sim.random.time(10...60)
        case .ensureRoles, .ensureSlots, .carrySlots, .copySlots, .dropCopies, .advanceSlots, .leaveGap, .keepSlots,
            .moveSlots:
            sim.random.time(5...30)
        case .stopReceiver: sim.random.time(sim.plan.answerTime)
        case .proveSynchronousWait: sim.random.time(1010...1200)
        case .upgrade(.convert, _): sim.random.time(500...4000)
        case .checkpoint, .upgrade: sim.random.time(20...300)
        case .inspectStopped, .identifyUpstream: sim.random.time(20...120)
        case .clone: sim.random.time(400...1500)
        case .rewind: sim.random.time(200...900)
        }
    }

    func begin(_ action: PostgresAction, duration: Int64) {
        switch action {
        case .clone(let source, _, let keepOld):
            begin(SimReplacement(self, source: source, isRewind: false, keepOldSeconds: keepOld), staging: duration * 9 / 10)
        case .rewind(let source, _): begin(SimReplacement(self, source: source, isRewind: true), staging: duration / 2)
        case .upgrade(let step, let record): upgrade.begin(step, of: record)
        case .stopReceiver(let settings):
            // The reload reaches the receiver some time before the action sees that it is gone.
            takeSettings(settings)
        case .proveSynchronousWait(var settings):
            settings.synchronousStandbyNames = AckRule.placeholder
            takeSettings(settings)
        default: break
        }
    }

    /// - Parameter staging: How long the steps before the point of no return take.
    private func begin(_ job: SimReplacement, staging: Int64) {
        replacement = job
        job.proceed()
        sim.after(staging, on: machine.daemon.process) { job.proceed() }
    }

    func finish(_ action: PostgresAction) -> PostgresOutcome {
        switch action {
        case .clone, .rewind:
            defer { replacement = nil }
            return replacement?.finish() ?? failed("the job never began")
        default: return finishSingleStep(action)
        }
    }

    private func finishSingleStep(_ action: PostgresAction) -> PostgresOutcome {
        if sim.random.chance(sim.plan.actionFailureRate) { return failed("a random failure") }
        switch action {
        case .initialize: return initialize()
        case .recover: return failed("simulated machines have no backups")
        case .prepareStandby(let settings):
            guard server == nil, files.isPresent else { return failed("the server runs") }
            if settings.upstream != nil, !files.wasStandby {
                logicalSlots.deleteSlotsAfterDemotion(keepsCopies: settings.carriesSlots == true)
            }
            if settings.upstream == nil, !files.wasStandby { logicalSlots.recordSlotsOfFormerPrimary() }
            if settings.receivesWAL { logicalSlots.recordTimeline() }
            files.settings = settings
            files.hasStandbySignal = true
        case .prepareInPlaceStart(let settings):
            guard server == nil, files.isPresent else { return failed("the server runs") }
            files.settings = settings
            files.hasStandbySignal = false
        case .applySettings(let settings), .proveSynchronousWait(let settings):
            guard let server, server.acceptsSessions else { return failed("the server does not answer") }
            if settings.receivesWAL { logicalSlots.recordTimeline() }
            takeSettings(settings)
        case .carrySlots(let endpoint, let feedbackSlot, _):
            guard let server, server.acceptsSessions, let source = source(endpoint), source.server?.phase == .primary else {
                return failed("a server does not answer")
            }
            return .carried(logicalSlots.synchronize(with: source, feedbackSlot: feedbackSlot, replayed: server.replayed))
        case .copySlots(let endpoint, let names):
            guard server == nil, let source = source(endpoint) else { return failed("the server runs") }
            logicalSlots.copy(names, from: source)
            sim.faults?.reached(.slotsCopied, on: machine)
        case .ensureSlots(let keep, let drop):
            guard let server, server.acceptsSessions else { return failed("the server does not answer") }
            files.memberSlots = files.memberSlots.subtracting(drop).union(keep)
        case .ensureRoles, .dropCopies, .advanceSlots, .leaveGap, .keepSlots, .moveSlots:
            guard let server, server.acceptsSessions else { return failed("the server does not answer") }
            changeSlots(by: action)
        case .stopReceiver(let settings): return stopReceiver(settings)
        case .identifyUpstream(let endpoint, _): return identify(endpoint)
        case .checkpoint:
            guard let server, server.acceptsSessions else { return failed("the server does not answer") }
            if server.phase == .primary { files.checkpointTimeline = files.timeline }
        case .reserveTimeline(let timeline):
            guard timeline.rawValue > files.timeline else { return failed("the number is used up") }
            guard files.newestKnownTimeline < timeline.rawValue else { return failed("timeline \(timeline) has a history file") }
            files.newestKnownTimeline = timeline.rawValue - 1
        case .inspectStopped: return inspect()
        case .freeReplay, .awaitPromotion, .clone, .rewind: break
        case .finishRejoin: files.marker = nil
        case .upgrade(let step, let record): if let failure = upgrade.finish(step, of: record) { return failed(failure) }
        case .quarantine:
            guard server == nil else { return failed("the server runs") }
            files.isPresent = false
        }
        return .done
    }

    private func failed(_ reason: String) -> PostgresOutcome { .failed(BastionError(.failed, reason)) }

    private func identify(_ endpoint: PostgresEndpoint) -> PostgresOutcome {
        guard let other = source(endpoint) else { return failed("no other cluster answers") }
        let end = WALPosition(timeline: TimelineID(other.files.flushedTimeline), lsn: LSN(other.files.flushedEnd))
        var identity = UpstreamIdentity(endpoint: endpoint, systemIdentifier: other.files.systemIdentifier, position: end)
        identity.history = other.files.history.filter { $0.timeline < end.timeline }
        identity.isInRecovery = other.server?.phase == .recovery
        return .identified(identity)
    }

    private func initialize() -> PostgresOutcome {
        guard !files.isPresent else { return .done }
        files = SimFiles()
        files.isPresent = true
        files.systemIdentifier = sim.random.number()
        files.records = [SimRecord(id: sim.nextRecordID(), timeline: 1, end: 0x0100_0000, row: nil)]
        files.flushed = 1
        files.dataID = DataID(rawValue: sim.random.wide())
        return .done
    }

    /// A reload: a new session shows it at once, running processes within 1 s of the node's clock (AS5).
    private func takeSettings(_ settings: ManagedSettings) {
        files.settings = settings
        guard let server, server.acceptsSessions else { return }
        let before = server.settings
        server.settings = settings
        server.namesGeneration += 1
        let generation = server.namesGeneration
        if server.names.text != settings.synchronousStandbyNames {
            if server.phase == .primary { sim.faults?.reached(.synchronousChange, on: machine) }
            let limit = sim.plan.breaksClocks ? 990 / max(1, machine.clock.rate) : 990
            let dueAt: Int64 = server.namesDueAt ?? sim.now + milliseconds(limit)
            if server.phase == .recovery, server.names.required == 0 { server.namesDueAt = dueAt }
            sim.after(min(sim.random.time(1...990), dueAt - sim.now), on: server.process) { [self] in
                guard self.server === server, server.namesGeneration == generation else { return }
                server.names = SimSyncNames(settings.synchronousStandbyNames)
                server.namesDueAt = nil
                acknowledge(server)
            }
        } else {
            server.namesDueAt = nil
        }
        guard before?.upstream != settings.upstream || before?.applicationName != settings.applicationName else { return }
        sim.after(sim.random.time(2...30), on: server.process) { [self] in
            guard self.server === server, server.settings?.upstream == settings.upstream else { return }
            if let stream = server.upstream { close(stream) } else { connect(server) }
        }
    }

    private func stopReceiver(_ settings: ManagedSettings) -> PostgresOutcome {
        guard let server, server.acceptsSessions, server.phase == .recovery else { return failed("the server is not in recovery") }
        guard server.settings?.upstream == nil else { return failed("the settings were not taken over") }
        if let stream = server.upstream { close(stream) }
        // The receiver flushes what it wrote when it ends.
        files.flushed = files.records.count
        server.received = server.received == nil ? nil : files.flushedEnd
        if !sim.plan.replaysSlowly, !replay.isLimited { server.replayed = max(server.replayed, files.flushedEnd) }
        return .stoppedReceiving(
            ReceivedPosition(
                timeline: TimelineID(files.timeline), lsn: LSN(files.end), replayed: LSN(server.replayed), history: files.history))
    }

    private func inspect() -> PostgresOutcome {
        guard server == nil, files.isPresent else { return failed("the server runs") }
        return .inspected(files.stopped)
    }

    // MARK: Rejoining

    func source(_ endpoint: PostgresEndpoint) -> SimPostgres? {
        guard let other = sim.machine(endpoint.node), let server = other.postgres.server, server.acceptsSessions,
            sim.network.isConnected(machine.index, other.index)
        else { return nil }
        return other.postgres
    }

    // MARK: Slots

    /// A consumer made it on the running server.
    package func makeSlot(_ name: String) {
        logicalSlots.create(name)
        sim.maintainSlots()
    }
    package var slots: Set<String> { Set(files.slots.keys) }
    /// Those that a promotion would keep.
    package var readySlots: Set<String> { slots.subtracting(logicalSlots.unready) }

    private func changeSlots(by action: PostgresAction) {
        switch action {
        case .ensureRoles: logicalSlots.clearLedger()
        case .dropCopies(let names, let positions): logicalSlots.dropUnready(including: names, finalPositions: positions)
        case .advanceSlots(let positions): for (name, position) in positions { logicalSlots.advance(name, to: position.rawValue) }
        case .leaveGap: writeWAL(bytes: PostgresAction.walGapStepBytes)
        default: break
        }
    }

    // MARK: Facts

    var facts: PostgresFacts {
        var facts = PostgresFacts(dataDirectory: files.isPresent ? .present : .missing, storage: storage)
        facts.archivedTimeline = sim.archive?.archivedTimeline
        facts.unfinishedJob = files.marker
        facts.dataID = files.isPresent || files.marker != nil ? files.dataID : nil
        facts.upgrade = upgrade.journal
        guard files.isPresent else { return facts }
        if sim.majorUpgrade != nil { facts.data = DataVersion(major: files.major, systemIdentifier: files.systemIdentifier) }
        if let difference {
            facts.readiness = Readiness()
            facts.readiness?.add(differences: [difference])
        }
        facts.control = files.control
        guard let server, server.acceptsSessions else {
            facts.sqlError = "the server does not answer"
            facts.stillMilliseconds = server.flatMap(stillness)
            if let server, let since = server.recoversSince, server.postmasterIsAlive, !server.process.isFrozen, sim.now >= stalledUntil {
                facts.progress = ServerProgress(isRecovery: true, bytes: UInt64(sim.now - since) / 10)
            }
            return facts
        }
        facts.server = serverFacts(server)
        if let promotionObstacle {
            facts.readiness = Readiness(problems: [.init(message: promotionObstacle, blocksRestart: true, blocksPromotion: true)])
        }
        return facts
    }

    /// A check waits for 3 s, and begins to look at the processes after half a second.
    private func stillness(_ server: SimServer) -> Int64? {
        guard let since = server.frozenAt, sim.now - since >= seconds(3) else { return nil }
        return (sim.now - since) / 1_000_000 - 500
    }

    /// The disk of a stopped server is not looked at.
    private var storage: StorageHealth { server != nil && isStalledForLong ? .stalled : .healthy }

    private func serverFacts(_ server: SimServer) -> ServerFacts {
        let inRecovery = server.phase == .recovery
        var result = ServerFacts(
            versionNumber: files.major * 10_000, systemIdentifier: files.systemIdentifier, isInRecovery: inRecovery,
            timeline: TimelineID(inRecovery ? files.flushedTimeline : files.timeline))
        result.history = files.history.filter { $0.timeline < result.timeline }
        result.synchronousStandbyNames = server.settings?.synchronousStandbyNames ?? ""
        result.slots = files.slots.keys.sorted().map { SlotFacts(name: $0, isPhysical: false, isActive: false) }
        result.primaryConninfoHost = server.settings?.upstream?.host
        result.primaryConninfoPort = server.settings?.upstream?.port
        if awaitsRestart { result.pendingRestartSettings = ["shared_buffers"] }
        if !sim.plan.tags.isEmpty || sim.plan.sites != nil {
            result.slots += files.memberSlots.sorted().map { SlotFacts(name: $0, isPhysical: true, isActive: false) }
        }
        if sim.plan.encrypts {
            var encryption = EncryptionFacts(isOn: machine.index > 0 || sim.now >= seconds(15))
            encryption.isProven = encryption.isOn
            result.encryption = encryption
        }
        result.replicas = server.downstreams.filter(\.isOpen).map { stream in
            var row = StreamingReplica(applicationName: stream.name, state: "streaming", syncState: "quorum")
            row.flushLSN = LSN(stream.confirmed)
            row.replayLSN = row.flushLSN
            row.isEncrypted = sim.plan.encrypts ? true : nil
            row.sender = WALSenderFacts(pid: stream.pid)
            return row
        }
        guard inRecovery else {
            result.flushLSN = LSN(files.flushedEnd)
            if let row = sim.consumer?.statistics(on: server) { result.replicas.append(row) }
            result.replicas += SimShutdown.consumerRows(plan: sim.plan)
            return result
        }
        result.receivedLSN = server.received.map { LSN($0) }
        result.replayedLSN = LSN(server.replayed)
        if let stream = server.upstream {
            result.receiver = ReceiverFacts(
                status: "streaming", host: stream.upstream.machine.name.rawValue, port: 5432, flushedLSN: LSN(files.flushedEnd),
                timeline: TimelineID(files.timeline))
            result.receiver?.upstreamEnd = LSN(stream.toldEnd)
        }
        return result
    }
}
