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
    /// Major upgrades of PostgreSQL.
    package static let postgresUpgrade: UInt32 = 4
    /// The highest level that a cluster reaches by itself. Higher ones end the rollback window, so they need `upgrade finalize`.
    package static let automatic: UInt32 = plans
    /// Of this program.
    package static let supported = journals
}
