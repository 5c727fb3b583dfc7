import ClusterModel

/// AG26: what PostgreSQL needs so that logical slots are there after a change of the primary.
enum SlotSettings {
    /// A setting that this file writes only while slots are carried.
    private static let mark = "hot_standby_feedback"

    /// Rows of the catalog that a copied slot needs are kept on the primary by the replica's feedback, which has to come soon.
    static func carrying(_ managed: ManagedSettings, _ version: PostgresVersion) -> [String: String] {
        guard managed.carriesSlots == true else { return [:] }
        var settings = [mark: "on", "wal_receiver_status_interval": "1s"]
        guard version.syncsSlots else { return settings }
        settings["sync_replication_slots"] = managed.synchronizesFailoverSlots ? "on" : "off"
        settings["synchronized_standby_slots"] = (managed.awaitedSlots ?? []).joined(separator: ",")
        return settings
    }

    /// PostgreSQL may refuse them for a moment, for example for a slot that was dropped a moment ago; nothing else may wait for that.
    static let tolerated: Set<String> = ["synchronized_standby_slots", "sync_replication_slots"]

    static func isSynchronizationOff(in text: String) -> Bool {
        text.split(separator: "\n").contains { $0.hasPrefix("sync_replication_slots = 'off'") }
    }

    /// Whether the present settings file carries slots.
    static func areCarried(by text: String) -> Bool { text.split(separator: "\n").contains { $0.hasPrefix(mark + " = 'on'") } }
}
