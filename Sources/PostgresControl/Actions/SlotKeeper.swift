import ClusterModel

/// Creates and drops the slots of members and of the configuration.
actor SlotKeeper: ServerComponent {
    let server: LocalServer
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) { self.server = server }

    /// AG20, for the slots of members only: other slots are never touched (D54).
    func ensureSlots(keep: [String], drop: [String]) async throws(BastionError) {
        let table = try await query(
            """
            SELECT slot_name, slot_type, active, wal_status, restart_lsn IS NULL, xmin IS NOT NULL,
              pg_is_in_recovery() FROM pg_replication_slots
            """, "list the replication slots")
        let existing = Dictionary(table.rows.map { ($0[0] ?? "", $0) }) { first, _ in first }
        let recovery = try await query("SELECT pg_is_in_recovery()", "ask for the server's role").value == "t"
        for name in drop where existing[name]?[1] == "physical" { try await SlotDropper(session: session).drop(name) }
        for name in keep {
            var isThere = false
            if let slot = existing[name] {
                guard slot[1] == "physical" else {
                    throw BastionError(.failed, "cannot use slot \"\(name)\": it is a logical slot")
                }
                // One that never kept WAL cannot be advanced either. D55: on a replica nobody is connected who could own the xmin
                // of an unused slot.
                let isUseless = slot[3] == "lost" || slot[4] == "t" || (recovery && slot[5] == "t")
                isThere = !(isUseless && slot[2] == "f")
                if !isThere { try await dropSlot(name) }
            }
            if !isThere {
                try await query(
                    "SELECT pg_create_physical_replication_slot(\(ServerWorker.literal(name)), true)",
                    "make slot \"\(name)\"")
            }
        }
    }

    private func dropSlot(_ name: String) async throws(BastionError) {
        try await query(
            "SELECT pg_drop_replication_slot(\(ServerWorker.literal(name)))", "drop slot \"\(name)\"")
    }

    /// Only one that nobody uses: PostgreSQL refuses an active one.
    func dropUnusedSlot(_ name: String) async throws(BastionError) {
        let known = try await query(
            "SELECT active FROM pg_replication_slots WHERE slot_name = \(ServerWorker.literal(name))", "look for the slot")
        guard let row = known.rows.first else { throw BastionError(.notFound, "slot \"\(name)\" does not exist on this node") }
        guard row[0] != "t" else {
            throw BastionError(
                .preconditionFailed, "refused: slot \"\(name)\" is in use", detail: "check slot.inactive. Nothing was changed",
                checks: [FailedCheck(id: "slot.inactive", actual: "active", expected: "inactive")])
        }
        try await query("SELECT pg_drop_replication_slot(\(ServerWorker.literal(name)))", "drop the slot")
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
        let (record, created, isPresent): (String, [String], Bool) = try await creationRecord(of: slot.name)
        if !isPresent {
            guard !created.contains(slot.name) else {
                throw BastionError(
                    .preconditionFailed, "cannot create permanent slot \"\(slot.name)\" again: it was lost",
                    detail: "its consumer would silently skip the changes since then",
                    hint: "resynchronize the consumer, and create the slot with pg_create_logical_replication_slot")
            }
            try await create(slot, for: consumer, version: version, condition: missing)
        }
        // Safety: a replica without this record has no later commit either, so the slot can begin anew there.
        guard !created.contains(slot.name) else { return }
        try await query("\(record) \(ServerWorker.literal((created + [slot.name]).joined(separator: ",")))", "record the new slot")
    }

    /// The logical slots that have existed are a setting of the rewind role, which is replicated and survives `pg_upgrade`.
    private func creationRecord(of slot: String) async throws(BastionError) -> (statement: String, names: [String], isPresent: Bool) {
        let setting: String = "pgbastion.created_slots"
        let row: [String?]? = try await query(
            """
            SELECT (SELECT split_part(entry, '=', 2) FROM pg_roles, unnest(rolconfig) entry
                WHERE rolname = \(ServerWorker.literal(input.rewindUser)) AND starts_with(entry, '\(setting)=')),
              EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = \(ServerWorker.literal(slot)))
            """, "look for slot \"\(slot)\""
        ).rows.first
        let names: [String] = (row?[0] ?? "").split(separator: ",").map(String.init)
        return ("ALTER ROLE \(ServerWorker.identifier(input.rewindUser)) SET \(setting) TO", names, row?[1] == "t")
    }

    private func create(_ slot: PermanentSlot, for consumer: PermanentSlot.Consumer, version: PostgresVersion, condition missing: String)
        async throws(BastionError)
    {
        let name = ServerWorker.literal(slot.name)
        let input = self.input
        let session = SQLSession(label: "slots", database: .exact) {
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
            throw error.error("could not create slot \"\(slot.name)\" in database \"\(consumer.database)\"")
        }
    }
}
