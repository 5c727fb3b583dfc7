import ClusterModel
import DataCore
import Host

/// AG26: this server's copies of the primary's logical slots. It reads both servers, and executes a `LogicalSlotPlan`.
actor LogicalSlotCopies {
    private static let applicationName: String = "pgbastion_slots"
    private static let unusableReason: String = "the WAL or catalog rows that it needs are gone"

    private let input: PostgresSettingsInput
    private let reader: FactsReader
    private let session: SQLSession
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.slots")
    private var coverage: SlotCoverage = SlotCoverage()

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput, reader: FactsReader, session: SQLSession) {
        self.input = input
        self.reader = reader
        self.session = session
    }

    // MARK: - A running replica

    /// Advances and drops copies. If a server cannot be read, this fails and no readiness changes.
    ///
    /// - Parameters:
    ///   - feedbackSlot: The primary's physical slot through which this replica's feedback arrives.
    ///   - upstream: Of a cascading replica.
    func synchronize(
        with primary: PostgresEndpoint, feedbackSlot: String, upstream: PostgresEndpoint?, version: PostgresVersion
    ) async throws(BastionError) -> [SlotCopy] {
        let tables: [SQLTable] = try await ask(
            server: primary, batch: "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8); " + SlotRow.question(version))
        let originals: [SlotRow] = (tables.last?.rows ?? []).map { SlotRow($0) }
        let own: [SlotRow] = try await ownSlots(version)
        var state: LogicalSlotPlan.Input = LogicalSlotPlan.Input(
            primary: originals, replica: own, replayed: try await replayedPosition(),
            heldCatalogXmin: originals.first { $0.name == feedbackSlot }?.catalogXmin, decodesOnReplicas: version.decodesOnReplicas)
        if let upstream, !version.decodesOnReplicas {
            let name: String? = try await session.query("SHOW primary_slot_name", purpose: "ask for this replica's slot").value
            let rows: [[String?]] = try await ask(server: upstream, batch: SlotRow.question(version)).last?.rows ?? []
            let slot: SlotRow? = rows.map { SlotRow($0) }.first { $0.name == name }
            state.heldCatalogXmin = SlotCoverage.held(onPrimary: state.heldCatalogXmin, onUpstream: slot?.catalogXmin)
        }
        // What the agent decided, since it also selects the slots to copy. The server's own value may be overridden.
        state.synchronizesFailoverSlots = !SlotSettings.isSynchronizationOff(in: try Files.read(input.settingsFile) ?? "")
        for slot in state.uncopied {
            if let restart = slot.restart, try await hasWAL(from: restart) { state.slotsWithWAL.insert(slot.name) }
        }
        state.primaryTimeline = tables.first?.value.flatMap { UInt32($0, radix: 16) }
        coverage.look(at: "\(primary.node) \(tables.first?.value ?? "")")
        let plan: LogicalSlotPlan = LogicalSlotPlan(state, ledger: try loadLedger(), coverage: &coverage)
        try updateLedger { $0 = plan.ledger }
        // The ledger is left alone: the copy is sound, and is ready again as soon as its plugin can be used.
        return await execute(plan).map { (copy: SlotCopy) -> SlotCopy in
            guard let plugin = originals.first(where: { $0.name == copy.name })?.plugin else { return copy }
            return input.unusablePlugins.value[plugin].map { SlotCopy(copy.name, .impossible, reason: $0) } ?? copy
        }
    }

    private func ask(server: PostgresEndpoint, batch: String) async throws(BastionError) -> [SQLTable] {
        let remote: SQLSession = SourceServer(endpoint: server, input: input).session(user: input.rewindUser)
        do {
            let tables: [SQLTable] = try await remote.run(batch, within: .seconds(5))
            await remote.close()
            return tables
        } catch {
            throw error.error("could not ask \"\(server.node)\" for its replication slots")
        }
    }

    private func execute(_ plan: LogicalSlotPlan) async -> [SlotCopy] {
        var copies: [SlotCopy] = plan.copies
        for action in plan.actions {
            let name: String =
                switch action {
                case .drop(let name): name
                case .advance(let slot, _): slot.name
                }
            var isGone: Bool = false
            var reason: String?
            do throws(BastionError) {
                if case .advance(let slot, let position) = action {
                    isGone = try await advance(slot, to: position) == .unusable
                    if isGone { reason = Self.unusableReason }
                }
                if isGone || action == .drop(name) { try await drop(name) }
            } catch {
                reason = [error.message, error.detail].compactMap { $0 }.joined(separator: ": ")
            }
            guard let reason, let index = copies.firstIndex(where: { $0.name == name }) else { continue }
            if isGone { copies[index] = SlotCopy(name, .settling) }
            copies[index].reason = reason
        }
        return copies
    }

    private enum AdvanceResult { case advanced, unusable }

    /// This decodes WAL, so it may take long.
    private func advance(_ slot: SlotRow, to confirmed: LSN) async throws(BastionError) -> AdvanceResult {
        let input: PostgresSettingsInput = self.input
        let database: String = slot.database ?? input.database
        let decoding: SQLSession = SQLSession(label: "slots", database: .exact) {
            var parameters: [String: String] = LocalConnection.parameters(input, timeout: .seconds(60))
            parameters["dbname"] = database
            parameters["application_name"] = LogicalSlotCopies.applicationName
            return parameters
        }
        do {
            _ = try await decoding.run(
                """
                SELECT pg_replication_slot_advance(slot_name, '\(confirmed)') FROM pg_replication_slots
                WHERE slot_name = \(ServerWorker.literal(slot.name)) AND NOT active AND confirmed_flush_lsn <= '\(confirmed)'
                """, within: .seconds(62))
            await decoding.close()
            return .advanced
        } catch {
            await decoding.close()
            // undefined_file and object_not_in_prerequisite_state: its WAL or its catalog rows are gone.
            if error.state == "58P01" || error.state == "55000" { return .unusable }
            throw error.error("could not advance slot \"\(slot.name)\"")
        }
    }

    private func drop(_ name: String) async throws(BastionError) {
        try await SlotDropper(session: session).drop(name)
        try updateLedger { $0.isReady[name] = nil }
    }

    // MARK: - Promotion

    /// Drops the named copies and those that the ledger records as unready, and terminates sessions that advance the others.
    /// A copy that can be advanced to its entry in `finalPositions` is kept.
    func dropUnready(including names: [String], finalPositions: [String: LSN], version: PostgresVersion) async throws(BastionError) {
        _ = try await session.query(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = '\(LogicalSlotCopies.applicationName)'",
            purpose: "terminate the sessions that advance slots")
        var failure: BastionError?
        var unready: [String] = names
        do throws(BastionError) {
            let (ledger, timeline) = (try loadLedger(), try newestWALTimeline())
            unready += ledger.unready(walTimeline: timeline)
            // Limit: clients wait meanwhile. An advance that has started may take longer, since cancelling it would lose the slot.
            let deadline = Deadline.after(.seconds(5))
            for (name, end) in finalPositions where unready.contains(name) && !ledger.isOutdated(walTimeline: timeline) {
                do throws(BastionError) {
                    guard try await catchUp(slot: name, to: end, deadline: deadline, version: version) else { continue }
                    unready.removeAll { $0 == name }
                    try updateLedger { $0.isReady[name] = true }
                } catch {
                    failure = failure ?? error
                }
            }
        } catch {
            failure = error
        }
        // PostgreSQL refuses to drop a slot that it synchronizes. Each other one is tried, whatever becomes of the rest.
        let isStandby: Bool = Files.exists(input.standbySignal)
        for slot in try await ownSlots(version) where unready.contains(slot.name) && slot.database != nil && !(slot.isSynced && isStandby) {
            do { try await drop(slot.name) } catch { failure = failure ?? error }
        }
        if let failure { throw failure }
    }

    /// Fails unless the copy reaches `end`. Replay may still be behind, and a terminated session may still hold the slot.
    ///
    /// - Returns: false if there is no such copy, or PostgreSQL synchronizes it.
    private func catchUp(slot name: String, to end: LSN, deadline: Deadline, version: PostgresVersion) async throws(BastionError) -> Bool {
        func failure(cause: String) -> BastionError { BastionError(.failed, "could not keep logical slot \"\(name)\"", detail: cause) }
        var cause = "replay has not reached \(end), or the slot is in use"
        var result: AdvanceResult?
        while let slot = try await ownSlots(version).first(where: { $0.name == name }), !slot.isSynced {
            if slot.isLost || result == .unusable { throw failure(cause: Self.unusableReason) }
            if slot.confirmed ?? .zero >= end { return true }
            if deadline.isOver { throw failure(cause: cause) }
            do throws(BastionError) {
                if !slot.isActive, try await replayedPosition() >= end {
                    result = try await advance(slot, to: end)
                    continue
                }
            } catch {
                cause = error.detail ?? error.message
            }
            do { try await Task.sleep(for: .milliseconds(20)) } catch { throw failure(cause: cause) }
        }
        return false
    }

    /// The slots of a primary are no copies.
    func clearLedger() throws(BastionError) { try updateLedger { $0 = SlotLedger() } }

    /// After a switchover, so that consumers receive nothing twice. A slot in use is left alone, and an unusable one is dropped.
    func advance(to positions: [String: LSN], version: PostgresVersion) async throws(BastionError) {
        for slot in try await ownSlots(version) {
            guard let end = positions[slot.name], slot.database != nil, !slot.isActive, slot.confirmed ?? .zero < end else { continue }
            guard try await advance(slot, to: end) == .unusable else { continue }
            try await drop(slot.name)
            throw BastionError(.failed, "dropped slot \"\(slot.name)\": \(Self.unusableReason)")
        }
    }

    // MARK: - A stopped server

    /// Copies slot files from the primary. A slot whose WAL is not here is left out.
    /// A copy that PostgreSQL synchronized is deleted and replaced.
    func copy(_ names: [String], through remote: SQLSession) async throws(BastionError) {
        let present: [String] = try SlotFile.all(in: input.dataDirectory).filter { $0.file?.isSynced != true }.map(\.name)
        for name in names where !present.contains(name) {
            guard let (file, snapshot) = try await read(name, remote), try await hasWAL(from: file.restart) else { continue }
            try updateLedger { $0.isReady[name] = false }
            try file.unsynced.write(as: name, snapshot: snapshot, to: input.dataDirectory, deleter: TreeDeleter(input))
        }
        await remote.close()
    }

    /// A former primary deletes its logical slots and receives copies like any replica. The slot of a lagging consumer stays as the copy,
    /// because its WAL would go with it; a failover slot never stays, because it would stop PostgreSQL's slot synchronization.
    func deleteSlotsAfterDemotion(keepsCopies: Bool, version: PostgresVersion) async throws(BastionError) {
        guard let control = await reader.controlData(), !control.file.wasStandby else { return }
        for (name, file) in try SlotFile.all(in: input.dataDirectory) {
            guard let file, file.isLogical else { continue }
            let isBehind: Bool = LogicalSlotPlan.keepsSlotAfterDemotion(
                restart: file.restart, redo: control.file.redoLSN, segmentBytes: control.segmentBytes)
            if keepsCopies, isBehind, !(version.syncsSlots && file.isFailover) {
                // The control file's timeline lags behind a promotion until the next checkpoint.
                let timeline: UInt32 = try newestWALTimeline()
                try updateLedger { ($0.isReady[name], $0.timeline) = (true, timeline) }
            } else {
                try TreeDeleter(input).delete(slot: name, dataDirectory: input.dataDirectory, reason: "a logical slot of a former primary")
            }
        }
        try DurableFiles.flushDirectory(input.dataDirectory + "/pg_replslot")
    }

    /// A former primary without an upstream keeps its logical slots. They become copies if another node is promoted.
    func recordSlotsOfFormerPrimary() async throws(BastionError) {
        let names = try SlotFile.all(in: input.dataDirectory).filter { $0.file?.isLogical == true }.map(\.name)
        guard !names.isEmpty, let control = await reader.controlData(), !control.file.wasStandby else { return }
        try updateLedger { $0 = SlotLedger(slotsOfFormerPrimary: names) }
    }

    /// nil when there is no such logical slot. A slot that moves on meanwhile may leave its snapshot behind: then it is read again.
    private func read(_ name: String, _ session: SQLSession) async throws(BastionError) -> (SlotFile, snapshot: [UInt8]?)? {
        let path = "pg_replslot/\(name)/state"
        guard PermanentSlot.isName(name), var file = try await bytes(path, session).flatMap({ SlotFile($0) }) else { return nil }
        for _ in 0..<5 {
            let snapshot = try await bytes(file.snapshotPath, session)
            guard let again = try await bytes(path, session).flatMap({ SlotFile($0) }) else { return nil }
            if again.restart == file.restart { return file.isLogical ? (file, snapshot) : nil }
            file = again
        }
        throw BastionError(.failed, "could not copy slot \"\(name)\"", detail: "it advanced during each attempt")
    }

    private func bytes(_ path: String, _ session: SQLSession) async throws(BastionError) -> [UInt8]? {
        do {
            let text = try await session.run(
                "SELECT encode(pg_read_binary_file('\(path)', 0, (pg_stat_file('\(path)', true)).size, true), 'hex')", within: .seconds(2)
            ).last?.value
            return text.flatMap { SlotFile.bytes(hex: $0) }
        } catch {
            throw error.error("could not read a replication slot of the primary")
        }
    }

    // MARK: - Local state

    /// Before the server receives WAL, so that a later timeline ends the readiness of a former primary's slots.
    func recordTimeline() throws(BastionError) {
        guard try loadLedger().lacksTimeline else { return }
        let timeline = try newestWALTimeline()
        try updateLedger { $0.timeline = timeline }
    }

    /// Whether every segment from there to the last checkpoint is here; what follows is streamed.
    private func hasWAL(from start: LSN) async throws(BastionError) -> Bool {
        guard let control = await reader.controlData() else { return false }
        let (first, last) = (start.rawValue / control.segmentBytes, control.file.redoLSN.rawValue / control.segmentBytes)
        guard first <= last else { return true }
        let lookup = try TimelineLookup(directory: input.walDirectory, segmentBytes: control.segmentBytes)
        return Set(lookup.segments.map(\.number)).isSuperset(of: first...last)
    }

    private func newestWALTimeline() throws(BastionError) -> UInt32 {
        // A segment's timeline does not depend on the segment size, so a promotion need not wait for the control file.
        try TimelineLookup(directory: input.walDirectory, segmentBytes: 16 << 20).segments.map(\.timeline.rawValue).max() ?? 0
    }

    private var ledgerFile: String { input.ownDirectory + "/slot-copies" }

    private func loadLedger() throws(BastionError) -> SlotLedger { SlotLedger(text: try Files.read(ledgerFile) ?? "") }

    private func updateLedger(_ change: (inout SlotLedger) -> Void) throws(BastionError) {
        let stored: SlotLedger = try loadLedger()
        var ledger: SlotLedger = stored
        change(&ledger)
        if ledger != stored { try DurableFiles.write(ledger.text, to: ledgerFile) }
    }

    private func replayedPosition() async throws(BastionError) -> LSN {
        let text = try await session.query("SELECT pg_last_wal_replay_lsn()", purpose: "ask for the replayed position").value
        return text.flatMap { LSN($0) } ?? .zero
    }

    private func ownSlots(_ version: PostgresVersion) async throws(BastionError) -> [SlotRow] {
        try await session.query(SlotRow.question(version), purpose: "list the replication slots").rows.map { SlotRow($0) }
    }
}
