import ClusterModel
import DataCore

extension SlotRow {
    static func question(_ version: PostgresVersion) -> String {
        """
        SELECT slot_name, database, plugin, confirmed_flush_lsn, restart_lsn, catalog_xmin, wal_status, active,
          \(version.syncsSlots ? "failover, synced" : "false, false")
        FROM pg_replication_slots WHERE NOT temporary ORDER BY slot_name
        """
    }

    init(_ row: [String?]) {
        self.init(row[0] ?? "")
        (database, plugin) = (row[1], row[2])
        (confirmed, restart) = (row[3].flatMap { LSN($0) }, row[4].flatMap { LSN($0) })
        catalogXmin = row[5].flatMap { UInt32($0) }
        (isLost, isActive, isFailover, isSynced) = (row[6] == "lost", row[7] == "t", row[8] == "t", row[9] == "t")
    }
}
