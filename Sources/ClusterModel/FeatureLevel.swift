/// What all members of a cluster must be able to read and do (RA20). A program of a lower level cannot be a member any more.
package enum FeatureLevel {
    package static let first: UInt32 = 1
    /// Members prove a common secret to each other, and nobody is let in without (RA22).
    package static let proof: UInt32 = 2
    /// Tags changed by a command, planned changes, logical slots that are kept: `ClusterIdentity.programs` says when all can read them.
    package static let plans: UInt32 = 3
    /// Runbook journals in the replicated state.
    package static let journals: UInt32 = 4
    /// Access rules and rotated secrets in the replicated state.
    package static let accessRules: UInt32 = 4
    /// Node names with capitals, dots and underscores.
    package static let nodeNames: UInt32 = 4
    /// More than one synchronous replica. An older Raft leader would let strict mode wait for fewer after a promotion.
    package static let synchronousNodeCount: UInt32 = 4
    /// The tag `nostream`.
    package static let nostream: UInt32 = 4
    /// Managed settings are judged by `SettingScope`, not by their spelling.
    package static let settingScopes: UInt32 = 4
    /// Abandoned promotions do not push the timelines that served out of the state.
    package static let keptTimelines: UInt32 = 4
    /// A cluster with a primary can become a standby cluster.
    package static let demotion: UInt32 = 4
    /// Major upgrades of PostgreSQL.
    package static let postgresUpgrade: UInt32 = 4
    /// A promotion may skip the timeline numbers that the WAL archive already has.
    package static let archivedTimelines: UInt32 = 5
    /// Why a failover was started and why a node was removed are fields of the state.
    package static let recordedCauses: UInt32 = 5
    /// `PostgresUpgrade.expendableSlots`.
    package static let expendableSlots: UInt32 = 5
    /// The sites of the nodes, and the `SitePolicy`.
    package static let sites: UInt32 = 5
    /// The highest level that a cluster reaches by itself. Higher ones end the rollback window, so they need `upgrade finalize`.
    package static let automatic: UInt32 = plans
    /// Of this program.
    package static let supported = archivedTimelines
}
