import ClusterModel

/// AG26: logical slots are there after a change of the primary. From version 17 on PostgreSQL carries those with the flag `failover`
/// itself; all others are copied as files and then moved on here, on every version.
extension ServerWorker {
    /// How each logical slot of the primary stands on this replica, after its copy was brought to where it is there.
    func carrySlots(from primary: PostgresEndpoint, coveredBy member: String) async throws(BastionError) -> [SlotCopy] {
        let version = try version()
        let (source, there) = try await slots(of: primary, version)
        let own = try await query(SlotRow.question(version), "list the replication slots").rows.map { SlotRow($0) }
        let here = Dictionary(own.map { ($0.name, $0) }) { first, _ in first }
        slotCoverage.look(at: source)
        let carried = there.filter(\.isCarried)
        let held = there.first { $0.name == member }?.catalogXmin
        var copies: [SlotCopy] = []
        for slot in carried { copies.append(await carry(slot, here[slot.name], held: held)) }
        for name in here.keys.sorted() where there.allSatisfy({ $0.name != name }) {
            guard let slot = here[name], slot.database != nil, !slot.isActive, !slot.isSynced else { continue }
            // From version 16 on it may belong to somebody who reads here.
            if !version.decodesOnReplicas || knownCopies.contains(name) { try await dropCopies([name]) }
        }
        knownCopies = Set(copies.filter { $0.state != .impossible && here[$0.name] != nil }.map(\.name))
        return copies
    }

    private func carry(_ slot: SlotRow, _ here: SlotRow?, held: UInt32?) async -> SlotCopy {
        guard !slot.isLost else { return SlotCopy(slot.name, .impossible, reason: "it is lost on the primary as well") }
        do {
            if slot.isFailover || here?.isSynced == true { return try await awaitSync(slot, here) }
            guard let here, try await isUsable(here) else { return try await copyable(slot) }
            guard here.database == slot.database, here.plugin == slot.plugin else {
                return SlotCopy(slot.name, .impossible, reason: "another slot has this name here")
            }
            let replayed = try await query("SELECT pg_last_wal_replay_lsn()", "ask for the replayed position").value.flatMap { LSN($0) }
            let isCovered = slotCoverage.isCovered(here, of: slot, held: held)
            let isReached = here.confirmed ?? .zero <= replayed ?? .zero
            // Moved on also where it is: that lets it learn which rows it needs no more.
            if let confirmed = slot.confirmed, isReached, here.confirmed ?? .zero < confirmed || !isCovered {
                try await advance(here, to: min(confirmed, replayed ?? confirmed))
            }
            if isCovered, isReached { return SlotCopy(slot.name, .ready) }
            return SlotCopy(
                slot.name, .settling,
                reason: isReached ? "the primary does not keep all yet that it needs" : "its position is not replayed yet")
        } catch {
            return SlotCopy(slot.name, .settling, reason: [error.message, error.detail].compactMap { $0 }.joined(separator: ": "))
        }
    }

    /// PostgreSQL gives up when a slot of that name is not its own.
    private func awaitSync(_ slot: SlotRow, _ here: SlotRow?) async throws(BastionError) -> SlotCopy {
        if let here, !here.isSynced { try await dropCopies([here.name]) }
        if here?.isSynced == true, here?.isLost == false, slot.isFailover { return SlotCopy(slot.name, .ready) }
        return SlotCopy(slot.name, .settling, reason: "PostgreSQL has not carried it here yet; its consumer may have to read on first")
    }

    /// A copy whose WAL is gone is removed, and made again.
    private func isUsable(_ here: SlotRow) async throws(BastionError) -> Bool {
        if here.isLost, !here.isActive { try await dropCopies([here.name]) }
        return !here.isLost
    }

    private func copyable(_ slot: SlotRow) async throws(BastionError) -> SlotCopy {
        if let restart = slot.restart, try await hasWAL(from: restart) { return SlotCopy(slot.name, .copyable) }
        return SlotCopy(slot.name, .impossible, reason: "its consumer is behind the oldest WAL here and has to read on first")
    }

    /// Only what was decoded once more tells which WAL and which rows a slot needs, so this may take long.
    private func advance(_ here: SlotRow, to confirmed: LSN) async throws(BastionError) {
        let input = self.input
        let database = here.database ?? "postgres"
        let session = SQLSession(label: "slots") {
            var parameters = LocalConnection.parameters(input, timeout: .seconds(60))
            parameters["dbname"] = database
            parameters["application_name"] = ServerWorker.carrier
            return parameters
        }
        let name = ServerWorker.literal(here.name)
        do {
            _ = try await session.run(
                """
                SELECT pg_replication_slot_advance(slot_name, '\(confirmed)') FROM pg_replication_slots
                WHERE slot_name = \(name) AND NOT active AND confirmed_flush_lsn <= '\(confirmed)'
                """, within: .seconds(62))
            await session.close()
        } catch {
            await session.close()
            // The WAL that it needs is gone, or the rows.
            if error.state == "58P01" || error.state == "55000" { try await dropCopies([here.name]) }
            throw error.error("could not move slot \"\(here.name)\" on")
        }
    }

    private static let carrier = "pgbastion_slots"

    /// Also ends a session that still moves a slot on: its consumer is about to come.
    func dropCopies(_ names: [String]) async throws(BastionError) {
        let present = try await query(
            """
            SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = '\(ServerWorker.carrier)';
            SELECT slot_name FROM pg_replication_slots
            """, "end what moves copies of slots on"
        ).rows.compactMap { $0[0] }
        for name in names where present.contains(name) { try await dropUnowned(name) }
    }

    // MARK: - The primary

    /// - Returns: Which primary on which timeline answered, and its slots.
    private func slots(of primary: PostgresEndpoint, _ version: PostgresVersion) async throws(BastionError) -> (String, [SlotRow]) {
        let session = remoteSession(primary, user: input.rewindUser)
        do {
            let tables = try await session.run(
                "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8); " + SlotRow.question(version), within: .seconds(5))
            await session.close()
            return ("\(primary.node) \(tables.first?.value ?? "")", (tables.last?.rows ?? []).map { SlotRow($0) })
        } catch {
            throw error.error("could not ask \"\(primary.node)\" for its replication slots")
        }
    }

    /// A slot whose WAL is not here is left out.
    func copySlots(_ names: [String], from primary: PostgresEndpoint) async throws(BastionError) {
        try requireStopped()
        let present = try SlotFile.all(in: input.dataDirectory).map(\.name)
        let session = remoteSession(primary, user: input.rewindUser)
        for name in names where !present.contains(name) {
            guard let (file, snapshot) = try await read(name, session), try await hasWAL(from: file.restart) else { continue }
            try file.write(as: name, snapshot: snapshot, to: input.dataDirectory)
        }
        await session.close()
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
        throw BastionError(.failed, "could not copy slot \"\(name)\"", detail: "it moved on each time")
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

    // MARK: - This server's files

    /// Whether every segment from there to the last checkpoint is here; what follows is streamed.
    private func hasWAL(from start: LSN) async throws(BastionError) -> Bool {
        guard let control = await reader.controlData() else { return false }
        let (first, last) = (start.rawValue / control.segmentBytes, control.file.redoLSN.rawValue / control.segmentBytes)
        guard first <= last else { return true }
        let lookup = try TimelineLookup(directory: input.walDirectory, segmentBytes: control.segmentBytes)
        return Set(lookup.segments.map(\.number)).isSuperset(of: first...last)
    }

    /// A former primary that follows another one: nobody reads its slots any more, so they go, and copies come as on any replica. But where
    /// a consumer is behind, the WAL of its slot would go too and no copy could be made: such a slot stays, as the copy. None that
    /// PostgreSQL carries itself does: it stops at one that it did not make.
    func sortFormerSlots(keepsCopies: Bool) async throws(BastionError) {
        guard let control = await reader.controlData(), !control.file.wasStandby else { return }
        let version = try version()
        let oldest = control.file.redoLSN.rawValue / control.segmentBytes
        for (name, file) in try SlotFile.all(in: input.dataDirectory) {
            guard let file, file.isLogical else { continue }
            let isBehind = file.restart.rawValue / control.segmentBytes < oldest
            if keepsCopies, isBehind, !(version.syncsSlots && file.isFailover) {
                // When the new primary lacks it, the first look removes it.
                knownCopies.insert(name)
            } else {
                try DurableFiles.removeTree(input.dataDirectory + "/pg_replslot/" + name)
            }
        }
        try DurableFiles.flushDirectory(input.dataDirectory + "/pg_replslot")
    }

    // MARK: - A new primary

    /// A consumer that asks for what comes next gets nothing twice. One that is back already is left alone.
    func advanceSlots(_ positions: [String: LSN]) async throws(BastionError) {
        let own = try await query(SlotRow.question(try version()), "list the replication slots").rows.map { SlotRow($0) }
        for slot in own {
            guard let end = positions[slot.name], slot.database != nil, !slot.isActive, slot.confirmed ?? .zero < end else { continue }
            try await advance(slot, to: end)
        }
    }

    // MARK: - Slots of the configuration

    /// Each one is tried, whatever becomes of the others.
    func keepSlots(_ slots: [PermanentSlot]) async throws(BastionError) {
        let version = try version()
        var failure: BastionError?
        for slot in slots {
            do { try await make(slot, version) } catch { failure = failure ?? error }
        }
        if let failure { throw failure }
    }

    private func make(_ slot: PermanentSlot, _ version: PostgresVersion) async throws(BastionError) {
        let name = ServerWorker.literal(slot.name)
        let missing = "WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = \(name)) AND NOT pg_is_in_recovery()"
        guard let consumer = slot.consumer else {
            try await query("SELECT pg_create_physical_replication_slot(\(name), true) \(missing)", "make slot \"\(slot.name)\"")
            return
        }
        let input = self.input
        let session = SQLSession(label: "slots") {
            var parameters = LocalConnection.parameters(input, timeout: .seconds(60))
            parameters["dbname"] = consumer.database
            return parameters
        }
        let arguments = "\(name), \(ServerWorker.literal(consumer.plugin))" + (version.syncsSlots ? ", failover => true" : "")
        do {
            // It waits for the transactions that run.
            _ = try await session.run(
                "SET lock_timeout = 0; SELECT pg_create_logical_replication_slot(\(arguments)) \(missing)",
                within: .seconds(62))
            await session.close()
        } catch {
            await session.close()
            throw error.error("could not make slot \"\(slot.name)\" in database \"\(consumer.database)\"")
        }
    }
}
