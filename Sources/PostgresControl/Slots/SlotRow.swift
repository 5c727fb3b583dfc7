import ClusterModel

/// One row of `pg_replication_slots`, of a slot that outlives the session that made it.
struct SlotRow: Sendable, Hashable {
    var name: String
    /// nil: a physical slot.
    var database: String?
    var plugin: String?
    /// What its consumer has confirmed.
    var confirmed: LSN?
    /// Where its WAL begins.
    var restart: LSN?
    /// Rows of the catalog that ended after this transaction are kept for it.
    var catalogXmin: UInt32?
    /// Its WAL, or rows that it needs, are gone.
    var isLost = false
    var isActive = false
    /// PostgreSQL itself carries it to the replicas.
    var isFailover = false
    /// It was carried here by PostgreSQL itself.
    var isSynced = false

    init(_ name: String) { self.name = name }

    static func question(_ version: PostgresVersion) -> String {
        """
        SELECT slot_name, database, plugin, confirmed_flush_lsn, restart_lsn, catalog_xmin, wal_status, active,
          \(version.syncsSlots ? "failover, synced" : "false, false")
        FROM pg_replication_slots WHERE NOT temporary ORDER BY slot_name
        """
    }

    init(_ row: [String?]) {
        name = row[0] ?? ""
        (database, plugin) = (row[1], row[2])
        (confirmed, restart) = (row[3].flatMap { LSN($0) }, row[4].flatMap { LSN($0) })
        catalogXmin = row[5].flatMap { UInt32($0) }
        (isLost, isActive, isFailover, isSynced) = (row[6] == "lost", row[7] == "t", row[8] == "t", row[9] == "t")
    }

    /// A logical slot with a consumer that would miss it. One that is being made has nothing to confirm yet.
    var isCarried: Bool {
        var facts = SlotFacts(name: name, isPhysical: database == nil, isActive: isActive)
        facts.isTemporary = false
        return facts.isCarried && confirmed != nil
    }
}

/// Since when the primary has kept for a replica what its copies of slots need.
///
/// A copy is made of a slot that moves on, and until the replica's own feedback holds them the primary may remove rows of the catalog
/// that the copy still asks for. They are all there again once the copy has reached what the slot itself needed when the feedback
/// first held. PostgreSQL 14 and 15 do not notice such a gap themselves: a consumer would read rows that are wrong or missing.
struct SlotCoverage: Sendable {
    private var source = ""
    private var floors: [String: UInt32] = [:]

    /// - Parameter source: Names the primary and its timeline: what another one kept says nothing.
    mutating func look(at source: String) {
        if source != self.source { floors = [:] }
        self.source = source
    }

    /// Whether `here` can be read on the replica after a promotion.
    ///
    /// - Parameter held: From which transaction on the primary keeps rows for this replica.
    mutating func isCovered(_ here: SlotRow, of there: SlotRow, held: UInt32?) -> Bool {
        guard let own = here.catalogXmin, let wanted = there.catalogXmin, let held else {
            floors[here.name] = nil
            return false
        }
        floors[here.name] = SlotCoverage.precedes(own, held) ? nil : floors[here.name] ?? wanted
        // As long as the consumer stands still, the slot itself keeps everything: also for a copy that is older than the feedback.
        if !SlotCoverage.precedes(own, wanted) { return true }
        return floors[here.name].map { !SlotCoverage.precedes(own, $0) } ?? false
    }

    /// Transaction ids begin anew after 2^32.
    static func precedes(_ a: UInt32, _ b: UInt32) -> Bool { Int32(bitPattern: a &- b) < 0 }
}
