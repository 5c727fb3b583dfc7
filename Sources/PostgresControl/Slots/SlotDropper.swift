import ClusterModel

/// Drops a replication slot that may still be in use.
struct SlotDropper: Sendable {
    /// Limit: a removed member's server may still run, and reconnect after each termination.
    private static let maximumTerminations: Int = 20

    let session: SQLSession

    /// Terminates the slot's session first. A slot that does not exist is no error.
    func drop(_ name: String) async throws(BastionError) {
        let slot: String = "FROM pg_replication_slots WHERE slot_name = \(ServerWorker.literal(name))"
        do {
            for _ in 0..<SlotDropper.maximumTerminations {
                let ended: [SQLTable] = try await session.run(
                    "SELECT pg_terminate_backend(active_pid), pg_sleep(0.05) \(slot) AND active", within: .seconds(5))
                if ended.allSatisfy({ $0.rows.isEmpty }) { break }
            }
            _ = try await session.run("SELECT pg_drop_replication_slot(slot_name) \(slot)", within: .seconds(5))
        } catch {
            throw error.error("could not drop slot \"\(name)\"")
        }
    }
}
