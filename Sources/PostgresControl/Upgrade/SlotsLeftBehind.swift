import ClusterModel
import DataCore
import Host

/// Logical slots that `pg_upgrade` would refuse. They are moved out of its sight instead of being dropped, so a rollback has them again.
struct SlotsLeftBehind: Sendable {
    /// The old data directory, whose server is stopped.
    let dataDirectory: String

    var directory: String { dataDirectory + "/" + DataPlace.inner + OwnedPath.UpgradeName.slots.rawValue }

    /// Those that are invalid or have changes pending, by the function that `pg_upgrade` uses.
    static func select(among names: [String], sessions: DatabaseSessions) async throws(BastionError) -> [String] {
        guard !names.isEmpty else { return [] }
        let question: String = "SELECT slot_name, database, invalidation_reason FROM pg_replication_slots WHERE slot_type = 'logical'"
        var refused: [String] = []
        for row in try await sessions.run(question, in: nil, purpose: "list the logical slots")[0].rows {
            guard let name = row[0], names.contains(name) else { continue }
            let check: String = "SELECT binary_upgrade_logical_slot_has_caught_up(\(ServerWorker.literal(name)))"
            if row[2] == nil, try await sessions.run(check, in: row[1], purpose: "check a logical slot")[0].value == "t" { continue }
            refused.append(name)
        }
        return refused
    }

    func setAside(slots: [String]) throws(BastionError) {
        guard !slots.isEmpty else { return }
        try DurableFiles.makeDirectory(directory)
        try DurableFiles.moveContents(of: dataDirectory + "/pg_replslot", to: directory) { slots.contains($0) }
    }
}
