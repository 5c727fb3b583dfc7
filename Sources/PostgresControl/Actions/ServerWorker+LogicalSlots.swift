import ClusterModel

extension ServerWorker {
    /// AG26: a former primary is about to follow another one.
    func sortFormerSlots(keepsCopies: Bool) async throws(BastionError) {
        try await slotCopies.deleteSlotsAfterDemotion(keepsCopies: keepsCopies, version: try version())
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
            throw error.error("could not make slot \"\(slot.name)\" in database \"\(consumer.database)\"")
        }
    }
}
