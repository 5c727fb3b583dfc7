import ClusterModel

/// AG20: advances physical slots whose consumers are connected to another server.
struct PhysicalSlotMover: Sendable {
    let session: SQLSession

    /// Creates missing slots, and never moves one back. Each slot is tried, whatever happens to the others.
    ///
    /// An inactive slot is dropped and created again if it holds an `xmin`, which would keep dead rows forever (D55), or if it is on a
    /// replica and retains no WAL. A new slot starts at the last checkpoint, so the first case waits until its consumer is there.
    func advance(to positions: [String: LSN]) async throws(BastionError) {
        var failure: BastionError?
        for (name, position) in positions.sorted(by: { $0.key < $1.key }) {
            do {
                _ = try await session.run(PhysicalSlotMover.statements(slot: name, position: position), within: .seconds(5))
            } catch {
                failure = failure ?? error.error("could not advance slot \"\(name)\"")
            }
        }
        if let failure { throw failure }
    }

    private static func statements(slot: String, position: LSN) -> String {
        let name: String = ServerWorker.literal(slot)
        let inactive: String = "FROM pg_replication_slots WHERE slot_name = \(name) AND slot_type = 'physical' AND NOT active"
        let end: String =
            "least('\(position)'::pg_lsn, CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END)"
        return """
            SELECT pg_drop_replication_slot(slot_name) \(inactive)
              AND (((xmin IS NOT NULL OR catalog_xmin IS NOT NULL) AND \(end) >= (SELECT redo_lsn FROM pg_control_checkpoint()))
                OR (pg_is_in_recovery() AND restart_lsn IS NULL));
            SELECT pg_create_physical_replication_slot(\(name), true)
            WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = \(name));
            SELECT pg_replication_slot_advance(slot_name, \(end)) \(inactive) AND restart_lsn < \(end)
            """
    }
}
