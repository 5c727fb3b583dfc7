import ClusterModel

/// One row of `pg_replication_slots`, of a slot that outlives the session that made it.
package struct SlotRow: Sendable, Hashable {
    package var name: String
    /// nil: a physical slot.
    package var database: String?
    package var plugin: String?
    /// What its consumer has confirmed.
    package var confirmed: LSN?
    /// Where its WAL begins.
    package var restart: LSN?
    /// Rows of the catalog that ended after this transaction are kept for it.
    package var catalogXmin: UInt32?
    /// Its WAL, or rows that it needs, are gone.
    package var isLost: Bool = false
    package var isActive: Bool = false
    /// PostgreSQL itself carries it to the replicas.
    package var isFailover: Bool = false
    /// It was carried here by PostgreSQL itself.
    package var isSynced: Bool = false

    package init(_ name: String) { self.name = name }

    /// A logical slot with a consumer that would miss it. One that is being made has nothing to confirm yet.
    var isCarried: Bool {
        var facts = SlotFacts(name: name, isPhysical: database == nil, isActive: isActive)
        facts.isTemporary = false
        return facts.isCarried && confirmed != nil
    }
}
